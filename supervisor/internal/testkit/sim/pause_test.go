// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure a paused cluster has a primary again after each of these acts of an administrator, without
// another request. The leader must stay the same, unless the administrator asked for another one.
func TestWorkInPause(t *testing.T) {
	for _, x := range []struct {
		name  string
		acts  []fault
		moves bool
	}{
		{name: "PostgreSQL restarted", acts: []fault{{kind: faultKillPG}, {kind: faultStartByHand}}},
		{name: "power lost", acts: []fault{{kind: faultPower}, {kind: faultStartByHand}}},
		{name: "pgvigil restarted", acts: []fault{{kind: faultStop}, {kind: faultStartByHand}}},
		{name: "switchover fails", acts: []fault{{kind: faultKillPG, target: "@promote"}, {kind: faultSwitchover}}, moves: true},
	} {
		for _, durability := range []string{Async, Quorum} {
			for seed := range int64(*drillSeeds/3 + 1) {
				w := newWorld(seed, mutant{}, durability, nil)
				w.run(cluster.Instant(faultsBegin), nil)
				first := w.currentPrimary()
				for _, act := range append([]fault{{kind: faultPause}}, x.acts...) {
					if act.target == "" {
						act.target = first.name
					}
					w.inflict(act)
					w.run(w.now.Add(3*ttl), nil)
				}
				now := w.currentPrimary()
				if now == nil || now != first && !x.moves || len(w.judge.violations) > 0 {
					t.Errorf("%s, %s, seed %d: %+v, %v", x.name, durability, seed, w.store.view.Leader.Value, w.judge.violations)
				}
				w.inflict(fault{kind: faultResume, target: first.name})
				w.run(w.now.Add(3*ttl), nil)
				if w.currentPrimary() != now {
					t.Errorf("%s, %s, seed %d: the leader changed after the pause", x.name, durability, seed)
				}
			}
		}
	}
}
