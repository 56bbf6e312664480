// SPDX-License-Identifier: Apache-2.0

package sim

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// packetsPass reports whether packets get from host a to host b now. A cut stops packets in both
// directions. The fault "mute" stops them in one direction.
func (w *world) packetsPass(a, b *host) bool {
	return w.areConnected(a, b) && !a.hasTowards(faultMute, b)
}

// networkDelay returns how long a packet takes between two hosts.
func (w *world) networkDelay(a, b *host) cluster.Span {
	if a.has(faultSlowNet) || b.has(faultSlowNet) {
		return w.randomSpan(0, 400*cluster.Millisecond)
	}
	return w.randomSpan(100_000, 2*cluster.Millisecond)
}

// sendDatagram sends a message that may be lost, doubled or late. Messages may overtake each other.
// If the receiving host is paused, the message waits.
func (w *world) sendDatagram(from, to *host, arrive func()) {
	copies := 1
	if from.has(faultLossy) || to.has(faultLossy) {
		copies = w.rng.Intn(3)
	} else if w.chance(0.01) {
		copies = 2 * w.rng.Intn(2)
	}
	for range copies {
		late := w.networkDelay(from, to)
		if w.chance(0.02) {
			late = w.randomSpan(0, 2*cluster.Second)
		}
		w.after(late, func() {
			if w.packetsPass(from, to) {
				w.afterOnHost(to, 0, arrive)
			}
		})
	}
}

// afterOnHost schedules do on a host after some time. If the host is paused then, it happens when
// the host runs again.
func (w *world) afterOnHost(h *host, d cluster.Span, do func()) {
	w.after(d, func() { w.runOnHost(h, do) })
}

// runOnHost calls do on a host: now, or when the host runs again.
func (w *world) runOnHost(h *host, do func()) {
	if h.paused > 0 {
		h.held = append(h.held, do)
		return
	}
	do()
}

// pauseHost stops everything on a host, as when a virtual machine is paused. The clock of the host
// continues.
func (w *world) pauseHost(h *host) {
	if !h.up {
		return
	}
	w.say("%s: the host stands still", h.name)
	h.paused++
	h.frozen++
}

// resumeHost lets a paused host run again. Everything on the host continues where it was stopped.
func (w *world) resumeHost(h *host) {
	if h.paused == 0 {
		return
	}
	if h.paused--; h.paused > 0 {
		return
	}
	w.say("%s: the host runs on", h.name)
	held := h.held
	h.held = nil
	for _, do := range held {
		w.runOnHost(h, do)
	}
	if h.frozen > 0 {
		w.unfreezeSupervisor(h)
	}
}
