// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure a primary that cannot serve is replaced, unless all members have the same defect. Nobody
// must take over if the plugin does not report the defect, because otherwise the test would show
// nothing.
func TestDefects(t *testing.T) {
	for _, c := range []struct {
		name                     string
		shared, hidden, replaced bool
	}{{name: "primary", replaced: true}, {name: "hidden", hidden: true}, {name: "all members", shared: true}} {
		for _, durability := range []string{Async, Quorum} {
			for seed := range int64(*drillSeeds) {
				w := newWorld(seed, mutant{hidesDefect: c.hidden}, durability, nil)
				w.run(cluster.Instant(faultsBegin), nil)
				first := w.currentPrimary()
				for _, h := range w.hosts {
					if h == first || c.shared {
						w.inflict(fault{kind: faultDefect, target: h.name, duration: 60 * cluster.Second})
					}
				}
				w.run(w.now.Add(15*cluster.Second), nil)
				now := w.currentPrimary()
				if now == nil || (now != first) != c.replaced || len(w.judge.violations) > 0 {
					t.Errorf("%s, %s, seed %d: replaced %t, %v", c.name, durability, seed, now != first, w.judge.violations)
				}
			}
		}
	}
}
