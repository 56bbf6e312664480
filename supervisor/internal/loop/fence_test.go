// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// Ensure the report after a successful fence contains only what the fence proves.
func TestFenceReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.handleReport(t.Context(), core.Postgres{
			Status: cluster.StatusRunning, Role: cluster.RolePrimary, PostmasterPID: 7, SystemID: 1, LSN: 500, Timeline: 2,
			Senders: []core.Sender{{Member: "b"}},
		})
		n.fencePostgres(t.Context())
		n.lanes.wait()
		pg := n.observation().Postgres
		if pg.Status != cluster.StatusCrashed || !pg.Empty || pg.LSN != 0 || pg.PostmasterPID != 0 || pg.Senders != nil {
			t.Errorf("report %+v", pg)
		}
		if pg.Role != cluster.RolePrimary || pg.SystemID != 1 || pg.Timeline != 2 || pg.At != n.clock() {
			t.Errorf("report %+v", pg)
		}
	})
}

// Ensure a report from before the fence does not show PostgreSQL as running again, but a later
// report does.
func TestReportFromBeforeTheFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		before := n.clock()
		n.fencePostgres(t.Context())
		n.lanes.wait()
		n.handleReport(
			t.Context(),
			core.Postgres{At: before, Status: cluster.StatusRunning, Role: cluster.RolePrimary, PostmasterPID: 7},
		)
		if pg := n.observation().Postgres; pg.Status != cluster.StatusCrashed {
			t.Errorf("report %+v", pg)
		}
		n.handleReport(
			t.Context(),
			core.Postgres{At: n.clock().Add(cluster.Second), Status: cluster.StatusRunning, PostmasterPID: 8},
		)
		if pg := n.observation().Postgres; pg.PostmasterPID != 8 || pg.At != n.clock() {
			t.Errorf("report %+v", pg)
		}
	})
}

// Ensure the loop repeats a failed fence, but not too often, and does not report PostgreSQL as
// dead.
func TestFenceRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		n.pg.change(func(s *server) { s.fenceErr = errors.New("a process does not die") })
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Hangs })
		await(t, "first attempt", 4*time.Second, func() bool { return n.journal.count("fencing failed") > 0 })
		first := n.journal.count("fencing failed")
		pass(2 * time.Second)
		if tries := n.journal.count("fencing failed") - first; tries < 15 || tries > 20 {
			t.Errorf("%d tries in 2 s", tries)
		}
		if s := n.Snapshot(); s.Postgres.Status != cluster.StatusRunning {
			t.Errorf("shown as %s", s.Postgres.Status)
		}
		n.pg.change(func(s *server) { s.fenceErr = nil })
		await(t, "death", time.Second, func() bool { pg, _ := n.pg.state(); return pg.Status == cluster.StatusCrashed })
	})
}

// Ensure a fence that has begun is completed even if the supervisor is ending.
func TestFenceOutlivesContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.pg.fenceTakes = time.Second
		ctx, cancel := context.WithCancel(t.Context())
		n.fencePostgres(ctx)
		cancel()
		n.lanes.wait()
		if pg, _ := n.pg.state(); pg.Status != cluster.StatusCrashed {
			t.Errorf("PostgreSQL is %q", pg.Status)
		}
	})
}

// Ensure a fence that hangs ends after its time limit, so that it can be tried again.
func TestFenceTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.pg.fenceTakes = time.Hour
		n.fencePostgres(t.Context())
		began := time.Now()
		n.lanes.wait()
		if took := time.Since(began); took > fenceTimeout+retryPause || n.journal.count("fencing failed") != 1 {
			t.Errorf("took %s, %d failures", took, n.journal.count("fencing failed"))
		}
	})
}

func running(pid int) core.Postgres {
	return core.Postgres{Status: cluster.StatusRunning, Role: cluster.RoleStandby, PostmasterPID: pid, Launched: true}
}

// Ensure the loop reads the launcher's state only when PostgreSQL was restarted.
func TestDeadmanProbed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		asked := 0
		n.pg.armed, n.pg.ask = 42, func() { asked++ }
		for _, pid := range []int{7, 7, 8, 8} {
			n.handleReport(t.Context(), running(pid))
			n.lanes.wait()
			if d := n.observation().Deadman; d != (core.Deadman{Present: true, ArmedUntil: 42}) {
				t.Errorf("deadman %+v", d)
			}
		}
		if asked != 2 {
			t.Errorf("asked %d times", asked)
		}
		n.pg.askErr = errors.New("no launcher")
		n.handleReport(t.Context(), running(9))
		if d := n.observation().Deadman; d != (core.Deadman{}) {
			t.Errorf("the new PostgreSQL is taken for armed: %+v", d)
		}
		n.lanes.wait()
		if d := n.observation().Deadman; d != (core.Deadman{}) {
			t.Errorf("deadman %+v of a launcher that does not answer", d)
		}
	})
}

// Ensure the answer of an old launcher does not count for the next one.
func TestAnswerOfAnotherLauncher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.pg.armed = 42
		n.pg.ask = func() {
			n.pg.ask = nil
			n.pg.armed = 0
			n.handleReport(t.Context(), running(8)) // while the answer of the old launcher is in flight
		}
		n.handleReport(t.Context(), running(7))
		n.lanes.wait()
		if d := n.observation().Deadman; d != (core.Deadman{Present: true}) {
			t.Errorf("deadman %+v, want the new launcher's", d)
		}
	})
}

// Ensure the deadman is reported as armed only after the launcher has confirmed it.
func TestArmedAfterConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.handleReport(t.Context(), running(7))
		n.lanes.wait()
		n.setDeadman(t.Context(), core.Action{Kind: core.ActArm, Until: 99})
		n.lanes.wait()
		if d := n.observation().Deadman; d.ArmedUntil != 99 {
			t.Errorf("deadman %+v", d)
		}
		n.pg.armErr = errors.New("refused")
		n.setDeadman(t.Context(), core.Action{Kind: core.ActArm, Until: 100})
		n.lanes.wait()
		if d := n.observation().Deadman; d.ArmedUntil != 99 {
			t.Errorf("deadman %+v after a refusal", d)
		}
		n.pg.armErr = nil
		n.setDeadman(t.Context(), core.Action{Kind: core.ActDisarm})
		n.lanes.wait()
		if d := n.observation().Deadman; d != (core.Deadman{Present: true}) {
			t.Errorf("deadman %+v after disarming", d)
		}
	})
}

// Ensure PostgreSQL is not opened while the deadman cannot be armed.
func TestNoPromotionUnarmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.pg.armErr = errors.New("refused")
		n.start()
		pass(20 * time.Second)
		if n.rule() != "P-180" {
			t.Errorf("rule %s", n.rule())
		}
		if got := n.journal.count("deadman not set"); got > 20*11 {
			t.Errorf("%d tries in 20 s", got)
		}
		n.pg.change(func(s *server) { s.armErr = nil })
		n.primary()
	})
}
