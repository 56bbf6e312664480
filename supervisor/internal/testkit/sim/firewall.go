// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// addFirewalls adds firewalls that block health checks to the faults of every fifth seed.
func addFirewalls(seed int64, faults []fault) []fault {
	if seed%5 != 3 {
		return faults
	}
	r := rand.New(rand.NewSource(seed ^ 0xf1_4e))
	for range 1 + r.Intn(3) {
		faults = append(faults, fault{
			at:       faultsBegin + cluster.Span(r.Int63n(int64(faultsEnd-faultsBegin)))/cluster.Millisecond*cluster.Millisecond,
			kind:     faultFirewall,
			target:   []string{"a", "b", "c", "@renew"}[r.Intn(4)],
			duration: cluster.Span(1000+r.Intn(20_000)) * cluster.Millisecond,
		})
	}
	return faults
}

// checkHealthOfOthers returns the other hosts whose REST interfaces accept no connection from a
// host.
func (w *world) checkHealthOfOthers(h *host) []core.Unreached {
	before := h.supervisor.unreached
	h.supervisor.unreached = nil
	for _, m := range w.hosts {
		if m == h || w.areConnected(h, m) && m.supervisor != nil && !m.has(faultFirewall) {
			continue
		}
		u := core.Unreached{Name: m.name, Since: w.hostClock(h)}
		if i := slices.IndexFunc(before, func(x core.Unreached) bool { return x.Name == m.name }); i >= 0 {
			u = before[i]
		}
		h.supervisor.unreached = append(h.supervisor.unreached, u)
	}
	return slices.Clone(h.supervisor.unreached)
}
