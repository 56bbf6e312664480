// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// proveSyncAndPromote waits until synchronous_standby_names is in force in all processes, and then
// promotes the standby. The standby first replays all its WAL, which takes time.
func (j *job) proveSyncAndPromote(w *world, took cluster.Span, late bool) {
	h, p := j.h, &j.h.pg
	switch {
	case !p.Running || p.Stopping || p.Primary || p.promoting != nil:
		j.promoteStandby(w, took)
		return
	case !w.acceptsSessions(h):
		j.promoteClosed(w, took)
		return
	}
	w.setSyncNames(h, j.action.Sync.String())
	w.awaitSyncProof(j, callPatience, func(proven bool) {
		switch {
		case j.pluginGone || j.ended:
		case !proven:
			j.finish(w, core.OutcomeRefused, "synchronous_standby_names is not in force")
		default:
			backlog := cluster.Span(p.WAL.End-p.replayed) * 20_000
			if h.has(faultReplayLag) {
				backlog += w.randomSpan(0, 3*cluster.Second)
			}
			if late {
				backlog += w.randomSpan(0, 4*cluster.Second)
				w.afterOnHost(h, took, func() { j.finish(w, core.OutcomeUnknown, "plugin died") })
			}
			if r := p.receiver; r != nil {
				w.endReceiver(r)
			}
			j.promoteStandby(w, took+min(backlog, 6*cluster.Second))
		}
	})
}

// promoteStandby asks PostgreSQL to open for writes. PostgreSQL does this some time later, unless
// its postmaster ends first.
func (j *job) promoteStandby(w *world, took cluster.Span) {
	h, p := j.h, &j.h.pg
	switch {
	case !p.Running || !p.Ready && w.standaloneStartOf(h) == nil || p.Stopping:
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeRefused, "not running") })
		return
	case p.Primary && !p.FellShort:
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeDone, "") })
		return
	case p.promoting == nil && !p.Primary:
		p.promoting = &promotion{j.action.Epoch}
		mine, pid := p.promoting, p.PID
		w.afterOnHost(j.h, took*9/10, func() {
			if p.Running && p.PID == pid && p.promoting == mine {
				w.openPrimary(h, j.action)
			}
		})
	}
	w.afterOnHost(j.h, took, func() {
		switch {
		case p.FellShort:
			j.finish(w, core.OutcomeRefused, "replayed less than claimed")
		case p.Primary:
			j.finish(w, core.OutcomeDone, "")
		default:
			j.finish(w, core.OutcomeUnknown, "not out of recovery yet")
		}
	})
}

// openPrimary makes a standby a primary. The number of the new timeline is greater than the one in
// the action.
func (w *world) openPrimary(h *host, a core.Action) {
	p := &h.pg
	reserved := a.Timeline
	if w.mutant.ignoresReservedTimeline {
		reserved = 0
	}
	if w.mutant.ignoresClaim {
		a.Elected = cluster.Position{}
	}
	if !p.CheckClaim(a.Elected, w.acceptsSessions(h)) {
		p.promoting = nil
		w.sendReport(h)
		return
	}
	p.Promote(reserved, w.judge.newSerial())
	p.promoting, p.epoch = nil, a.Epoch
	p.recovering, p.batch, p.replayPaused, p.closedUntilPromoted = false, false, false, false
	w.say("%s: PostgreSQL is open on timeline %d, epoch %d", h.name, p.WAL.Timeline(), a.Epoch)
	w.judge.checkPromotion(w, h)
	if w.keepsCommits() && !p.FellShort {
		w.judge.ledger.checkPromotion(w, h)
	}
	w.judge.checkCohortCovered(w)
	w.reportChanges(h)
}

// promoteByHand lets an administrator promote a standby. PostgreSQL itself then chooses the
// timeline number. With asynchronous durability, nothing happens: the administrator would create a
// second primary that acknowledges commits, and no supervisor can prevent that.
func (w *world) promoteByHand(h *host) {
	p := &h.pg
	if !w.quorum || !w.acceptsSessions(h) || p.Primary || p.Stopping || p.promoting != nil {
		return
	}
	if r := p.receiver; r != nil {
		w.endReceiver(r)
	}
	p.Promote(0, w.judge.newSerial())
	p.replayPaused = false
	w.say("%s: an administrator promotes PostgreSQL to timeline %d", h.name, p.WAL.Timeline())
	w.judge.timelineEpochs[p.WAL.Timeline()] = 0 // no epoch may use this number
	w.reportChanges(h)
}
