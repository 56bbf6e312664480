// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// followPeer makes a standby receive WAL from a member.
func (j *job) followPeer(w *world, took cluster.Span, late bool) {
	p, peer := &j.h.pg, j.action.Peer.Name
	j.changeUpstream(w, took, late, peer, func() bool {
		return p.recovery.upstream == peer && p.recovery.appliedVersion >= p.recovery.version
	})
}

// detachStandby makes a standby stop receiving WAL. A standby that was started without an upstream
// receives none, so there is nothing to do.
func (j *job) detachStandby(w *world, took cluster.Span, late bool) {
	h := j.h
	switch {
	case w.standaloneStartOf(h) != nil:
		w.afterOnHost(h, took, func() { j.finish(w, core.OutcomeDone, "") })
	case w.cannotDetach(h):
		j.endToDetach(w)
	default:
		j.changeUpstream(w, took, late, "", func() bool { return h.pg.isDetached() || w.mutant.skipsReceiverCheck })
	}
}

// changeUpstream sets the host from which the standby receives WAL, and waits until the setting is
// in force. If the call is interrupted, the new value may or may not have been written.
func (j *job) changeUpstream(w *world, took cluster.Span, late bool, upstream string, holds func() bool) {
	p, pid := &j.h.pg, j.h.pg.PID
	w.afterOnHost(j.h, took/2, func() {
		switch {
		case j.pluginGone || late && w.chance(0.5):
		case !p.Running || p.PID != pid || p.Primary || p.promoting != nil:
			j.finish(w, core.OutcomeRefused, "not a running standby")
		case !w.acceptsSessions(j.h):
			w.afterOnHost(j.h, sessionPatience, func() { j.finish(w, core.OutcomeRefused, "no session") })
		default:
			w.setUpstream(j.h, upstream, j.action.Peer != nil && j.action.Peer.StreamOnly)
			if !late {
				j.awaitCondition(w, callPatience, holds)
			}
		}
	})
	if late {
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeUnknown, "plugin died") })
	}
}

// applySyncNames writes synchronous_standby_names. If the action asks for it, applySyncNames also
// waits for the proof that the new value is in force.
func (j *job) applySyncNames(w *world, took cluster.Span, late bool) {
	p, pid := &j.h.pg, j.h.pg.PID
	w.afterOnHost(j.h, took/2, func() {
		if j.pluginGone || late && w.chance(0.5) {
			return
		}
		if !w.acceptsSessions(j.h) || p.PID != pid {
			j.finish(w, core.OutcomeRefused, "no session")
			return
		}
		w.setSyncNames(j.h, j.action.Sync.String())
		if late {
			return
		}
		if !j.action.Settle {
			j.finish(w, core.OutcomeDone, "")
			return
		}
		w.awaitSyncProof(j, callPatience, func(proven bool) {
			if proven {
				j.finish(w, core.OutcomeDone, "")
				return
			}
			j.finish(w, core.OutcomeUnknown, "not in force yet")
		})
	})
	if late {
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeUnknown, "plugin died") })
	}
}
