// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure no invariant is violated, and the cluster recovers, if a supervisor cannot fence for a while
// after its start. The test adds this fault to the usual schedules, so that their seeds keep their
// meaning in other tests.
func TestCannotFence(t *testing.T) {
	for _, durability := range []string{Async, Failsafe, Quorum} {
		withFault := func(seed int64) scenario {
			p, r := scenariosOf(durability)(seed), rand.New(rand.NewSource(seed^0xfe_4ce))
			at, target := randomFaultTime(r), memberNames[r.Intn(3)]
			p.faults = append(p.faults,
				fault{at: at, kind: faultCannotFence, target: target, duration: cluster.Span(1+r.Intn(20)) * cluster.Second},
				fault{at: at, kind: faultRestart, target: target, duration: cluster.Second},
			)
			p.strict = false // the only member that has a write may be the member that cannot lead
			return p
		}
		for _, p := range searchScenarios(mutant{}, withFault, 1, *fixedSeeds/8, 1, nil) {
			t.Error(p.shrink(mutant{}).tellStory(mutant{}))
		}
	}
}

// Ensure standbys that cannot fence do not replace a lost primary, and that one of them does so when
// they can fence again.
func TestNobodyCanFence(t *testing.T) {
	const lasts = 5 * ttl
	for _, durability := range []string{Async, Quorum} {
		for seed := range int64(*drillSeeds) {
			w := newWorld(seed, mutant{}, durability, nil)
			w.run(cluster.Instant(faultsBegin), nil)
			first, healed := w.currentPrimary(), w.now.Add(lasts)
			for _, h := range w.hosts {
				w.inflict(fault{kind: faultCannotFence, target: h.name, duration: lasts})
				w.inflict(fault{kind: faultRestart, target: h.name})
			}
			w.run(w.now.Add(ttl), nil)
			w.powerOff(first)
			w.run(healed.Add(3*ttl), func() bool { return w.currentPrimary() != nil })
			if w.currentPrimary() == nil || w.now < healed || len(w.judge.violations) > 0 {
				t.Errorf("%s, seed %d: primary %t after %s, %v", durability, seed, w.currentPrimary() != nil, w.now.Sub(0), w.judge.violations)
			}
		}
	}
}
