// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// addLoweredSettings adds faults to every fifth seed: an operator lowers max_connections, and soon
// afterwards the leader stops for a planned handover.
func addLoweredSettings(seed int64, faults []fault) []fault {
	if seed%5 != 2 {
		return faults
	}
	r := rand.New(rand.NewSource(seed ^ 0x10_3e2))
	for range 1 + r.Intn(4) {
		at := randomFaultTime(r)
		mover := fault{
			at:       at + cluster.Span(r.Intn(3000))*cluster.Millisecond,
			kind:     faultSwitchover,
			target:   memberNames[r.Intn(3)],
			duration: cluster.Second,
		}
		if r.Intn(3) == 0 {
			mover.kind, mover.target = faultStop, "@renew"
		}
		faults = append(faults, fault{at: at, kind: faultLower, target: memberNames[0]}, mover)
	}
	return faults
}

// lowerSettings lets an operator reduce max_connections on all members. Each PostgreSQL keeps the
// old value until it is started to lead.
func (w *world) lowerSettings() {
	for _, h := range w.hosts {
		h.pg.HasHigherSettings = h.pg.Exists
	}
}

// outgrowStandby ends a standby whose primary has higher settings. Such a standby cannot replay
// WAL.
func (w *world) outgrowStandby(h *host) {
	p := &h.pg
	if !p.Running || p.Primary || p.promoting != nil {
		return
	}
	w.say("%s: PostgreSQL ends, because its settings are too low", h.name)
	w.killServer(p)
	p.EndedByLowSettings = true
}

// checkSettingsRestart checks a leader that is stopped to get lower settings. This is allowed only
// after a planned handover, and only once.
func (j *judge) checkSettingsRestart(w *world, h *host, e cluster.Epoch) {
	if !j.planned[e-1] && !w.recordsLost {
		j.fail(
			w,
			"%s is restarted for lower settings before it opens, and nobody had planned the end of epoch %d",
			h.name,
			e-1,
		)
	}
	if h.pg.StartedToLead {
		j.fail(w, "%s is restarted for lower settings once more in epoch %d", h.name, e)
	}
}
