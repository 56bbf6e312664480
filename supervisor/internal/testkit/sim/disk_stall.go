// SPDX-License-Identifier: Apache-2.0

package sim

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// stallAfter is how long the disk of a primary hangs before the plugin reports it. The real plugin
// waits longer. Here it is short, so that short faults also have an effect.
const stallAfter = cluster.Second

// updateDisk tells the server of a host whether its disk hangs. The clients of the server then get
// no answer, a standby flushes nothing, and calls of the plugin wait. Killed processes do not end.
func (w *world) updateDisk(h *host) {
	hangs := h.has(faultHang)
	switch {
	case !hangs:
		h.diskHangsSince = 0
	case h.diskHangsSince == 0:
		h.diskHangsSince = w.now
	}
	h.pg.SetDisk(hangs)
}

// isStalled reports whether the plugin reports that PostgreSQL waits for its disk. The plugin
// notices this on a primary, and during a promotion.
func (w *world) isStalled(h *host) bool {
	if h.diskHangsSince == 0 || w.mutant.hidesStall {
		return false
	}
	writes := h.pg.Primary || h.pg.promoting != nil
	return h.pg.Running && writes && w.now.Sub(h.diskHangsSince) >= stallAfter
}
