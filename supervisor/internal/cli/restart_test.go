// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// restartOf returns a snapshot during or after a restart of standby and mdw.
func restartOf(state cluster.OperationState, result string) *status.Snapshot {
	return primaryWith(func(s *status.Snapshot) {
		s.View.Members[1].Value.Postmaster = "2/2"
		s.View.Restart = cluster.Versioned[cluster.RollingRestart]{Rev: 950, Value: cluster.RollingRestart{
			Operation: cluster.Operation{ID: "op1", Kind: cluster.Restart, State: state, Result: result},
			Targets:   []cluster.RestartTarget{{Name: "mdw", Postmaster: "1/1"}, {Name: "standby", Postmaster: "1/1"}},
		}}
	})
}

// Ensure the command requests a restart and waits for its end, and pgvigil list shows the restart.
func TestRestart(t *testing.T) {
	s := tell(apitest.Primary(), restartOf(cluster.Pending, ""), restartOf(cluster.Done, "PostgreSQL restarted on mdw, standby"))
	endpoint := serve(t, s, s.submit)
	got := shell{}.run(t, "restart", "mdw", "standby", "--yes", "--endpoint", endpoint)
	if got.code != cli.ExitOK || !strings.HasPrefix(got.out, "restart done: PostgreSQL restarted on mdw, standby (") {
		t.Errorf("%d %q %q", got.code, got.out, got.err)
	}
	want := []operation.Request{{
		Kind: "restart", By: "root@localhost", Restart: cluster.RestartRequest{Members: []string{"mdw", "standby"}},
	}}
	if diff := cmp.Diff(want, s.requests()); diff != "" {
		t.Error(diff)
	}
	s.Publish(restartOf(cluster.Pending, ""))
	const line = "Operation: restart of standby, mdw, pending\n"
	if got := (shell{}).run(t, "list", "--endpoint", endpoint); !strings.Contains(got.out, line) {
		t.Errorf("%q lacks %q", got.out, line)
	}
}

// Ensure a restart fails if PostgreSQL came back without the settings that it was restarted for.
func TestRestartWithRefusedSettings(t *testing.T) {
	done := restartOf(cluster.Done, "PostgreSQL restarted on mdw, standby")
	done.View.Members[1].Value.Message = "PostgreSQL runs without settings that it refuses: shared_buffers = '9TB' (no memory)"
	s := tell(apitest.Primary(), restartOf(cluster.Pending, ""), done)
	got := shell{}.run(t, "restart", "--pending", "--yes", "--endpoint", serve(t, s, s.submit))
	if got.code != cli.ExitError || got.out != "" || !strings.Contains(got.err, "but not all settings are in force: standby: ") {
		t.Errorf("%d %q %q", got.code, got.out, got.err)
	}
}

// Ensure a dry run shows the steps, or says why a restart is not possible. Ensure nothing is
// requested where no setting waits for a restart.
func TestRestartDryRun(t *testing.T) {
	s := tell(apitest.Primary())
	endpoint := serve(t, s, s.submit)
	restart := func(args ...string) result {
		return shell{}.run(t, append([]string{"restart", "--endpoint", endpoint}, args...)...)
	}
	golden.Compare(t, "testdata/restart_dry_run.txt", restart("--all", "--dry-run").out)
	golden.Compare(t, "testdata/restart_dry_run_json.txt", restart("--all", "--dry-run", "-o", "json").out)
	if got := restart("mdw", "--in-place", "--dry-run"); !strings.Contains(got.out, "there is no primary until it is back") {
		t.Errorf("%d %q %q", got.code, got.out, got.err)
	}
	for _, flag := range []string{"--dry-run", "--yes"} {
		if got := restart("standby1", flag); got.code != cli.ExitRefused || !strings.Contains(got.err, "standby1 is silent") {
			t.Errorf("%d %q %q", got.code, got.out, got.err)
		}
	}
	if got := restart("standby", "--pending"); got.code != cli.ExitOK || got.out != "no setting waits for a restart\n" {
		t.Errorf("%d %q %q", got.code, got.out, got.err)
	}
	if got := restart("standby", "--pending", "-o", "json"); !strings.Contains(got.out, `"possible": false`) {
		t.Errorf("%d %q %q", got.code, got.out, got.err)
	}
	if len(s.requests()) != 0 {
		t.Errorf("%d requests", len(s.requests()))
	}
}

// Ensure switchovers and restarts can be scheduled, and pgvigil list shows them.
func TestSchedule(t *testing.T) {
	s := tell(apitest.Primary())
	endpoint := serve(t, s, s.submit)
	for _, command := range []string{"switchover", "restart --pending"} {
		args := append(strings.Fields(command), "--yes", "--at", "2030-01-01T02:00+01:00", "--window", "1h", "--endpoint", endpoint)
		got := shell{}.run(t, args...)
		if got.code != cli.ExitOK || !strings.Contains(got.out, " scheduled for 2030-01-01T01:00:00Z, operation op1") {
			t.Errorf("%s: %d %q %q", command, got.code, got.out, got.err)
		}
	}
	at := time.Date(2030, 1, 1, 1, 0, 0, 0, time.UTC)
	want := []operation.Request{
		{Kind: "switchover", By: "root@localhost", ScheduledAt: at, Window: time.Hour},
		{Kind: "restart", By: "root@localhost", ScheduledAt: at, Window: time.Hour, Restart: cluster.RestartRequest{Members: []string{}, Pending: true}},
	}
	if diff := cmp.Diff(want, s.requests()); diff != "" {
		t.Error(diff)
	}
	for _, wrong := range [][]string{{"--at", "soon"}, {"--window", "1h"}} {
		args := append([]string{"switchover", "--yes", "--endpoint", endpoint}, wrong...)
		if got := (shell{}).run(t, args...); got.code != cli.ExitUsage {
			t.Errorf("%v: %d %q", wrong, got.code, got.err)
		}
	}
	s.Publish(primaryWith(func(s *status.Snapshot) {
		op := cluster.Operation{ID: "op1", Kind: cluster.Restart, State: cluster.Scheduled}
		s.View.Schedule.Value.Operations = []cluster.ScheduledOperation{{Operation: op, Due: at.UnixNano(), Until: at.Add(time.Hour).UnixNano()}}
	}))
	const line = "Scheduled: restart of all members, between 2030-01-01T01:00:00Z and 2030-01-01T02:00:00Z (op1)\n"
	if got := (shell{}).run(t, "list", "--endpoint", endpoint); !strings.Contains(got.out, line) {
		t.Errorf("%q lacks %q", got.out, line)
	}
}
