// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure data that diverged from the leader's history long ago is rewound, even before the leader
// is open. A standby that starts with such data never streams. It may also accept no connections,
// so that its position cannot be read.
func TestForkIsKnownBeforeTheLeaderIsOpen(t *testing.T) {
	v := &cluster.View{
		Revision: 9,
		SeenAt:   cluster.Instant(cluster.Second),
		Epoch:    cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 3, Timeline: 4}, Rev: 8},
	}
	v.Leader = cluster.Versioned[cluster.Leader]{Value: cluster.Leader{Holder: "b", Epoch: 3, TTL: 3 * cluster.Second, Timeline: 3, LSN: 900}, Rev: 8}
	v.Cohort = cluster.Versioned[cluster.Cohort]{Value: cluster.Cohort{Epoch: 3, Members: []string{"b"}, K: 0}, Rev: 8}
	v.History = []cluster.Versioned[cluster.History]{
		{Value: cluster.History{Epoch: 1, Timeline: 2, Parent: 1, SwitchLSN: 10}, Rev: 2},
		{Value: cluster.History{Epoch: 2, Timeline: 3, Parent: 2, SwitchLSN: 500}, Rev: 5},
	}
	for _, c := range []struct {
		timeline   cluster.Timeline
		lsn        cluster.LSN
		fits, fork bool
	}{{2, 400, true, false}, {2, 501, false, true}, {3, 900, true, false}, {3, 901, false, false}} {
		o := Observation{Now: cluster.Instant(cluster.Second), View: v}
		o.Postgres = &Postgres{
			At:       cluster.Instant(cluster.Second),
			Status:   cluster.StatusStopped,
			Role:     cluster.RoleStandby,
			Timeline: c.timeline,
			LSN:      c.lsn,
			Empty:    true,
		}
		f := gatherFacts(State{}, o, genPolicy())
		if f.walEndsBeforeFork() != c.fits || f.walPastFork() != c.fork {
			t.Errorf(
				"timeline %d, LSN %d: fits %t, forked %t",
				c.timeline,
				c.lsn,
				f.walEndsBeforeFork(),
				f.walPastFork(),
			)
		}
	}
}

// Ensure a standby is stopped if it was started with diverged WAL before the leader's history was
// known. Such a standby never streams, and may accept no connections until it does.
func TestStartedPastTheFork(t *testing.T) {
	for _, c := range []struct {
		name string
		lsn  cluster.LSN
		want cluster.RuleID
	}{{"past the fork", 901, "S-007"}, {"at the fork", 900, "S-010"}} {
		t.Run(c.name, func(t *testing.T) {
			var s State
			var r Reason
			v := &cluster.View{Epoch: cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 3, Timeline: 4}, Rev: 8}}
			o := Observation{View: v, WatchdogReady: true}
			for i, pg := range []Postgres{
				{Status: cluster.StatusStopped, Role: cluster.RoleStandby, Timeline: 3, LSN: c.lsn, Empty: true},
				{Status: cluster.StatusStarting, Role: cluster.RoleStandby, Upstream: "b"},
				{Status: cluster.StatusStarting, Role: cluster.RoleStandby, Upstream: "b"},
			} {
				o.Now = cluster.Instant(i+1) * cluster.Instant(100*cluster.Millisecond)
				v.SeenAt, pg.At, pg.SystemID, o.Postgres = o.Now, o.Now, 7, &pg
				v.Leader = cluster.Versioned[cluster.Leader]{
					Value: cluster.Leader{Holder: "b", Epoch: 3, TTL: 3 * cluster.Second, Timeline: 3, LSN: 900},
					Rev:   cluster.Revision(9 + i),
				}
				if i > 0 {
					o.Job = &Job{Kind: ActStart, Epoch: 3}
					v.Members = []cluster.Versioned[cluster.Member]{
						{Value: cluster.Member{Name: "b", Status: cluster.StatusRunning, Role: cluster.RolePrimary, WalEpoch: 3}, Rev: cluster.Revision(9 + i)},
					}
					v.History = []cluster.Versioned[cluster.History]{{Value: cluster.History{Epoch: 3, Timeline: 4, Parent: 3, SwitchLSN: 900}, Rev: 9}}
				}
				s, _, r = Decide(s, o, genPolicy())
			}
			if r.Rule != c.want {
				t.Errorf("%s: %s, want %s", r.Rule, r.Sentence, c.want)
			}
		})
	}
}
