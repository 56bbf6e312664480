// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
)

const routerBlock = `router "example" { path = %q }`

// reloading is a daemon that runs only one plugin, the example router.
type reloading struct {
	*Daemon
	dir, file string
	journal   *journal
	c         *configurer
	router    *pluginhost.Plugin
}

// newReloading starts the plugin host. The binary of the plugin exists only if installed is true.
func newReloading(t *testing.T, installed bool) *reloading {
	t.Helper()
	dir := place(t)
	r := &reloading{dir: dir, journal: &journal{}}
	r.file = write(t, dir, "c.hcl", document(dir, "127.0.0.1:8008", fmt.Sprintf(routerBlock, dir+"/routes")))
	if installed {
		r.install(t)
	}
	cfg := load(t, r.file)
	r.Daemon = &Daemon{
		Config: cfg, Log: r.journal.logger(), Level: new(slog.LevelVar),
		Load: func() (*config.Config, *config.Diagnostics) { return config.Load(r.file) },
	}
	specs := slices.DeleteFunc(blocks.Specs(cfg), func(s pluginhost.Spec) bool { return !s.Optional })
	r.c = newConfigurer(r.Log, specs)
	if err := r.c.host.Open(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.c.host.Close() })
	r.router = r.c.host.Plugin("example")
	return r
}

func (r *reloading) install(t *testing.T) {
	t.Helper()
	install(t, filepath.Join(r.dir, "plugins"), "pgvigil-plugin-example")
}

// is reports whether the router is configured to write to the given path.
func (r *reloading) is(path string) bool {
	return r.router.Status().Configured && strings.Contains(string(r.c.currentBodies["example"]), path)
}

// rewrite replaces the router's block and adds more text to the configuration.
func (r *reloading) rewrite(t *testing.T, block, more string) {
	t.Helper()
	write(t, r.dir, "c.hcl", document(r.dir, "127.0.0.1:8008", block+"\n"+more))
}

func (r *reloading) begin(t *testing.T) {
	t.Helper()
	await(t, "plugin", func() bool { return r.router.Status().Up })
	if err := r.configurePlugins(t.Context(), r.c); err != nil {
		t.Fatal(err)
	}
}

// reloadedLoop records what a reload changes in the loop and in the watchdog.
type reloadedLoop struct {
	policies  []core.Policy
	reapplied int
	timeout   time.Duration
}

func (l *reloadedLoop) SetPolicy(p core.Policy) { l.policies = append(l.policies, p) }

func (l *reloadedLoop) Reapply() { l.reapplied++ }

func (l *reloadedLoop) Retime(timeout, _ time.Duration) cluster.Span {
	l.timeout = timeout
	return cluster.Span(timeout)
}

func (r *reloading) reload(t *testing.T, l *reloadedLoop) {
	t.Helper()
	(&reloader{r.Daemon, r.c, l, l, newNotifier(r.Log, r.Config.Timing.TTL)}).reloadConfig(t.Context())
}

// Ensure a reload applies plugin bodies, the log level and PostgreSQL's settings, and names the
// settings that need a restart.
func TestReload(t *testing.T) {
	r := newReloading(t, true)
	r.begin(t)
	if !r.is("/routes") {
		t.Fatalf("in force: %s", r.c.currentBodies)
	}
	r.rewrite(t, `router "example" { path = "/tmp/others" }`, "log { level = \"warn\" }\ntags { noloadbalance = true }")
	l := &reloadedLoop{}
	r.reload(t, l)
	if !r.is("/tmp/others") || r.Level.Level() != slog.LevelWarn || l.reapplied != 1 {
		t.Errorf("in force: %s, level %s, reapplied %d times", r.c.currentBodies, r.Level.Level(), l.reapplied)
	}
	if !r.journal.has("need a restart") || !r.journal.has("changed=tags") {
		t.Error("not said what needs a restart")
	}
}

// Ensure a reload applies durability and TTL. Ensure an invalid secret for heartbeats is an error.
func TestReloadDurability(t *testing.T) {
	r := newReloading(t, true)
	r.begin(t)
	secret := write(t, r.dir, "secret", "correct horse battery staple")
	text := document(r.dir, "127.0.0.1:8008", fmt.Sprintf("heartbeats { secret_file = %q }", secret))
	text = strings.Replace(
		text,
		`{ member = "a"`,
		"{\nmember = \"a\"\nttl = \"20s\"\ndurability = \"quorum\"\nsynchronous_standbys = 2\nmin_sync = "+
			"0\nsuspect_after = \"1s\"\n",
		1,
	)
	write(t, r.dir, "c.hcl", text)
	l := &reloadedLoop{}
	r.reload(t, l)
	if len(l.policies) != 1 {
		t.Fatalf("%+v", l)
	}
	if p := l.policies[0]; !p.Quorum || p.SyncStandbys != 2 || p.MinSync != 0 || p.SuspectAfter != cluster.Second ||
		p.TTL != 20*cluster.Second ||
		p.Watchdog != 15*cluster.Second {
		t.Errorf("%+v", p)
	}
	if told := cluster.Span(r.c.ttl.Load()); l.timeout != 15*time.Second || told != 20*cluster.Second {
		t.Errorf("watchdog of %s, plugins are told a ttl of %s", l.timeout, told)
	}
	if !r.journal.has("heartbeats") {
		t.Error("not said what needs a restart")
	}
	write(t, r.dir, "secret", "short")
	r.reload(t, l)
	if len(l.policies) != 1 || !r.journal.has("too short") {
		t.Errorf("%+v", l)
	}
}

// Ensure a reload changes nothing if the configuration contains an error, whether pgvigil or a
// plugin finds it.
func TestReloadRefused(t *testing.T) {
	for name, block := range map[string]string{
		"the file":   `router "example" { path = "/tmp/others"`,
		"the schema": `router "example" { pth = "/tmp/others" }`,
		"the plugin": `router "example" { path = "others" }`,
	} {
		t.Run(name, func(t *testing.T) {
			r := newReloading(t, true)
			r.begin(t)
			r.rewrite(t, block, `log { level = "warn" }`)
			l := &reloadedLoop{}
			r.reload(t, l)
			if l.reapplied != 0 || l.policies != nil {
				t.Errorf("%+v", l)
			}
			if !r.is("/routes") || r.Level.Level() != slog.LevelInfo ||
				!r.journal.has("configuration not reloaded, the old configuration stays in force") {
				t.Errorf("in force: %s, level %s", r.c.currentBodies, r.Level.Level())
			}
		})
	}
}

// Ensure a router that is down does not prevent the start, and is configured when it runs.
func TestRouterDown(t *testing.T) {
	r := newReloading(t, false)
	if err := r.configurePlugins(t.Context(), r.c); err != nil {
		t.Fatal(err)
	}
	if !r.journal.has("router plugin is down, and is configured when the plugin runs again") {
		t.Error("not said")
	}
	r.install(t)
	await(
		t,
		"router configured",
		func() bool { return r.router.Status().Configured && r.journal.has("router configured") },
	)
	r.c.stopLateAttempts()
}

// Ensure a router that cannot use its configuration now does not prevent the start. Ensure the
// reason is logged, and the router is configured as soon as it can use the configuration.
func TestRouterNotNow(t *testing.T) {
	r := newReloading(t, true)
	epoch := filepath.Join(r.Config.StateDir, "example", "epoch")
	await(t, "plugin", func() bool { return r.router.Status().Up })
	if err := os.MkdirAll(epoch, 0o700); err != nil { // a directory in the place of the file
		t.Fatal(err)
	}
	if err := r.configurePlugins(t.Context(), r.c); err != nil {
		t.Fatal(err)
	}
	await(t, "reason", func() bool {
		s := r.router.Status()
		return !s.Healthy && strings.Contains(s.Message, "state cannot be read")
	})
	if err := os.Remove(epoch); err != nil {
		t.Fatal(err)
	}
	await(t, "router configured", func() bool { s := r.router.Status(); return s.Configured && s.Healthy })
	r.c.stopLateAttempts()
}

// Ensure a router that starts after a reload gets the new configuration.
func TestRouterDownReload(t *testing.T) {
	r := newReloading(t, false)
	if err := r.configurePlugins(t.Context(), r.c); err != nil {
		t.Fatal(err)
	}
	r.rewrite(t, `router "example" { path = "others" }`, "")
	r.reload(t, &reloadedLoop{})
	r.install(t)
	await(
		t,
		"verdict",
		func() bool { return strings.Contains(r.router.Status().Message, "configuration is not in force") },
	)
	if r.router.Status().Configured {
		t.Error("configured all the same")
	}
	r.c.stopLateAttempts()
}

// Ensure settings that need a restart are named, and settings that a reload applies are not.
func TestNeedRestart(t *testing.T) {
	dir := place(t)
	router := fmt.Sprintf(routerBlock, "/x")
	started := load(t, write(t, dir, "a.hcl", document(dir, "127.0.0.1:8008", router)))
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"nothing":       {document(dir, "127.0.0.1:8008", router), nil},
		"plugin's body": {document(dir, "127.0.0.1:8008", fmt.Sprintf(routerBlock, "/y")), nil},
		"log level":     {document(dir, "127.0.0.1:8008", router+"\nlog { level = \"debug\" }"), nil},
		"listen":        {document(dir, "127.0.0.1:8009", router), []string{"api.listen", "api.connect"}},
		"cluster": {strings.Replace(document(dir, "127.0.0.1:8008", router), `{ member = "a" }`, "{\n member = \"b\"\n ttl = \"5s\"\n}", 1),
			[]string{"cluster.member"}},
		"watchdog": {document(dir, "127.0.0.1:8008",
			router+"\nwatchdog {\nmode = \"off\"\nsafety_margin = \"7s\"\n}"),
			[]string{"watchdog.mode"}},
		"plugin gone": {document(dir, "127.0.0.1:8008", ""), []string{`router "example" (removed)`}},
		"plugin new": {document(dir, "127.0.0.1:8008", router+"\nrouter \"haproxy\" {}"),
			[]string{`router "haproxy" (new)`}},
		"plugin run differently": {document(dir, "127.0.0.1:8008", "router \"example\" {\n path = \"/x\"\n plugin { args = [\"-v\"] }\n}"),
			[]string{`router "example" (how its plugin is run)`}},
	} {
		fresh := load(t, write(t, dir, "b.hcl", c.text))
		if diff := cmp.Diff(c.want, changesNeedingRestart(started, fresh)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// Ensure the exit status for each error does not change.
func TestExitStatus(t *testing.T) {
	for want, err := range map[int]error{
		0: nil, 1: os.ErrClosed, 78: fmt.Errorf("x: %w", ErrConfig), 6: refusedError(), 7: fmt.Errorf("%w: x", ErrDismantled),
	} {
		if got := ExitStatus(err); got != want {
			t.Errorf("%v: %d", err, got)
		}
	}
}
