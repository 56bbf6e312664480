// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure a supervisor leaves PostgreSQL and the leadership alone while Patroni leads the cluster.
// When the supervisor is asked to stop, it ends at once, and forgets its own leadership.
func TestNothingIsDoneWhilePatroniLeads(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, o, p := genState(t), genObservation(t), genPolicy()
		if o.View == nil {
			o.View = genView(t)
		}
		o.View.Patroni = cluster.Patroni{Key: "/service/demo/leader", Leader: "node1"}
		next, plan, r := Decide(s, o, p)
		if next.Hold.Epoch != 0 && !next.Hold.Indefinite {
			return // this leader has not given the cluster to Patroni
		}
		exits := false
		for _, a := range plan {
			exits = exits || a.Kind == ActExit
			takes := a.Commit != nil && a.Commit.Purpose == CommitLeader
			if takes || a.Kind == ActFence || slices.Contains(PostgresActions(), a.Kind) {
				t.Fatalf("%s: %v", r.Rule, plan.Kinds())
			}
		}
		switch armed := o.Deadman.ArmedUntil != 0; {
		case o.Stopping && !exits && !armed:
			t.Fatalf("%s does not exit: %v", r.Rule, plan.Kinds())
		case exits && next.Hold.Epoch != 0:
			t.Fatalf("%s exits and keeps the leadership", r.Rule)
		}
	})
}
