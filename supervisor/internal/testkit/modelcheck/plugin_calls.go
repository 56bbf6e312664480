// SPDX-License-Identifier: Apache-2.0

package modelcheck

import "github.com/pgvigil/pgvigil/supervisor/internal/core"

// phaseCount returns the number of steps in which a job takes effect.
func (j job) phaseCount() int {
	if j.kind == core.ActApply && j.settles {
		return 2
	}
	return 1
}

// stopJob cancels a job. If the job is a promotion, it may still take effect later.
func (n *node) stopJob() {
	if n.job.kind == core.ActPromote && n.job.phase == 0 && n.pg.running && !n.pg.primary {
		n.pg.latePromotion = n.job
	}
	n.job = job{}
}

// runJobPhase carries out the next step of a job, or a promotion that takes effect late. It reports
// whether the step was possible, and returns the invariant that the step violated, if any.
func (m *model) runJobPhase(w *world, i int, j job) (ok bool, bad string) {
	n := m.nodes.get(w.nodes[i])
	switch j.kind {
	case core.ActDetach:
		switch {
		case n.pg.standalone:
		case n.pg.closed: // a standby that accepts no session cannot be detached while it runs
			m.applyNodeOp(w, i, localOp{kind: opKill})
		default:
			m.applyNodeOp(w, i, localOp{kind: opDetach})
		}
	case core.ActApply:
		if !n.pg.running || n.pg.closed {
			return false, ""
		}
		if j.phase == 0 {
			m.applyNodeOp(w, i, localOp{kind: opName})
		} else {
			m.applyNodeOp(w, i, localOp{kind: opSettle})
		}
	case core.ActPromote:
		if !n.pg.running || n.pg.primary {
			return n.pg.primary && !n.pg.fellShort, ""
		}
		if n.pg.closed && !m.mutant.IgnoresStartNames && (!n.pg.standalone || n.pg.names != j.names) {
			return false, ""
		}
		bad = m.openPrimary(w, i, j)
		return !m.nodes.get(w.nodes[i]).pg.fellShort, bad
	case core.ActClone, core.ActRewind:
		return m.replaceData(w, i, j), ""
	default:
		panic("job " + j.kind)
	}
	return true, bad
}

// openPrimary promotes a node.
func (m *model) openPrimary(w *world, i int, j job) (bad string) {
	op := localOp{kind: opPromote}
	if j == m.nodes.get(w.nodes[i]).pg.latePromotion {
		op.kind = opPromoteLate
	}
	m.applyNodeOp(w, i, op)
	if pg := &m.nodes.get(w.nodes[i]).pg; !pg.fellShort { // otherwise nobody can log in or stream
		m.updateLedger(w, func(l *ledger) { bad = l.noteOpening(j.epoch, i, pg.wal[:len(pg.wal)-1], pg.wal.timeline()) })
	}
	return bad
}

// replaceData changes the data of a node. A clone copies the data of the source. A rewind keeps the
// node's own data up to a point before the fork.
func (m *model) replaceData(w *world, i int, j job) bool {
	if j.peer == nobody {
		return false
	}
	from := m.nodes.get(w.nodes[j.peer]).pg
	if !from.running || from.closed || from.fellShort || j.kind == core.ActRewind && !from.primary {
		return false
	}
	m.updateNode(w, i, func(n *node) {
		n.pg.kill()
		n.pg.wasOpen, n.pg.upstream = false, nobody
		n.pg.readable, n.pg.fellShort, n.pg.forkedShort = 0, false, false
		if j.kind == core.ActClone {
			n.pg.wal, n.pg.names = from.wal, from.names
		} else {
			n.pg.wal = rewoundWAL(n.pg.wal, from.wal)
		}
	})
	return true
}

// rewoundWAL returns the WAL that is left after a rewind. If the source has all WAL of the node,
// nothing changes. Otherwise the WAL up to the last checkpoint before the fork is left.
func rewoundWAL(w, source wal) wal {
	if source.hasPrefix(w) {
		return w
	}
	w = commonPrefix(w, source)
	return w[:len(w)-len(w.tail())]
}

// advanceJob marks a step of the job as done.
func (m *model) advanceJob(w *world, i int) {
	m.applyNodeOp(w, i, localOp{kind: opAdvance})
}

// finishJob carries out the remaining steps of a job.
func (m *model) finishJob(w *world, i int) (in inputKind, bad string) {
	for {
		j := m.nodes.get(w.nodes[i]).job
		if j.phase >= j.phaseCount() {
			return inJobDone, ""
		}
		ok, bad := m.runJobPhase(w, i, j)
		if bad != "" {
			return inJobDone, bad
		}
		if !ok {
			return inJobRefused, ""
		}
		m.advanceJob(w, i)
	}
}
