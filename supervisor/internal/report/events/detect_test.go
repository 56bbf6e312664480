// SPDX-License-Identifier: Apache-2.0

package events

import (
	"slices"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

const now = cluster.Instant(100 * cluster.Second)

// standby returns the snapshot of n2, which receives WAL from n1. n1 leads epoch 7.
func standby() *status.Snapshot {
	return &status.Snapshot{
		Name: "n2", At: now, Wall: int64(time.Hour), TTL: 5 * cluster.Second, DCSSeen: now, LeaderLive: true, LeaderRenewed: now,
		Postgres: &core.Postgres{
			At: now, Status: cluster.StatusRunning, Role: cluster.RoleStandby, LSN: 900, Upstream: "n1", Timeline: 3,
			Receiver: &core.Receiver{Status: "streaming"},
		},
		View: &cluster.View{
			Epoch:   cluster.Versioned[cluster.EpochRecord]{Rev: 1, Value: cluster.EpochRecord{Epoch: 7}},
			Leader:  cluster.Versioned[cluster.Leader]{Rev: 1, Value: cluster.Leader{Holder: "n1", Epoch: 7, LSN: 1000}},
			Members: []cluster.Versioned[cluster.Member]{{Rev: 1, Value: cluster.Member{Name: "n1"}}, {Rev: 1, Value: cluster.Member{Name: "n2"}}},
		},
	}
}

// primary returns the snapshot of n1, which leads.
func primary() *status.Snapshot {
	s := standby()
	s.Name, s.Hold = "n1", core.Hold{Epoch: 7, Deadline: now.Add(cluster.Second)}
	s.Postgres = &core.Postgres{At: now, Status: cluster.StatusRunning, Role: cluster.RolePrimary, LSN: 1000}
	s.Deadman = core.Deadman{Present: true, ArmedUntil: now.Add(cluster.Second)}
	return s
}

// replaced makes n2 the leader of epoch 8 in the view.
func replaced(s *status.Snapshot) {
	s.View.Epoch.Value.Epoch = 8
	s.View.Leader.Value = cluster.Leader{Holder: "n2", Epoch: 8}
}

// TestDetect lists the differences between two snapshots that mean something. All other
// differences, which happen all the time, mean nothing.
func TestDetect(t *testing.T) {
	none := func(*status.Snapshot) {}
	for _, c := range []struct {
		name     string
		begin    func() *status.Snapshot
		was, now func(*status.Snapshot)
		want     []Kind
		detail   string
	}{
		{"renewal", standby, none, func(s *status.Snapshot) { s.View.Leader.Rev, s.At = 9, now+1 }, nil, ""},
		{"leader silent", standby, none, func(s *status.Snapshot) { s.LeaderSuspected = true }, []Kind{LeaderSilent, LeaderSuspected}, Silent},
		{"host of the leader restarted", standby, none, func(s *status.Snapshot) {
			s.LeaderSuspected, s.View.Members[0].Value.Token = true, "new"
		}, []Kind{LeaderSilent, LeaderSuspected}, RestartedHost},
		{"supervisor of the leader ended", standby, none, func(s *status.Snapshot) {
			s.LeaderSuspected, s.Probe = true, core.Probe{Name: "n1", RefusedSince: now}
		}, []Kind{LeaderSilent, LeaderSuspected}, NoSupervisor},
		{"false alarm", standby, func(s *status.Snapshot) { s.LeaderSuspected = true }, none, []Kind{LeaderBack}, ""},
		{"lease expired", standby, none, func(s *status.Snapshot) { s.LeaderLive = false }, []Kind{LeaderSilent, LeaseExpired}, ""},
		{"leader gave up", standby, none, func(s *status.Snapshot) {
			s.LeaderLive, s.View.Leader.Value.Released, s.View.Leader.Value.Cause = false, true, cluster.CauseCrash
		}, []Kind{GaveUp}, string(cluster.CauseCrash)},
		{"vote", standby, none, func(s *status.Snapshot) {
			s.View.Ballots = []cluster.Versioned[cluster.Ballot]{{Rev: 2, Value: cluster.Ballot{Name: "n2", Epoch: 7}}}
		}, []Kind{Voted}, ""},
		{"takeover", standby, none, func(s *status.Snapshot) {
			replaced(s)
			s.Hold, s.TakenBy = core.Hold{Epoch: 8, Deadline: now.Add(cluster.Second)}, "R-260"
		}, []Kind{TookOver}, "R-260"},
		{"promotion", standby, func(s *status.Snapshot) { replaced(s); s.Hold.Epoch = 8 }, func(s *status.Snapshot) {
			replaced(s)
			s.Hold, s.Postgres.Role = core.Hold{Epoch: 8, Deadline: now.Add(cluster.Second)}, cluster.RolePrimary
		}, []Kind{Opened}, ""},
		{"routers", standby, func(s *status.Snapshot) { s.RoutedEpoch = 7 }, func(s *status.Snapshot) { replaced(s); s.RoutedEpoch = 8 }, []Kind{Routed}, ""},
		{"routers before the view", standby, none, func(s *status.Snapshot) { s.RoutedEpoch = 8 }, nil, ""},
		{"poolers", primary, none, func(s *status.Snapshot) {
			s.Handover.StageTimes = []cluster.Span{0, cluster.Second, 0, 0, 0, cluster.Second / 4}
		}, []Kind{PoolersResumed}, "1.25s"},
		{"switchover without poolers", primary, none, func(s *status.Snapshot) {
			s.Handover.StageTimes = []cluster.Span{0, 0, cluster.Second, 0, 0, 0}
		}, nil, ""},
		{"request", primary, none, func(s *status.Snapshot) {
			s.View.Operation.Value = cluster.Operation{ID: "1", Kind: cluster.Switchover, By: "alice"}
		}, []Kind{HandoverRequested}, "alice"},
		{"shutdown", primary, none, func(s *status.Snapshot) { s.Plan = []core.ActionKind{core.ActStop} }, []Kind{PrimaryStopping}, ""},
		{"shut down", primary, func(s *status.Snapshot) { s.Plan = []core.ActionKind{core.ActStop} }, func(s *status.Snapshot) {
			s.Postgres.Status = cluster.StatusStopped
		}, nil, ""},
		{"crash", primary, none, func(s *status.Snapshot) { s.Postgres.Status = cluster.StatusCrashed }, []Kind{PrimaryCrashed}, ""},
		{"shut down by somebody else", primary, none, func(s *status.Snapshot) { s.Postgres.Status = cluster.StatusStopped }, []Kind{PrimaryCrashed}, ShutDown},
		{"deadman", primary, none, func(s *status.Snapshot) {
			s.Postgres.Status, s.At = cluster.StatusCrashed, now.Add(2*cluster.Second)
		}, []Kind{PrimaryKilled}, KilledByDeadman},
		{"dcs lost", primary, none, func(s *status.Snapshot) { s.At = now.Add(4 * cluster.Second) }, []Kind{DCSLost}, ""},
		{"dcs back", primary, none, func(s *status.Snapshot) { s.At, s.DCSSeen = now.Add(4*cluster.Second), now.Add(4*cluster.Second) }, []Kind{DCSBack}, ""},
		{"fenced", primary, none, func(s *status.Snapshot) {
			s.Plan, s.Reason.Rule = []core.ActionKind{core.ActFence}, "F-010"
		}, []Kind{PrimaryKilled}, "F-010"},
		{"rewind", standby, none, func(s *status.Snapshot) { s.Plan = []core.ActionKind{core.ActRewind} }, []Kind{Rewinding}, ""},
		{"follows", standby, func(s *status.Snapshot) { s.Postgres.Receiver = nil }, none, []Kind{Follows}, ""},
		{"supervisor restarted", standby, func(s *status.Snapshot) { s.Postgres = nil }, none, nil, ""},
	} {
		was, after := c.begin(), c.begin()
		c.was(was)
		c.now(after)
		found := detect(was, after, lifeSign{}.update(after))
		var got []Kind
		for _, e := range found {
			got = append(got, e.Kind)
			if e.Text == "" || e.About == "" || e.Epoch == 0 || e.At.IsZero() {
				t.Errorf("%s: incomplete: %+v", c.name, e)
			}
		}
		if !slices.Equal(got, c.want) || len(found) > 0 && found[len(found)-1].Detail != c.detail {
			t.Errorf("%s: got %+v, want %s with detail %q", c.name, found, c.want, c.detail)
		}
	}
}

// TestKilledWithoutLeadership ensures that the end of a primary without a leadership belongs to the
// next epoch, and not to the one that this member led.
func TestKilledWithoutLeadership(t *testing.T) {
	was, after := primary(), primary()
	was.Hold, after.Hold = core.Hold{}, core.Hold{}
	after.Plan, after.Reason.Rule = []core.ActionKind{core.ActFence}, "F-048"
	if found := detect(was, after, lifeSign{}.update(after)); len(found) != 1 || found[0].Kind != PrimaryKilled || found[0].Epoch != 8 {
		t.Errorf("got %+v", found)
	}
}

// TestMissingWAL ensures that the story can say how much WAL was certainly lost: what the new
// leader lacked, and what the former one had to give up.
func TestMissingWAL(t *testing.T) {
	if got := missingWAL(standby()); got != 100 {
		t.Errorf("the new leader lacked %d bytes", got)
	}
	s := standby()
	s.View.History = []cluster.Versioned[cluster.History]{
		{Value: cluster.History{Epoch: 7, Timeline: 3, Parent: 2, SwitchLSN: 500}}, {Value: cluster.History{Epoch: 8, Parent: 3, SwitchLSN: 850}},
	}
	if got := walPastFork(s); got != 50 {
		t.Errorf("the former leader had %d bytes too many", got)
	}
}

// TestRemember ensures that events which repeat again and again do not replace what matters.
func TestRemember(t *testing.T) {
	kinds := func(all []Event) (out []Kind) {
		for _, e := range all {
			out = append(out, e.Kind)
		}
		return out
	}
	var all []Event
	for range 100 {
		for _, k := range []Kind{Follows, LeaderBack, LeaderSilent, LeaderSuspected, Voted, LeaderBack} {
			all = remember(all, Event{Epoch: 8, Kind: k})
		}
	}
	if got, want := kinds(all), []Kind{Follows, LeaderSilent, LeaderSuspected, Voted, LeaderBack}; !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
	ended := remember([]Event{{Epoch: 8, Kind: PrimaryStopping}}, Event{Epoch: 8, Kind: PrimaryCrashed})
	if !slices.Equal(kinds(ended), []Kind{PrimaryStopping}) {
		t.Errorf("a shutdown is taken for a crash: %s", kinds(ended))
	}
	for epoch := cluster.Epoch(9); epoch < 100; epoch++ {
		for _, k := range []Kind{GaveUp, TookOver, Opened} {
			all = remember(all, Event{Epoch: epoch, Kind: k})
		}
	}
	if len(all) != 3*maxEpochs || all[0].Kind != GaveUp {
		t.Errorf("%d events are left, the first is %s", len(all), all[0].Kind)
	}
}
