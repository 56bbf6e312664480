// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsserver"
)

// etcdEnv is an environment variable with a dcsserver.Config as JSON. If it is set, the test binary
// runs as an etcd.
const etcdEnv = "PGVIGIL_TEST_DOCTOR_ETCD"

// built is the directory in which TestMain builds the plugins.
var built string

func TestMain(m *testing.M) {
	if raw := os.Getenv(etcdEnv); raw != "" {
		os.Exit(etcd(raw))
	}
	os.Exit(run(m))
}

func etcd(raw string) int {
	var c dcsserver.Config
	if err := json.Unmarshal([]byte(raw), &c); err != nil {
		panic(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(
			io.Discard,
			os.Stdin,
		) // returns when the test process has ended
		cancel()
	}()
	if err := dcsserver.Run(ctx, c, slog.New(slog.DiscardHandler)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func run(m *testing.M) int {
	var err error
	if built, err = os.MkdirTemp("/tmp", "pgv-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(built)
	for _, name := range []string{"etcd", "postgres", "haproxy", "keepalived", "pgbouncer", "example"} {
		path := filepath.Join(built, "pgvigil-plugin-"+name)
		build := exec.Command("go", "build", "-o", path, "github.com/pgvigil/pgvigil/plugins/"+name)
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "build of %s: %v\n%s", name, err, out)
			return 1
		}
		if err := os.Chmod(path, 0o755); err != nil {
			panic(err)
		}
	}
	return m.Run()
}

// place returns a temporary directory with a short path, because the path of a socket must be
// short.
func place(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "pgv-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func write(t *testing.T, path, text string, mode os.FileMode) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, mode); err != nil {
		t.Fatal(err)
	}
	return path
}

// sick is a host whose files are in one directory. A test can spoil the host before the doctor
// reads its configuration.
type sick struct {
	dir, api, server, dcs, user string
	// postgres is text that is added to the postgres block. more is added at the end of the file.
	postgres, more string
	status         func(context.Context) (*api.Status, error)
}

func newHost(t *testing.T) *sick {
	t.Helper()
	h := &sick{dir: place(t), api: plugintest.FreeAddress(t), server: plugintest.FreeAddress(t), dcs: "http://" + plugintest.FreeAddress(t), user: "postgres"}
	h.status = func(context.Context) (*api.Status, error) { return nil, errors.New("nobody there") }
	write(t, h.path("password"), "secret\n", 0o600)
	if err := os.Mkdir(h.path("pg"), 0o755); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *sick) path(name string) string { return filepath.Join(h.dir, name) }

// doctor reads the configuration of the host and returns a doctor for it.
func (h *sick) doctor(t *testing.T) *Doctor {
	t.Helper()
	text := fmt.Sprintf(`
run_dir    = "%[1]s/run"
state_dir  = "%[1]s/state"
plugin_dir = "%[2]s"
cluster "demo" { member = "mdw" }
api {
  listen  = "%[3]s"
  connect = "%[3]s"
}
dcs "etcd" {
  endpoints       = ["%[4]s"]
  request_timeout = "1s"
}
postgres {
  listen   = "%[5]s"
  connect  = "%[5]s"
  data_dir = "%[1]s/pg/data"
  user     = "%[6]s"
  superuser { password_file = "%[1]s/password" }
  replication { password_file = "%[1]s/password" }
  %[7]s
}
%[8]s
`, h.dir, built, h.api, strings.ReplaceAll(h.dcs, ",", `","`), h.server, h.user, h.postgres, h.more)
	cfg, diags := config.Load(write(t, h.path("pgvigil.hcl"), text, 0o600))
	if diags.HasErrors() {
		t.Fatal(diags.Err())
	}
	return &Doctor{Config: cfg, Diagnostics: diags, Status: h.status}
}

// examine runs all checks.
func (h *sick) examine(t *testing.T) []Finding {
	t.Helper()
	return h.doctor(t).Run(t.Context())
}

// alone runs one check.
func alone(t *testing.T, d *Doctor, check func(context.Context, *report)) []Finding {
	t.Helper()
	if d.status == nil {
		d.status = func() *api.Status { return nil }
	}
	r := &report{}
	ctx, cancel := context.WithTimeout(t.Context(), checkLimit)
	defer cancel()
	check(ctx, r)
	return r.copyFindings()
}

// expect fails the test unless there is a finding with this id and severity whose texts contain all
// words.
func expect(t *testing.T, all []Finding, id string, severity Severity, words ...string) {
	t.Helper()
	for _, f := range all {
		text := f.Found + " ⇒ " + f.Change
		missing := false
		for _, w := range words {
			missing = missing || !strings.Contains(text, w)
		}
		if f.ID == id && f.Severity == severity && !missing {
			return
		}
	}
	t.Errorf("no %s %s with %q among", severity, id, words)
	for _, f := range all {
		t.Logf("%-7s %s: %s ⇒ %s", f.Severity, f.ID, f.Found, f.Change)
	}
}

// startEtcd runs an etcd with one member until the test ends. It returns the URL when etcd answers.
func startEtcd(t *testing.T) string {
	t.Helper()
	return startEtcdWithQuota(t, 0)
}

func startEtcdWithQuota(t *testing.T, quota int64) string {
	t.Helper()
	client, peer := "http://"+plugintest.FreeAddress(t), "http://"+plugintest.FreeAddress(t)
	raw, err := json.Marshal(dcsserver.Config{
		Cluster: "demo", Namespace: "/service", Name: "m", DataDir: filepath.Join(place(t), "etcd"),
		ListenClient: client, ListenPeer: peer, Members: map[string]string{"m": peer}, QuotaBytes: quota,
	})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("/proc/self/exe")
	cmd.Env, cmd.Stderr = append(os.Environ(), etcdEnv+"="+string(raw)), os.Stderr
	alive, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = alive.Close()
		_ = cmd.Wait()
	})
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.After(time.Minute); ; {
		// etcd listens before it has a leader.
		if answer, err := http.Get(client + "/health"); err == nil {
			_ = answer.Body.Close()
			if answer.StatusCode == http.StatusOK {
				return client
			}
		}
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatal("etcd is not healthy within a minute")
		}
	}
}

func remove(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}
