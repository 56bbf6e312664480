// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure another member takes over while the disk of the primary hangs. Nobody must take over if
// the plugin does not report this, because otherwise the test would show nothing.
func TestDiskHangs(t *testing.T) {
	for _, durability := range []string{Async, Quorum} {
		for seed := range int64(*drillSeeds) {
			for _, hidden := range []bool{false, true} {
				w, replaced := playHangingDisk(seed, mutant{hidesStall: hidden}, durability)
				if replaced == hidden || len(w.judge.violations) > 0 {
					t.Errorf("%s, seed %d, hidden %t: replaced %t, %v", durability, seed, hidden, replaced, w.judge.violations)
				}
			}
		}
	}
}

// playHangingDisk lets the disk of the primary hang. It reports whether another member is the
// primary two TTLs later.
func playHangingDisk(seed int64, m mutant, durability string) (w *world, replaced bool) {
	w = newWorld(seed, m, durability, nil)
	w.run(cluster.Instant(faultsBegin), nil)
	first := w.currentPrimary()
	w.inflict(fault{kind: faultHang, target: first.name, duration: 60 * cluster.Second})
	w.run(w.now.Add(stallAfter+2*ttl), nil)
	now := w.currentPrimary()
	return w, now != nil && now != first
}
