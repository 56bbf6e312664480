// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// job is a call of the PostgreSQL plugin that is under way.
type job struct {
	h          *host
	supervisor *supervisor
	action     core.Action
	ended      bool
	// pluginGone says that the plugin is dead, or was told to stop. Steps that need the plugin no
	// longer happen. What PostgreSQL does by itself still happens.
	pluginGone bool
}

func baseTime(k core.ActionKind) cluster.Span {
	switch k {
	case core.ActPromote:
		return 50 * cluster.Millisecond
	case core.ActStart:
		return 200 * cluster.Millisecond
	case core.ActBootstrap, core.ActClone, core.ActRewind:
		return 800 * cluster.Millisecond
	case core.ActFollow, core.ActDetach, core.ActApply:
		return 20 * cluster.Millisecond
	}
	return 100 * cluster.Millisecond
}

// beginJob calls the plugin. The result of the call and its effect are independent: a call may fail
// and still have an effect.
func (w *world) beginJob(h *host, a core.Action) {
	j := &job{h: h, supervisor: h.supervisor, action: a}
	h.supervisor.job = j
	w.judge.checkPluginCall(w, h, a)
	switch a.Kind {
	case core.ActStop, core.ActDetach, core.ActStart:
		h.pg.endedByOthers = false // pgvigil decides about this server from now on
	}
	took := baseTime(a.Kind)/2 + w.randomSpan(0, baseTime(a.Kind))
	if h.has(faultFlaky) {
		took *= cluster.Span(1 + w.rng.Intn(8))
	}
	fate := w.rng.Float64()
	switch {
	case a.Epoch < h.pluginEpoch:
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeRefused, "epoch is over") })
		return
	case h.has(faultPlugin),
		h.has(faultFlaky) && fate < 0.2,
		h.has(faultFull) && slices.Contains(actionsNeedingSpace, a.Kind):
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeRefused, "cannot") })
		return
	case h.has(faultFlaky) && fate < 0.35:
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeUnknown, "plugin died") })
		return
	}
	h.pluginEpoch = a.Epoch
	lateEffect := h.has(faultFlaky) && fate < 0.6
	j.runAction(w, took, lateEffect)
}

// actionsNeedingSpace contains the actions that need free space on the disk.
var actionsNeedingSpace = []core.ActionKind{core.ActStart, core.ActPromote, core.ActBootstrap, core.ActClone}

// finish reports the end of the call. Only the first report counts.
func (j *job) finish(w *world, o core.Outcome, message string) {
	if j.ended {
		return
	}
	j.ended = true
	h, l := j.h, j.supervisor
	done := core.Finished{
		Kind:     j.action.Kind,
		Epoch:    j.action.Epoch,
		At:       w.hostClock(h),
		Outcome:  o,
		Message:  message,
		Hopeless: message == hopeless,
	}
	if done.Kind == core.ActDetach {
		done.Received = cluster.Position{Timeline: h.pg.WAL.Timeline(), LSN: h.pg.WAL.End}
	}
	if o != core.OutcomeDone {
		w.say("%s: %s ends %s: %s", h.name, j.action.Kind, o, message)
	}
	w.after(w.randomSpan(100_000, 2*cluster.Millisecond), func() {
		w.deliver(h, l, func() {
			if l.job == j {
				l.job = nil
			}
			l.o.Finished = append(l.o.Finished, done)
		})
	})
	if h.supervisor == l {
		w.sendReport(h)
	}
}

const hopeless = "only a copy helps"

// cancel ends the call because the supervisor asks for it. abandon ends the call because the
// supervisor ends.
func (j *job) cancel(w *world) {
	j.pluginGone = true
	w.afterOnHost(
		j.h,
		w.randomSpan(cluster.Millisecond, 30*cluster.Millisecond),
		func() { j.finish(w, core.OutcomeUnknown, "cancelled") },
	)
}

func (j *job) abandon(*world) { j.pluginGone, j.ended = true, true }

// callPatience is how long the supervisor waits for a short call of the plugin. The plugin waits
// for a proof for the same time.
const callPatience = 2 * cluster.Second

// runAction carries out the action. If late is true, the call ends first, with an unknown result,
// and the effect follows later.
func (j *job) runAction(w *world, took cluster.Span, late bool) {
	if j.h.pg.DiskHangs && !j.ended && !j.pluginGone {
		w.afterOnHost(j.h, flowEvery, func() { j.runAction(w, took, late) })
		return
	}
	if why := j.whyNotStopped(w); why != "" {
		w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeRefused, why) })
		return
	}
	switch j.action.Kind {
	case core.ActStart:
		j.startStandby(w, took)
	case core.ActStop:
		j.stopPostgres(w, took)
	case core.ActPromote:
		j.proveSyncAndPromote(w, took, late)
	case core.ActFollow:
		j.followPeer(w, took, late)
	case core.ActDetach:
		j.detachStandby(w, took, late)
	case core.ActApply:
		j.applySyncNames(w, took, late)
	case core.ActRewind:
		j.rewindData(w, took)
	case core.ActClone:
		j.copyData(w, j.delayEffect(w, took, late))
	case core.ActBootstrap:
		j.createData(w, j.delayEffect(w, took, late))
	default:
		w.afterOnHost(j.h, j.delayEffect(w, took, late), func() { j.finish(w, core.OutcomeDone, "") })
	}
}

// delayEffect returns how long the action takes until it has its effect. If late is true, the call
// ends before that.
func (j *job) delayEffect(w *world, took cluster.Span, late bool) cluster.Span {
	if !late {
		return took
	}
	w.afterOnHost(j.h, took, func() { j.finish(w, core.OutcomeUnknown, "plugin died") })
	return took + w.randomSpan(0, 4*cluster.Second)
}

// awaitCondition checks a condition again and again, and ends the call when the condition holds. If
// this takes too long, the result of the call is unknown.
func (j *job) awaitCondition(w *world, patience cluster.Span, holds func() bool) {
	pid := j.h.pg.PID
	var look func(left cluster.Span)
	look = func(left cluster.Span) {
		switch {
		case j.ended || j.pluginGone:
		case !j.h.pg.Running || j.h.pg.PID != pid:
			j.finish(w, core.OutcomeRefused, "not running any more")
		case holds():
			j.finish(w, core.OutcomeDone, "")
		case left <= 0:
			j.finish(w, core.OutcomeUnknown, "took too long")
		default:
			step := w.randomSpan(5*cluster.Millisecond, 20*cluster.Millisecond)
			w.afterOnHost(j.h, step, func() { look(left - step) })
		}
	}
	look(patience)
}
