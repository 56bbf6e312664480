// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// Ensure the other members learn the warnings of this host, and that they are over.
func TestWarningsInRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		var warnings atomic.Pointer[[]string]
		warnings.Store(&[]string{"a certificate ends soon"})
		n.Notes = func() cluster.Notes { return cluster.Notes{Warnings: *warnings.Load()} }
		n.start()
		n.primary()
		published := func() []string { return dcstest.Record[cluster.Member](n.dcs, cluster.KeyMember("a")).Warnings }
		await(t, "the warning", time.Second, func() bool { return len(published()) == 1 })
		warnings.Store(new([]string))
		await(t, "no warning", 5*time.Second, func() bool { return len(published()) == 0 })
	})
}

// Ensure the first member creates the cluster in the right order: it creates the data, arms the
// deadman, opens PostgreSQL, and writes the records.
func TestCreateCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		began := time.Now()
		n.primary()
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("birth took %s", took)
		}
		want := []core.ActionKind{core.ActBootstrap, core.ActStart, core.ActPromote, core.ActApply}
		if diff := cmp.Diff(want, n.pg.did()); diff != "" {
			t.Errorf("actions (-want +got):\n%s", diff)
		}
		if got := dcstest.Record[cluster.Identity](n.dcs, cluster.KeyIdentity).SystemID; got != 7001 {
			t.Errorf("identity %d", got)
		}
		if h := dcstest.Record[cluster.History](n.dcs, cluster.KeyOfHistory(1)); h.Leader != "a" || h.Timeline != 2 {
			t.Errorf("history %+v", h)
		}
		s := n.Snapshot()
		if want := s.Hold.Deadline.Add(-n.Policy.DeadmanMargin()); s.Deadman.ArmedUntil != want {
			t.Errorf("deadman armed until %d, want %d", s.Deadman.ArmedUntil, want)
		}
		if n.dog.held() != s.Hold.Deadline {
			t.Errorf("watchdog held until %d, want %d", n.dog.held(), s.Hold.Deadline)
		}
		await(t, "router told", time.Second, func() bool {
			r := n.router.told()
			return r.Primary != nil && r.Primary.Name == "a" && r.OwnRole == cluster.RolePrimary
		})
	})
}

// Ensure a primary renews its leadership four times in a TTL, and does nothing else while the
// cluster is idle.
func TestSteadyState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		pass(time.Second)
		renewals, ticks := len(n.dcs.SentTo(cluster.KeyLeader)), n.Snapshot().Tick
		pass(30 * time.Second)
		if got := len(n.dcs.SentTo(cluster.KeyLeader)) - renewals; got < 39 || got > 41 {
			t.Errorf("%d renewals in 10 TTL, want 40", got)
		}
		if got := n.Snapshot().Tick - ticks; got > 130 {
			t.Errorf("%d ticks in 30 s", got)
		}
		for _, c := range n.dcs.SentTo(cluster.KeyLeader) {
			if c.Answer.Outcome != core.OutcomeDone {
				t.Errorf("a renewal ended with %+v", c.Answer)
			}
		}
		if n.dcs.Crowd() != 1 {
			t.Errorf("%d commits of one key at a time", n.dcs.Crowd())
		}
	})
}

// Ensure a primary without the DCS is killed before its deadline, and leads again when the DCS is
// back.
func TestDCSOutage(t *testing.T) {
	for name, fault := range map[string]dcstest.Fault{"hangs": dcstest.Hangs, "fails at once": dcstest.Down} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { outage(t, fault) })
		})
	}
}

func outage(t *testing.T, f dcstest.Fault) {
	n := newNode(t, "a", dcstest.New())
	n.start()
	n.primary()
	n.dcs.Set(func(r *dcstest.Register) { r.Fault = f })
	pass(time.Millisecond)
	ticks := n.Snapshot().Tick
	await(t, "death", 4*time.Second, func() bool { pg, _ := n.pg.state(); return pg.Status == cluster.StatusCrashed })
	hold := n.Snapshot().Hold
	if n.journal.count("rule=F-010") != 1 {
		t.Errorf("rule %s", n.rule())
	}
	due := hold.Deadline.Add(-n.Policy.FenceMargin())
	if late := look(&n.pg.mu, &n.pg.killedAt).Sub(due); late < 0 || late > 5*cluster.Millisecond {
		t.Errorf("killed %s after the fence was due", late)
	}
	if look(&n.pg.mu, &n.pg.killedAt) >= hold.Deadline {
		t.Errorf("killed %s after the deadline", look(&n.pg.mu, &n.pg.killedAt).Sub(hold.Deadline))
	}
	pass(10 * time.Second)
	if got := n.Snapshot().Tick - ticks; got > 13*40 {
		t.Errorf("%d ticks in 13 s without a DCS", got)
	}
	n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works })
	n.primary()
	if e := dcstest.Record[cluster.Leader](n.dcs, cluster.KeyLeader).Epoch; e != 2 {
		t.Errorf("epoch %d after the outage, want 2", e)
	}
}

// Ensure an outage of the DCS that is shorter than the lease has no effect.
func TestShortOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		pg, _ := n.pg.state()
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Hangs })
		pass(1400 * time.Millisecond)
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works })
		pass(10 * time.Second)
		if now, _ := n.pg.state(); now.PostmasterPID != pg.PostmasterPID || now.Role != cluster.RolePrimary {
			t.Errorf("PostgreSQL is %+v after a short outage", now)
		}
		if e := dcstest.Record[cluster.Leader](n.dcs, cluster.KeyLeader).Epoch; e != 1 {
			t.Errorf("epoch %d, want 1", e)
		}
	})
}

// Ensure the supervisor finds its writes by reading the DCS when the answers are lost.
func TestLostAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Loses })
		pass(30 * time.Second)
		if look(&n.pg.mu, &n.pg.killedIn) != 0 || n.rule() != "P-100" {
			t.Errorf("killed %d times, rule %s", n.pg.killedIn, n.rule())
		}
	})
}

// Ensure a restarted supervisor continues the leadership, and PostgreSQL keeps running.
func TestRestartResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		done := len(n.pg.did())
		if err := n.crash(); !errors.Is(err, context.Canceled) {
			t.Errorf("Run returned %v", err)
		}
		if pg, _ := n.pg.state(); pg.Role != cluster.RolePrimary || pg.Status != cluster.StatusRunning {
			t.Errorf("left %+v", pg)
		}
		if look(&n.pg.mu, &n.pg.armed) == 0 {
			t.Error("the deadman was taken off a primary that nobody watches")
		}
		pass(time.Second)
		n.renew()
		n.start()
		n.primary()
		pass(10 * time.Second)
		if e := dcstest.Record[cluster.Leader](n.dcs, cluster.KeyLeader).Epoch; e != 1 || look(&n.pg.mu, &n.pg.killedIn) != 0 {
			t.Errorf("epoch %d, killed %d times", e, look(&n.pg.mu, &n.pg.killedIn))
		}
		if again := n.pg.did()[done:]; slices.ContainsFunc(again, func(k core.ActionKind) bool { return k != core.ActApply }) {
			t.Errorf("the new process did %v", again)
		}
		if n.journal.count(`"leadership resumed" epoch=1`) != 1 {
			t.Error("log does not say that the leadership was resumed")
		}
	})
}

// lateReports is a PostgreSQL plugin that reports nothing for some time after its start.
type lateReports struct {
	*server
	after time.Duration
}

func (l lateReports) Observe(ctx context.Context, interval cluster.Span, report func(core.Postgres)) error {
	sleep.WithContext(ctx, l.after)
	return l.server.Observe(ctx, interval, report)
}

// Ensure a restarted supervisor postpones the deadline of the deadman although it knows nothing
// about PostgreSQL yet. Otherwise the deadman would kill the primary on a busy machine.
func TestRestartPostponesDeadman(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		_ = n.crash()
		deadline := look(&n.pg.mu, &n.pg.armed)
		n.renew()
		n.Postgres = lateReports{n.pg, 10 * time.Second}
		n.start()
		await(t, "a later deadline", time.Duration(deadline.Sub(n.clock())), func() bool {
			return look(&n.pg.mu, &n.pg.armed) > deadline
		})
	})
}

// Ensure a restart of the supervisor while the DCS hangs does not extend the leadership.
func TestRestartDoesNotExtend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Hangs })
		n.restart()
		await(t, "first tick", time.Second, func() bool { return n.Snapshot() != nil })
		deadline := n.Store.Durable.Hold.Deadline
		await(t, "death", 4*time.Second, func() bool { pg, _ := n.pg.state(); return pg.Status == cluster.StatusCrashed })
		if deadline == 0 || look(&n.pg.mu, &n.pg.killedAt) >= deadline {
			t.Errorf("killed at %d, deadline %d", n.pg.killedAt, deadline)
		}
	})
}

// Ensure Stop shuts down PostgreSQL, releases the leadership with the end of the WAL, and ends Run
// without an error.
func TestStopHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		n.Stop()
		if err := <-n.ended; err != nil {
			t.Errorf("Run returned %v", err)
		}
		n.ended <- nil
		l := dcstest.Record[cluster.Leader](n.dcs, cluster.KeyLeader)
		if !l.Released || !l.FinalLSN || l.LSN != 100 {
			t.Errorf("leader record %+v", l)
		}
		if pg, _ := n.pg.state(); pg.Status != cluster.StatusStopped {
			t.Errorf("PostgreSQL is %s", pg.Status)
		}
		if n.dog.held() != 0 {
			t.Error("the watchdog is still held")
		}
		for _, news := range []string{`"leadership taken" epoch=1 rule=V-140`, `"leadership given up" epoch=1`} {
			if n.journal.count(news) != 1 {
				t.Errorf("log says %d times %s", n.journal.count(news), news)
			}
		}
	})
}

// Ensure a stop that the plugin refuses is repeated, but not too often, and Stop ends when it
// succeeds.
func TestStopRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		before := len(n.pg.did())
		n.pg.change(func(s *server) {
			s.script[core.ActStop] = func(context.Context, func(core.Job)) core.Finished {
				return core.Finished{Outcome: core.OutcomeRefused, Message: "plugin is down"}
			}
		})
		n.Stop()
		pass(5 * time.Second)
		if tries := len(n.pg.did()) - before; tries < 2 || tries > 55 {
			t.Errorf("%d tries in 5 s", tries)
		}
		n.pg.change(func(s *server) { delete(s.script, core.ActStop) })
		if err := <-n.ended; err != nil {
			t.Errorf("Run returned %v", err)
		}
		n.ended <- nil
	})
}

// Ensure the supervisor refuses to run if another installation keeps writing records under its
// name.
func TestDuplicateRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		other := cluster.Member{Name: "a", Instance: "another", Token: "another", API: "b:8008"}
		n.dcs.Put(cluster.KeyMember("a"), other)
		n.start()
		pass(time.Second)
		other.Beat++
		n.dcs.Put(cluster.KeyMember("a"), other)
		err := <-n.ended
		if n.ended <- err; !errors.Is(err, ErrRefused) {
			t.Errorf("Run returned %v", err)
		}
		if look(&n.pg.mu, &n.pg.killedIn) != 0 || len(n.pg.did()) != 0 {
			t.Error("a duplicate acted")
		}
	})
}

// Ensure a router that hangs or fails does not delay anything.
func TestDeadRouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.router.hang = true
		n.Plugins = func() []status.Plugin { return []status.Plugin{{Name: "router", Up: true, Healthy: true}} }
		n.start()
		n.primary()
		pass(20 * time.Second)
		if n.rule() != "P-100" || n.journal.count("router not updated") == 0 {
			t.Errorf("rule %s, warnings %d", n.rule(), n.journal.count("router not updated"))
		}
		if told := n.journal.count("router not updated"); told != 1 {
			t.Errorf("said %d times", told)
		}
		if p := n.Snapshot().Plugins[0]; p.Healthy || !strings.Contains(p.Message, "no answer within 5s") {
			t.Errorf("shown as %+v", p)
		}
		n.router.hangs(false)
		pass(20 * time.Second)
		if p := n.Snapshot().Plugins[0]; !p.Healthy {
			t.Errorf("told again, and shown as %+v", p)
		}
	})
}

// Ensure the routers learn that PostgreSQL is no longer a primary before it is stopped. Ensure a
// router that hangs does not prevent the stop.
func TestRoutersLearnBeforeStop(t *testing.T) {
	for _, hang := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, "a", dcstest.New())
			n.start()
			n.primary()
			if r := n.router.told(); r.OwnRole != cluster.RolePrimary || r.Primary == nil {
				t.Fatalf("the primary's routes are %+v", r)
			}
			n.router.hangs(hang)
			var told core.Routes
			n.pg.change(func(s *server) {
				s.script[core.ActStop] = func(context.Context, func(core.Job)) core.Finished {
					told = n.router.told()
					s.change(func(s *server) { s.act(core.Action{Kind: core.ActStop}) })
					return core.Finished{Outcome: core.OutcomeDone, At: s.clock()}
				}
			})
			asked := time.Now()
			n.Stop()
			err := <-n.ended
			n.ended <- err
			if told.OwnRole != cluster.RoleUnknown || told.Primary != nil {
				t.Errorf("told before the stop: %+v", told)
			}
			if took := time.Since(asked); took > 2*time.Second {
				t.Errorf("stopped after %s", took)
			}
		})
	}
}

// Ensure the poolers hold clients back when asked, their answer is reported, and they let clients
// continue only after the new routes are in force.
func TestPoolersHoldClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.router.pools = true
		routes := core.Routes{Epoch: 2, Primary: &core.Endpoint{Peer: core.Peer{Name: "b"}}}
		n.startAction(t.Context(), core.Action{Kind: core.ActHoldBack, Epoch: 1, Operation: "op"})
		n.lanes.wait()
		if p := n.observation().Poolers; p.Held != "op" || p.Stuck != "" {
			t.Errorf("held back: %+v", p)
		}
		n.startAction(t.Context(), core.Action{Kind: core.ActLetGo, Epoch: 2, Routes: &routes})
		n.lanes.wait()
		if diff := cmp.Diff([]string{"pause", "resume with primary b"}, n.router.asked); diff != "" ||
			n.observation().Poolers.Held != "" {
			t.Errorf("let go: %+v %s", n.observation().Poolers, diff)
		}
		n.router.stuck = errors.New("a transaction runs on")
		n.startAction(t.Context(), core.Action{Kind: core.ActHoldBack, Epoch: 2, Operation: "op2"})
		n.lanes.wait()
		if p := n.observation().Poolers; p.Held != "op2" || p.Stuck != "router: a transaction runs on" {
			t.Errorf("stuck: %+v", p)
		}
	})
}

// Ensure Reapply applies the settings once more, and only once.
func TestReapply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		pass(time.Second)
		before := len(n.pg.did())
		n.Reapply()
		pass(5 * time.Second)
		if diff := cmp.Diff([]core.ActionKind{core.ActApply}, n.pg.did()[before:]); diff != "" {
			t.Error(diff)
		}
	})
}
