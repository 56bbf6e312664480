// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// supervisor is one process of the supervisor.
type supervisor struct {
	state        core.State
	engine       operation.Engine
	o            core.Observation
	rule         cluster.RuleID
	lanes        map[string]bool
	job          *job
	tickPending  bool // a tick is already scheduled
	unstored     bool // the last state could not be stored
	timerVersion uint64
	reading      bool
	askAgain     bool
	// crashAfter makes the process crash after this number of actions of its next plan. With -1 it
	// crashes before it has stored its state.
	crashAfter *int
	stopping   bool
	// canFence says that this process has proven fencing. The proof lasts as long as the process.
	canFence bool
	peers    peers
	// plugin is the plugin of PostgreSQL, which ends with the supervisor.
	plugin pgmodel.Plugin
	// unreached are the hosts that answered no health check lately.
	unreached []core.Unreached
}

// startSupervisor starts a supervisor if none runs.
func (w *world) startSupervisor(h *host) {
	if !h.up || h.supervisor != nil {
		return
	}
	h.supervisor = &supervisor{state: core.State{Durable: h.stored}, lanes: map[string]bool{}, plugin: h.plugin}
	h.backlog, h.lastSignature = nil, signature{}
	w.readDCS(h)
	w.scheduleTick(h)
}

// endSupervisor ends the supervisor and its plugins.
func (w *world) endSupervisor(h *host) {
	if h.supervisor == nil {
		return
	}
	if h.supervisor.job != nil {
		h.supervisor.job.abandon(w)
	}
	h.plugin = h.supervisor.plugin.Restarted()
	if h.has(faultNoSave) || h.has(faultFull) {
		h.plugin = pgmodel.Plugin{}
	}
	h.supervisor, h.backlog, h.frozen = nil, nil, 0
	h.pg.SyncProven = false // the proof ends with the plugin process that made it
}

// deliver lets a supervisor handle something, if the same process still runs. A frozen supervisor
// handles it when it runs again.
func (w *world) deliver(h *host, l *supervisor, do func()) {
	switch {
	case h.supervisor != l:
	case h.frozen > 0:
		h.backlog = append(h.backlog, do)
	default:
		do()
		w.scheduleTick(h)
	}
}

// unfreezeSupervisor lets a frozen supervisor run again. The supervisor continues where it was
// stopped.
func (w *world) unfreezeSupervisor(h *host) {
	if h.frozen--; h.frozen > 0 {
		return
	}
	todo, l := h.backlog, h.supervisor
	h.backlog = nil
	for _, do := range todo {
		if h.supervisor == l && l != nil {
			do()
		}
	}
	w.scheduleTick(h)
}

// scheduleTick schedules a tick that comes soon.
func (w *world) scheduleTick(h *host) {
	l := h.supervisor
	if l == nil || l.tickPending || h.frozen > 0 {
		return
	}
	l.tickPending = true
	w.after(w.randomSpan(20_000, 300_000), func() {
		if h.supervisor == l {
			l.tickPending = false
			if h.frozen == 0 {
				w.tick(h)
			}
		}
	})
}

// tick runs one tick of the supervisor: observe, decide, store, act.
func (w *world) tick(h *host) {
	l := h.supervisor
	w.ticks++
	o := l.o
	l.o.Finished, l.o.Committed = nil, nil
	l.canFence = l.canFence || !h.has(faultCannotFence)
	h.policy.Self.CannotFence = !l.canFence
	o.Now, o.Wall, o.WatchdogReady, o.Stopping = w.hostClock(h), int64(w.now), l.canFence, l.stopping
	o.Job, o.Poolers.Any = nil, w.hasPoolers
	if l.job != nil {
		o.Job = &core.Job{Kind: l.job.action.Kind, Epoch: l.job.action.Epoch}
	}
	o.Heard, o.Probe = slices.Clone(l.peers.heard), l.peers.probe
	o.Unstored, o.Unreached = l.unstored, w.checkHealthOfOthers(h)
	o.SelfTest = w.selfTest(h)
	s, plan, reason := l.engine.Decide(l.state, w.mutant.changeObservation(o), h.policy)
	if l.crashAfter != nil && *l.crashAfter < 0 {
		w.crashSupervisor(h)
		return
	}
	if l.unstored = h.has(faultNoSave); !l.unstored {
		h.stored = w.mutant.changeStored(s.Durable)
	} else {
		plan = core.WithoutUnstoredEffects(plan, o)
	}
	l.state = w.mutant.changeState(s, o)
	if reason.Rule != l.rule {
		l.rule = reason.Rule
		w.say("%s %s: %s", h.name, reason.Rule, reason.Sentence)
	}
	w.talkToPeers(h, o)
	for i, a := range plan {
		if l.crashAfter != nil && i >= *l.crashAfter {
			w.crashSupervisor(h)
			return
		}
		w.executeAction(h, a)
		if h.supervisor != l {
			return
		}
	}
	w.setTimer(h, core.NextWakeup(s, o, h.policy))
}

// crashSupervisor ends a supervisor in the middle of a tick. Another process is started a moment
// later.
func (w *world) crashSupervisor(h *host) {
	w.say("%s: the supervisor crashes in the middle of a tick", h.name)
	w.endSupervisor(h)
	w.afterOnHost(h, w.randomSpan(20*cluster.Millisecond, 1500*cluster.Millisecond), func() { w.startSupervisor(h) })
}

func (w *world) setTimer(h *host, i cluster.Instant) {
	l := h.supervisor
	l.timerVersion++
	n := l.timerVersion
	w.at(w.trueTime(h, i), func() {
		if h.supervisor == l && l.timerVersion == n {
			w.scheduleTick(h)
		}
	})
}

func (w *world) executeAction(h *host, a core.Action) {
	l := h.supervisor
	w.triggerFaults(h, momentOf(a))
	switch a.Kind {
	case core.ActCommit:
		w.sendCommit(h, w.mutant.changeCommit(*a.Commit, h.policy))
	case core.ActFence:
		w.fencePostgres(h)
	case core.ActCancel:
		if l.job != nil && !l.job.pluginGone {
			l.job.cancel(w)
		}
	case core.ActArm, core.ActDisarm:
		w.setDeadman(h, a)
	case core.ActRoute:
	case core.ActHoldBack:
		w.after(w.randomSpan(cluster.Millisecond, 4*cluster.Second), func() {
			w.deliver(h, l, func() { l.o.Poolers.Held = a.Operation })
		})
	case core.ActLetGo:
		l.o.Poolers.Held = ""
	case core.ActPromise:
		w.sendPromise(h, *a.Promise)
	case core.ActExit:
		w.say("%s: the supervisor has stopped", h.name)
		w.endSupervisor(h)
	case core.ActRefuse:
		w.judge.fail(w, "%s refuses to run: %s", h.name, a.Message)
	default:
		if l.job == nil {
			w.beginJob(h, a)
		}
	}
}

// takeLane reserves the lane of one kind of task. It returns false if such a task is already under
// way.
func (l *supervisor) takeLane(name string) bool {
	if l.lanes[name] {
		return false
	}
	l.lanes[name] = true
	return true
}
