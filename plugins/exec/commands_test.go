// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// TestEachRoleOnce ensures that a command runs once for each change of the role, also after a
// restart of the plugin.
func TestEachRoleOnce(t *testing.T) {
	s := newSite(t)
	s.start()
	s.become(1, standby)
	s.become(1, standby)
	s.become(2, standby) // another member is the new primary
	s.become(3, primary)
	s.become(3, primary)
	s.start()
	s.become(3, primary)
	s.become(5, primary) // another member was the primary in epoch 4
	s.become(5, none)
	s.wantCalls("standby", "primary", "primary", "none")
}

// TestCutOff ensures that a primary that is cut off from all other hosts counts as no primary.
func TestCutOff(t *testing.T) {
	s := newSite(t)
	s.start()
	s.become(1, primary)
	s.send(&pluginv1.RouterApplyRequest{Epoch: 1, OwnRole: primary, CutOff: true})
	s.eventuallyDone()
	s.wantCalls("primary", "none")
}

// TestEnvironment ensures that a command learns who it runs for, and gets the variables of the
// plugin block, but no variables that are for the plugin only.
func TestEnvironment(t *testing.T) {
	t.Setenv("SITE", "here")
	t.Setenv("PGVIGIL_PASSWORD", "secret")
	s := newSite(t)
	show := s.script("show", `env | grep -E '^(PGVIGIL_|SITE)' | grep -v RUN_DIR | sort >$dir/env`)
	s.body = map[string]any{"primary": []string{show}, "standby": []string{show}}
	s.start()
	s.become(7, standby)
	got := s.file("env")
	s.send(&pluginv1.RouterApplyRequest{Epoch: 8, OwnRole: primary}) // without the address
	s.apply(8, primary)
	s.eventuallyDone()
	got += s.file("env")
	want := `PGVIGIL_CLUSTER=` + s.host.GetCluster() + `
PGVIGIL_EPOCH=7
PGVIGIL_MEMBER=m1
PGVIGIL_PRIMARY=m2
PGVIGIL_PRIMARY_HOST=10.0.0.2
PGVIGIL_PRIMARY_PORT=5432
PGVIGIL_ROLE=standby
SITE=here
PGVIGIL_CLUSTER=` + s.host.GetCluster() + `
PGVIGIL_EPOCH=8
PGVIGIL_MEMBER=m1
PGVIGIL_PRIMARY=m1
PGVIGIL_PRIMARY_HOST=10.0.0.1
PGVIGIL_PRIMARY_PORT=5433
PGVIGIL_ROLE=primary
SITE=here
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestRepeatedUntilSuccess ensures that a command that fails runs again, and that Health says why
// it failed.
func TestRepeatedUntilSuccess(t *testing.T) {
	s := newSite(t)
	flaky := s.script("flaky", `echo try >>$dir/calls`, `test -e $dir/fixed || { echo "the load balancer is away"; exit 3; }`)
	s.body = map[string]any{"primary": []string{flaky}}
	s.start()
	s.apply(1, primary)
	s.eventuallyHealth(false, "exit status 3: the load balancer is away")
	s.eventuallyHealth(false, "attempt 2")
	if err := os.WriteFile(filepath.Join(s.dir, "fixed"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.eventuallyDone()
	s.wantCalls("try", "try", "try")
}

// TestNewerRoleReplacesOlder ensures that a command that fails is not repeated when the role has
// changed, and that the new command does not wait for the pause of the old one.
func TestNewerRoleReplacesOlder(t *testing.T) {
	s := newSite(t)
	s.body["primary"] = []string{s.script("broken", `echo broken >>$dir/calls`, `exit 1`)}
	s.start()
	s.apply(1, primary)
	s.eventuallyHealth(false, "attempt 3")
	s.become(1, standby)
	s.wantCalls("broken", "broken", "broken", "standby")
}

// TestOneAtATime ensures that the command for a new role waits for the command that runs, and that
// roles in between are left out.
func TestOneAtATime(t *testing.T) {
	s := newSite(t)
	slow := s.script("slow", `echo begin >>$dir/calls`, `while test ! -e $dir/go; do sleep 0.05; done`, `echo end >>$dir/calls`)
	s.body["standby"] = []string{slow}
	s.start()
	s.apply(1, standby)
	plugintest.Eventually(t, "the command runs", func() bool { return s.calls() == "begin\n" })
	s.apply(1, none)
	s.apply(2, primary)
	if err := os.WriteFile(filepath.Join(s.dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.eventuallyDone()
	s.wantCalls("begin", "end", "primary")
}

// hanging is a script that ignores SIGTERM, and that has a child. It stores the process id of the
// child in the file "child".
func (s *site) hanging() string {
	return s.script("hanging", `trap "" TERM`, `sleep 1000 & echo $! >$dir/child.new`, `mv $dir/child.new $dir/child`, `wait; wait; sleep 1000`)
}

// child returns the process id of the child of the hanging command.
func (s *site) child() int {
	s.Helper()
	plugintest.Eventually(s, "the command has a child", func() bool { return s.file("child") != "" })
	pid, err := strconv.Atoi(strings.TrimSpace(s.file("child")))
	if err != nil {
		s.Fatal(err)
	}
	return pid
}

func (s *site) eventuallyGone(pid int) {
	s.Helper()
	plugintest.Eventually(s, "the child has ended", func() bool { return syscall.Kill(pid, 0) != nil })
}

// TestTimeLimit ensures that a command that hangs is ended together with its children.
func TestTimeLimit(t *testing.T) {
	s := newSite(t)
	s.body["primary"], s.body["timeout"] = []string{s.hanging()}, int64(time.Second)
	s.start()
	s.apply(1, primary)
	pid := s.child()
	s.eventuallyHealth(false, "took longer than 1s")
	s.eventuallyGone(pid)
	s.become(1, none)
}

// TestKilledPlugin ensures that the children of a command do not run on beside the command of the
// next plugin.
func TestKilledPlugin(t *testing.T) {
	s := newSite(t)
	usual := s.body["primary"]
	s.body["primary"] = []string{s.hanging()}
	process := &plugintest.Process{Path: plugintest.Build(t, ".")}
	s.conn = process.Start(t)
	plugintest.Configure(t, s.conn, s.body, s.host)
	s.apply(1, primary)
	pid := s.child()
	plugintest.Eventually(t, "the plugin has recorded the process group", func() bool {
		record, _ := os.ReadFile(filepath.Join(s.host.GetRunDir(), "last.json"))
		return strings.Contains(string(record), `"group"`)
	})
	process.Kill(t)
	if syscall.Kill(pid, 0) != nil {
		t.Fatal("the child has ended with the plugin: nothing is left to end")
	}
	s.body["primary"] = usual
	s.start()
	s.eventuallyGone(pid)
	s.become(1, primary)
	s.wantCalls("primary")
}

// TestWritableProgram ensures that the plugin does not run a program that others may change, and
// says so before the program is needed.
func TestWritableProgram(t *testing.T) {
	s := newSite(t)
	path := s.script("open", `echo open >>$dir/calls`)
	if err := os.Chmod(path, 0o775); err != nil {
		t.Fatal(err)
	}
	s.body["primary"] = []string{path}
	s.start()
	s.eventuallyHealth(false, "may be written by others")
	s.apply(1, primary)
	s.apply(1, standby)
	plugintest.Eventually(t, "a command has run", func() bool { return s.calls() != "" })
	if err := os.Chmod(path, 0o755); err != nil {
		t.Fatal(err)
	}
	s.eventuallyDone()
	s.wantCalls("standby")
}

// TestPatroniCallbacks ensures that a script for Patroni gets the calls that Patroni makes.
func TestPatroniCallbacks(t *testing.T) {
	s := newSite(t)
	script := []string{s.script("callback", `echo "$@" >>$dir/calls`), "eth0"}
	s.body = map[string]any{"patroni_callbacks": map[string]any{
		"on_start": script, "on_stop": script, "on_role_change": script, "primary_role": "master",
	}}
	s.start()
	s.become(1, none) // PostgreSQL does not run yet
	s.become(1, standby)
	s.become(1, none) // a restart of PostgreSQL
	s.become(1, standby)
	s.become(2, primary)
	s.become(2, none) // a switchover
	s.become(3, standby)
	cluster := " " + s.host.GetCluster()
	s.wantCalls(
		"eth0 on_start replica"+cluster,
		"eth0 on_stop replica"+cluster,
		"eth0 on_start replica"+cluster,
		"eth0 on_role_change master"+cluster,
		"eth0 on_stop master"+cluster,
		"eth0 on_role_change replica"+cluster,
	)
}

// TestStop ensures that a plugin that stops gives a command some time to end, and ends it then.
func TestStop(t *testing.T) {
	s := newSite(t)
	s.body["none"] = []string{s.script("slow", `echo begin >>$dir/calls`, `sleep 0.5`, `echo end >>$dir/calls`)}
	s.start()
	s.apply(1, none)
	s.stop()
	s.wantCalls("begin", "end")

	s.body["none"] = []string{s.hanging()}
	s.start()
	s.become(1, primary) // otherwise the plugin may not notice that the role has changed
	s.apply(1, none)
	pid := s.child()
	if took := s.stop(); took > 3*time.Second {
		t.Errorf("stopping took %s, and the supervisor kills the plugin after 3s", took)
	}
	s.eventuallyGone(pid)
}

func (s *site) stop() time.Duration {
	s.Helper()
	began := time.Now()
	if _, err := pluginv1.NewBaseClient(s.conn).Stop(s.Context(), &pluginv1.StopRequest{}); err != nil {
		s.Fatal(err)
	}
	return time.Since(began)
}
