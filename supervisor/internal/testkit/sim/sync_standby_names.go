// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// settings contains the copies of the configuration that the processes of one PostgreSQL have.
// After a reload, each process gets the new value at its own time. A walsender has its own copy in
// stream.conf.
type settings struct {
	// file is synchronous_standby_names in the configuration file.
	file string
	// postmaster is the value that new processes start with. backendsWait is what the checkpointer
	// has told the backends: whether commits wait at all.
	postmaster   pgmodel.SyncNames
	backendsWait bool
	// version counts the changes of the file. postmasterVersion and checkpointerVersion say which
	// change the postmaster and the checkpointer have.
	version, postmasterVersion, checkpointerVersion int
}

// rereadDelay returns how long a process takes to read its configuration after a reload.
func (w *world) rereadDelay(h *host) cluster.Span {
	if h.has(faultSlowReread) {
		return w.randomSpan(0, 3*cluster.Second)
	}
	return w.randomSpan(cluster.Millisecond, 30*cluster.Millisecond)
}

// setSyncNames writes synchronous_standby_names and reloads PostgreSQL. The processes get the new
// value one by one.
func (w *world) setSyncNames(h *host, names string) {
	p := &h.pg
	if p.conf.file != names {
		p.conf.file, p.SyncProven = names, false
		p.conf.version++
	}
	if b := w.standaloneStartOf(h); b != nil && b.SyncNames != names {
		b.NamesChanged = true
	}
	if !p.Running || w.ignoresSettings(h) {
		return
	}
	n, pid, value := p.conf.version, p.PID, pgmodel.ParseSyncNames(names)
	w.afterOnHost(h, w.randomSpan(0, 3*cluster.Millisecond), func() {
		if !p.Running || p.PID != pid || p.conf.postmasterVersion >= n {
			return
		}
		p.conf.postmaster, p.conf.postmasterVersion, p.SyncNames = value, n, names
		w.afterOnHost(h, w.rereadDelay(h), func() { w.updateCheckpointer(h, pid, n, value) })
		for _, s := range p.senders {
			w.afterOnHost(h, w.rereadDelay(h), func() { w.updateWalsender(s, n, value) })
		}
	})
}

// updateCheckpointer lets the checkpointer tell the backends whether commits wait. If commits no
// longer wait, those that still wait are released.
func (w *world) updateCheckpointer(h *host, pid, n int, value pgmodel.SyncNames) {
	p := &h.pg
	if !p.Running || p.PID != pid || p.conf.checkpointerVersion >= n {
		return
	}
	p.conf.checkpointerVersion, p.conf.backendsWait = n, value.K > 0
	if !p.conf.backendsWait && p.Primary {
		w.releaseCommits(h, p.WAL.End)
	}
	w.judge.checkCohortCovered(w)
}

// updateWalsender lets a walsender read its configuration again. By the new value, enough standbys
// may already have acknowledged a commit.
func (w *world) updateWalsender(s *stream, n int, value pgmodel.SyncNames) {
	if s.senderGone || s.confVersion >= n {
		return
	}
	s.conf, s.confVersion = value, n
	w.countFlushed(s)
	w.judge.checkCohortCovered(w)
}

// syncNamesInForce reports whether every process has the file's value.
func (p *server) syncNamesInForce() bool {
	c := &p.conf
	for _, s := range p.senders {
		if s.confVersion < c.version {
			return false
		}
	}
	return p.Running && c.postmasterVersion >= c.version && c.checkpointerVersion >= c.version
}

// awaitSyncProof waits for the proof that every process has the file's value. At the end it calls
// the function then with the result: whether the proof came in time.
func (w *world) awaitSyncProof(j *job, patience cluster.Span, then func(proven bool)) {
	p, pid := &j.h.pg, j.h.pg.PID
	switch {
	case j.pluginGone || !p.Running || p.PID != pid || !w.acceptsSessions(j.h):
		then(false)
	case p.syncNamesInForce() || w.mutant.skipsSyncProof:
		p.SyncProven, p.SyncBarrier = true, 0
		if p.Primary && !w.mutant.noBarrier {
			p.SyncBarrier = p.WAL.End
		}
		then(true)
	case patience <= 0:
		if w.mutant.ignoresTimeout {
			p.SyncProven, p.SyncNames, p.SyncBarrier = true, p.conf.file, p.WAL.End
		}
		then(w.mutant.ignoresTimeout)
	default:
		step := w.randomSpan(2*cluster.Millisecond, 10*cluster.Millisecond)
		w.afterOnHost(j.h, step, func() { w.awaitSyncProof(j, patience-step, then) })
	}
}
