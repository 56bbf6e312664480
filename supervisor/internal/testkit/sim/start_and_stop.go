// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// startStandby starts PostgreSQL as a standby. Once the postmaster runs, PostgreSQL comes up even
// if the plugin dies. It accepts connections when its data is consistent.
func (j *job) startStandby(w *world, took cluster.Span) {
	h, p := j.h, &j.h.pg
	if !p.IsStartable() {
		w.afterOnHost(h, took, func() {
			if p.Running {
				j.finish(w, core.OutcomeDone, "")
				return
			}
			j.finish(w, core.OutcomeRefused, "cannot be started")
		})
		return
	}
	w.afterOnHost(h, took/3, func() {
		if !h.up || !p.IsStartable() || j.pluginGone && w.chance(0.5) {
			j.finish(w, core.OutcomeRefused, "cannot be started")
			return
		}
		upstream, streamOnly := "", false
		if j.action.Peer != nil {
			upstream, streamOnly = j.action.Peer.Name, j.action.Peer.StreamOnly
		}
		p.Start(upstream, j.action.Sync.String(), j.action.Leads)
		p.Restores = w.restoresFromArchive(upstream, streamOnly)
		p.armed, p.epoch, p.endedByOthers = 0, 0, false
		p.initProcesses()
		p.closedUntilPromoted = p.StartedToLead && p.HasHigherSettings && w.chance(0.8)
		pid, patience := p.PID, 10*cluster.Second
		if upstream == "" && !j.pluginGone {
			j.supervisor.plugin.Standalone = &pgmodel.StandaloneStart{PID: pid, SyncNames: p.SyncNames}
			patience = sessionPatience
		}
		if p.closedUntilPromoted {
			patience = 0
		}
		w.afterOnHost(h, took-took/3, func() {
			if !p.Running || p.PID != pid {
				j.finish(w, core.OutcomeRefused, "did not come up")
				return
			}
			p.recovering = true
			until := w.now.Add(patience)
			if upstream != "" {
				w.afterOnHost(h, stalledStartProof, func() { j.endDivergedStart(w, pid) })
			}
			j.awaitCondition(w, 10*cluster.Second, func() bool {
				p.SyncProven = p.Ready || w.now >= until && w.standaloneStartOf(h) != nil
				return p.SyncProven
			})
		})
	})
}

// stopPostgres shuts PostgreSQL down. Clients that wait for a commit get no answer. Each walsender
// stays until its standby has all WAL, or until the time is over.
func (j *job) stopPostgres(w *world, took cluster.Span) {
	h, p := j.h, &j.h.pg
	pid := p.PID
	w.afterOnHost(h, took/4, func() {
		if p.Running && p.PID == pid && !j.pluginGone {
			p.Stopping = true
			p.waiting = nil
			if p.Primary {
				p.WAL.End += 100
			}
			if r := p.receiver; r != nil {
				w.endReceiver(r)
			}
			w.awaitSenders(h, pid, j.action.Patience)
		}
	})
	j.awaitEnd(w, pid, took+j.action.Patience+cluster.Second)
}

// awaitSenders ends a server that is stopping, once its standbys have all WAL or the time is over.
func (w *world) awaitSenders(h *host, pid int, left cluster.Span) {
	p := &h.pg
	if !p.Running || p.PID != pid || !p.Stopping {
		return
	}
	behind := slices.ContainsFunc(p.senders, func(s *stream) bool { return s.flush < p.WAL.End })
	if p.Primary && behind && left > 0 {
		step := w.randomSpan(5*cluster.Millisecond, 30*cluster.Millisecond)
		w.afterOnHost(h, step, func() { w.awaitSenders(h, pid, left-step) })
		return
	}
	w.killServer(p)
	p.Clean = !h.has(faultFlaky)
	p.EndKnown = !behind || w.judge.strict || w.chance(0.8)
}

// awaitEnd ends the call when the postmaster has ended.
func (j *job) awaitEnd(w *world, pid int, left cluster.Span) {
	p := &j.h.pg
	switch {
	case j.ended:
	case (!p.Running || p.PID != pid) && j.h.has(faultSlowStop):
		late := w.randomSpan(300*cluster.Millisecond, 1500*cluster.Millisecond)
		w.afterOnHost(j.h, late, func() { j.finish(w, core.OutcomeDone, "") })
	case !p.Running || p.PID != pid:
		j.finish(w, core.OutcomeDone, "")
	case j.pluginGone || left <= 0:
		j.finish(w, core.OutcomeUnknown, "plugin died")
	default:
		step := w.randomSpan(10*cluster.Millisecond, 40*cluster.Millisecond)
		w.afterOnHost(j.h, step, func() { j.awaitEnd(w, pid, left-step) })
	}
}

// whyNotStopped returns why the plugin refuses to stop a standby for a rewind or a copy. It returns
// an empty text if the plugin does not refuse, and for all other calls.
func (j *job) whyNotStopped(w *world) string {
	if j.action.Kind != core.ActStop || j.action.Peer == nil {
		return ""
	}
	from := w.host(j.action.Peer.Name)
	switch {
	case !w.areConnected(j.h, from) || !w.acceptsSessions(from) || !from.pg.Primary:
		return "source does not answer"
	case !j.action.Replace && j.h.pg.recovery.upstream == from.name && from.pg.WAL.Contains(j.h.pg.WAL):
		return "can stream again"
	}
	return ""
}

// stalledStartProof is when the plugin asks the upstream why a start does not advance.
const stalledStartProof = 5 * cluster.Second

// endDivergedStart ends a standby that still accepts no sessions, if its upstream proves that their
// histories have diverged. The supervisor cannot know this if the end of the WAL was not known.
func (j *job) endDivergedStart(w *world, pid int) {
	p, from := &j.h.pg, j.copySource(w)
	if j.ended || j.pluginGone || !p.Running || p.PID != pid || from == nil || from.pg.WAL.Contains(p.WAL) {
		return
	}
	w.killServer(p)
	j.finish(w, core.OutcomeRefused, hopeless)
}
