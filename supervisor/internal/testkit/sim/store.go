// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcsmodel"
)

// store is the DCS. It is linearizable. A view is never changed after it was handed out.
type store struct {
	down int
	view *cluster.View
}

// applyTransaction applies all writes if all compares hold.
func (w *world) applyTransaction(by string, cs []cluster.Compare, ws []cluster.Write) (cluster.Revision, bool) {
	for _, c := range cs {
		if dcsmodel.RevisionOf(w.store.view, c.Key) != c.Rev && !w.mutant.ignoresKey(c.Key) {
			return 0, false
		}
	}
	v := *w.store.view
	v.Revision++
	for _, x := range ws {
		dcsmodel.PutRecord(&v, x.Record)
	}
	w.judge.checkTransaction(w, by, w.store.view, &v)
	w.store.view = &v
	w.judge.checkCohortCovered(w)
	for _, x := range ws {
		if b, ok := x.Record.(cluster.Ballot); ok {
			w.judge.checkBallot(w, b)
		}
		if c, ok := x.Record.(cluster.Cohort); ok && len(c.Members) > 0 {
			w.say("%s: cohort of epoch %d is %v with %d", by, c.Epoch, c.Members, c.K)
		}
	}
	for _, h := range w.hosts {
		w.sendViewTo(h, &v)
	}
	return v.Revision, true
}

// sendViewTo sends a new view of the DCS to a host. Views arrive in order and may be late. A view
// is lost if the host cannot reach the DCS.
func (w *world) sendViewTo(h *host, v *cluster.View) {
	l := h.supervisor
	if l == nil {
		return
	}
	h.watchAt = max(h.watchAt, w.now.Add(w.dcsLatency(h, faultStale)))
	w.at(h.watchAt, func() {
		if w.reachesDCS(h) {
			w.deliver(h, l, func() { w.updateView(h, l, v) })
		}
	})
}

// updateView gives the supervisor a view of the DCS. If the supervisor already has a newer view, it
// keeps the newer one and only learns that the DCS answers.
func (w *world) updateView(h *host, l *supervisor, v *cluster.View) {
	if l.o.View != nil && (l.o.View.Era > v.Era || l.o.View.Era == v.Era && l.o.View.Revision > v.Revision) {
		v = l.o.View
	}
	shown := *v
	if w.mutant.acceptsMissingBallot && shown.Cohort.Value.K > 0 && shown.Leader.Value.Holder != h.name {
		shown.Cohort.Value.K++
	}
	shown.SeenAt, shown.AskedAt = w.hostClock(h), w.hostClock(h)
	l.o.View = &shown
}

// dcsTimeout returns how long the supervisor waits for an answer of the DCS. This is the timeout of
// package loop. The mutant deadlineFromAnswer needs a longer timeout, because only late answers
// show its mistake.
func (w *world) dcsTimeout() cluster.Span {
	if w.mutant.deadlineFromAnswer {
		return 2 * cluster.Second
	}
	return 750 * cluster.Millisecond
}

// readDCS reads the DCS, and repeats this every second. If a read is already under way, another one
// follows it at once.
func (w *world) readDCS(h *host) {
	l := h.supervisor
	if l == nil {
		return
	}
	if l.reading {
		l.askAgain = true
		return
	}
	l.reading = true
	over := false
	done := func(v *cluster.View, next cluster.Span) {
		if over {
			return
		}
		over = true
		w.deliver(h, l, func() {
			l.reading = false
			if v != nil {
				w.updateView(h, l, v)
			}
			if l.askAgain {
				next, l.askAgain = cluster.Millisecond, false
			}
			w.after(next, func() { w.deliver(h, l, func() { w.readDCS(h) }) })
		})
	}
	w.after(w.dcsTimeout(), func() { done(nil, 100*cluster.Millisecond) })
	w.after(w.dcsLatency(h, faultSlow), func() {
		if !w.reachesDCS(h) {
			return
		}
		v := w.store.view
		w.after(w.dcsLatency(h, faultStale), func() {
			if w.reachesDCS(h) {
				done(v, cluster.Second)
			}
		})
	})
}

// sendCommit sends a transaction to the DCS. The request may be refused before it leaves the host,
// lost, or applied late. The answer may be lost after the request was applied.
func (w *world) sendCommit(h *host, c *core.Commit) {
	l := h.supervisor
	lane := "commit " + string(c.Purpose)
	if !l.takeLane(lane) {
		return
	}
	done := core.Committed{Purpose: c.Purpose, Leader: c.Leader(), Cohort: c.Cohort(), Outcome: core.OutcomeUnknown}
	over, era, known := false, w.store.view.Era, eraOf(l.o.View)
	finish := func(o core.Outcome, conflict bool, rev cluster.Revision) {
		if over {
			return
		}
		over = true
		w.deliver(h, l, func() {
			delete(l.lanes, lane)
			if known != eraOf(l.o.View) {
				// The store was replaced in the meantime, so the result in the new store is not
				// known.
				o, conflict, rev = core.OutcomeUnknown, false, 0
			}
			done.Outcome, done.Conflict, done.Revision = o, conflict, rev
			if w.mutant.deadlineFromAnswer && done.Leader != nil {
				late := *done.Leader
				late.SentAt = w.hostClock(h)
				done.Leader = &late
			}
			if done.Leader != nil && o == core.OutcomeUnknown {
				w.say("%s: no answer to a write of the leader record", h.name)
			}
			l.o.Committed = append(l.o.Committed, done)
			if o != core.OutcomeDone {
				w.readDCS(h)
			}
		})
	}
	w.after(w.dcsTimeout(), func() { finish(core.OutcomeUnknown, false, 0) })
	way := w.dcsLatency(h, faultSlow)
	if !w.reachesDCS(h) {
		if w.chance(0.5) {
			w.after(cluster.Millisecond, func() { finish(core.OutcomeRefused, false, 0) })
			return
		}
		way = w.randomSpan(0, 4*cluster.Second) // the request arrives when the network works again
	}
	w.after(way, func() {
		if !w.reachesDCS(h) || era != w.store.view.Era { // a request is lost when its store is replaced
			return
		}
		rev, ok := w.applyTransaction(h.name, c.Compares, c.Writes)
		if h.has(faultLose) && w.chance(0.7) {
			return
		}
		w.after(w.dcsLatency(h, faultSlow), func() {
			switch {
			case !w.reachesDCS(h):
			case ok:
				finish(core.OutcomeDone, false, rev)
			default:
				finish(core.OutcomeRefused, true, 0)
			}
		})
	})
}
