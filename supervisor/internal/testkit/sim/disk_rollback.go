// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// snapshot is a copy of a host's disk: of its data directory and its state directory.
type snapshot struct {
	at   cluster.Instant
	data pgmodel.Server // stopped
	disk core.OfDisk
}

// snapshotInterval is the time between two snapshots.
const snapshotInterval = 5 * cluster.Second

// keepSnapshot takes a new snapshot every few seconds.
func (w *world) keepSnapshot(h *host) {
	p := &h.pg
	if !p.Exists || !p.Ready || w.now.Sub(h.snapshot.at) < snapshotInterval {
		return
	}
	data := pgmodel.CopyOf(&p.Server, 0)
	data.WasOpen = p.WasOpen || p.Primary
	h.snapshot, h.older = snapshot{w.now, data, h.stored.OfDisk}, h.snapshot
}

// isNoticed reports whether a member can notice that its disk is this older copy: the member has
// written its record in the DCS since then. Otherwise the copy is like a disk that loses flushed
// data, and the project promises nothing.
func (w *world) isNoticed(h *host, s snapshot) bool {
	return s.at != 0 && w.store.view.Member(h.name).Value.Beat > s.disk.Beat
}

// rollBack replaces the disk of a host by an older copy, and starts the host again.
func (w *world) rollBack(h *host, after cluster.Span) {
	if !h.up {
		return
	}
	w.powerOff(h)
	s := h.snapshot
	if !w.isNoticed(h, s) {
		s = h.older
	}
	if p, pid := &h.pg, h.pg.PID; w.isNoticed(h, s) && p.Exists {
		w.say("%s: its disk is put back to what it was at %s, from %s to %s", h.name, s.at.Sub(0),
			p.WAL.End, s.data.WAL.End)
		*p = server{Server: s.data, replayed: s.data.WAL.End}
		p.PID = pid
		h.stored.OfDisk = s.disk
		w.rolledBack = true
	}
	w.after(after, func() { w.bootHost(h) })
}
