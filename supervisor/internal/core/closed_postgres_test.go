// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure a PostgreSQL that accepts no connections is stopped for an election, even if its role has
// not been known since the supervisor was started. Ensure a PostgreSQL that never belonged to the
// cluster is left alone.
func TestClosedPostgresIsStopped(t *testing.T) {
	_, lost := leading(cluster.Leader{SentAt: cluster.Instant(cluster.Second)})
	lost.Leader.Value.Holder = "b"
	for _, c := range []struct {
		name string
		pg   Postgres
		view *cluster.View
		want cluster.RuleID
	}{
		{"a standby, as it said before", Postgres{Status: cluster.StatusRunning, Role: cluster.RoleStandby, Closed: true, SystemID: 7}, lost, "V-015"},
		{"of a former process", Postgres{Status: cluster.StatusRunning, SystemID: 7}, lost, "V-015"},
		{"it starts", Postgres{Status: cluster.StatusStarting, SystemID: 7}, lost, "V-015"},
		{"of another database system", Postgres{Status: cluster.StatusRunning, SystemID: 8}, lost, "V-050"},
		{"to be adopted", Postgres{Status: cluster.StatusStarting, SystemID: 7}, &cluster.View{Revision: 1}, "V-150"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := State{Durable: Durable{OfDisk: OfDisk{SystemID: 7}}}
			if c.view != lost {
				s.SystemID = 0
			}
			var r Reason
			for at := cluster.Instant(20 * cluster.Second); at <= cluster.Instant(26*cluster.Second); at = at.Add(cluster.Second) {
				c.pg.At, c.view.SeenAt = at, at
				s, _, r = Decide(
					s,
					Observation{Now: at, View: c.view, Postgres: &c.pg, WatchdogReady: true},
					genPolicy(),
				)
			}
			if r.Rule != c.want {
				t.Errorf("%s: %s, want %s", r.Rule, r.Sentence, c.want)
			}
		})
	}
}

// Ensure a leader gives up its leadership for another member when its promotion failed and its
// PostgreSQL has accepted no connections since.
func TestClosedBeforeItOpened(t *testing.T) {
	s, v := leading(cluster.Leader{SentAt: cluster.Instant(10 * cluster.Second)})
	s.PromotedPID = 99
	pg := Postgres{Status: cluster.StatusRunning, Role: cluster.RoleStandby, Closed: true, PostmasterPID: 99, SystemID: 7}
	finished := []Finished{{Kind: ActPromote, Epoch: 3, At: cluster.Instant(10 * cluster.Second), Outcome: OutcomeRefused}}
	var plan Plan
	var r Reason
	for _, at := range []cluster.Instant{cluster.Instant(10 * cluster.Second), cluster.Instant(12 * cluster.Second)} {
		pg.At = at
		s, plan, r = Decide(
			s,
			Observation{Now: at, View: v, Postgres: &pg, WatchdogReady: true, Finished: finished},
			genPolicy(),
		)
		finished = nil
	}
	if !slices.Contains(plan.Kinds(), ActFence) {
		t.Errorf("%s: %s", r.Rule, r.Sentence)
	}
}
