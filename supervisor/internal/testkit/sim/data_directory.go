// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// createData creates a new database system.
func (j *job) createData(w *world, took cluster.Span) {
	p := &j.h.pg
	w.afterOnHost(j.h, took, func() {
		if !j.pluginGone && !p.Exists {
			*p = server{Server: pgmodel.NewServer(p.PID, 7000+uint64(j.h.name[0]), w.judge.newSerial())}
		}
		j.finish(w, core.OutcomeDone, "")
	})
}

// copySource returns the member to copy from. It returns nil if a copy from that member is not
// possible now.
func (j *job) copySource(w *world) *host {
	from := w.host(j.action.Peer.Name)
	if from == nil || from == j.h || !w.areConnected(j.h, from) || !w.acceptsSessions(from) || !from.pg.Primary ||
		from.pg.Stopping {
		return nil
	}
	return from
}

// copyData replaces the data directory with a copy of another member's. If the copy is interrupted,
// no data directory is left.
func (j *job) copyData(w *world, took cluster.Span) {
	p := &j.h.pg
	if p.Running || p.Orphans || p.Exists && !j.action.Replace || j.copySource(w) == nil {
		w.afterOnHost(j.h, took/4, func() { j.finish(w, core.OutcomeRefused, "cannot be copied") })
		return
	}
	w.endProcesses(p)
	*p = server{Server: pgmodel.Server{PID: p.PID}}
	w.afterOnHost(j.h, took, func() {
		if from := j.copySource(w); from != nil && !j.pluginGone && j.h.up && !p.Exists {
			*p = server{Server: pgmodel.CopyOf(&from.pg.Server, p.PID)}
			j.finish(w, core.OutcomeDone, "")
			return
		}
		j.finish(w, core.OutcomeRefused, "copy broke off")
	})
}

// changeFiles changes the files of a stopped server one by one. If the call is interrupted, only a
// copy can replace the data directory.
func (j *job) changeFiles(w *world, took cluster.Span, change func(from *host)) {
	p := &j.h.pg
	if !p.IsStartable() {
		w.afterOnHost(j.h, took/4, func() { j.finish(w, core.OutcomeRefused, "not stopped") })
		return
	}
	w.afterOnHost(j.h, took/2, func() {
		if j.copySource(w) == nil || j.pluginGone || !p.IsStartable() {
			j.finish(w, core.OutcomeRefused, "source is not there")
			return
		}
		p.HalfRewound = true
		w.afterOnHost(j.h, took-took/2, func() {
			from := j.copySource(w)
			if from == nil || j.pluginGone {
				w.say("%s: a rewind broke off", j.h.name)
				j.finish(w, core.OutcomeRefused, hopeless)
				return
			}
			change(from)
			p.HalfRewound = false
			j.finish(w, core.OutcomeDone, "")
		})
	})
}

// rewindData takes the data of a stopped server back to a checkpoint before the fork. The
// server lacks the commits after that checkpoint, even acknowledged ones, until it has streamed
// them again. Its data is not consistent before that.
func (j *job) rewindData(w *world, took cluster.Span) {
	p := &j.h.pg
	if j.h.has(faultFlaky) && p.IsStartable() && w.chance(0.2) {
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeRefused, hopeless) })
		return
	}
	j.changeFiles(w, took, func(from *host) {
		x, sinceCheckpoint := from.pg.WAL, cluster.LSN(0)
		diverged := !x.Contains(p.WAL)
		if diverged {
			sinceCheckpoint = cluster.LSN(w.rng.Intn(40_000))
			p.consistentAt, p.target = x.End, x.Branches
		}
		if p.Rewind(x, sinceCheckpoint); diverged {
			w.say("%s: WAL that diverged is undone, back to %s", j.h.name, p.WAL.End)
			p.replayed = p.WAL.End
		}
	})
}
