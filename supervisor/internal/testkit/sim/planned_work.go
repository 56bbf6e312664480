// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"
	"slices"
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// plannedWork contains the requests that restart PostgreSQL, or that begin later.
var plannedWork = []faultKind{faultRestartPG, faultRestartInPlace, faultSchedule}

// disturbances contains faults that may happen during planned work.
var disturbances = []faultKind{
	faultSlowStop, faultSlowStop, faultKillPG, faultPower, faultCut, faultCutDCS, faultFreeze, faultCrash,
	faultRestart, faultLose, faultStale, faultFlaky, faultStop, faultCancel, faultSwitchover, faultFailover,
}

// addPlannedWork adds faults to every ninth seed: operators restart PostgreSQL and schedule
// operations, and often something goes wrong meanwhile. If strict is true, no acknowledged write
// may be lost.
func addPlannedWork(seed int64, faults []fault, strict bool) []fault {
	if seed%9 != 4 {
		return faults
	}
	r := rand.New(rand.NewSource(seed ^ 0x91_a4))
	others := disturbances
	if strict {
		others = losslessFaults
	}
	when := []string{"stop", "stop", "release", "start", "take", "promote", "renew"}
	for range 2 + r.Intn(4) {
		at := randomFaultTime(r)
		faults = append(faults, fault{at: at, kind: plannedWork[r.Intn(len(plannedWork))], target: memberNames[r.Intn(3)]})
		for range r.Intn(3) {
			faults = append(faults, fault{
				at:       at + cluster.Span(r.Intn(500))*cluster.Millisecond,
				kind:     others[r.Intn(len(others))],
				target:   "@" + when[r.Intn(len(when))],
				duration: cluster.Span(100+r.Intn(3000)) * cluster.Millisecond,
			})
		}
	}
	return faults
}

// drawRestart draws which PostgreSQL servers an operator wants to restart, and how.
func (w *world) drawRestart() cluster.RestartRequest {
	want := cluster.RestartRequest{InPlace: w.chance(0.3), Force: w.chance(0.3)}
	if w.chance(0.3) {
		want.Members = []string{w.hosts[w.rng.Intn(len(w.hosts))].name}
	}
	return want
}

// requestRestart asks a member to restart PostgreSQL.
func (w *world) requestRestart(h *host, want cluster.RestartRequest) {
	l, o := h.supervisor, w.observationNow(h)
	op := cluster.Operation{ID: strconv.Itoa(w.judge.newSerial())}
	r, refusal := core.PlanRestart(l.state, o, h.policy, op, want)
	if refusal != nil {
		w.say("operator: restart refused: %s", refusal.Reason)
		return
	}
	w.say("operator: %s", r)
	compares, writes := core.RestartChange(o.View, r)
	w.applyTransaction("operator", compares, writes)
}

// scheduleOperation asks a member for a switchover or a restart that begins later.
func (w *world) scheduleOperation(h *host) {
	x := cluster.ScheduledOperation{Operation: cluster.Operation{ID: strconv.Itoa(w.judge.newSerial()), Kind: cluster.Switchover}}
	if w.chance(0.6) {
		x.Kind, x.Restart = cluster.Restart, w.drawRestart()
	}
	x.Due = int64(w.now.Add(w.randomSpan(0, 2*cluster.Second)))
	x.Until = x.Due + int64(w.randomSpan(cluster.Second, 4*cluster.Second))
	o := w.observationNow(h)
	s, refusal := core.AddToSchedule(h.supervisor.state, o, h.policy, x)
	if refusal != nil {
		w.say("operator: schedule refused: %s", refusal.Reason)
		return
	}
	w.say("operator: %s in %s", x, cluster.Instant(x.Due).Sub(w.now))
	compares, writes := core.ScheduleChange(o.View, s)
	w.applyTransaction("operator", compares, writes)
}

// observationNow returns what the supervisor of a host observes now.
func (w *world) observationNow(h *host) core.Observation {
	o := h.supervisor.o
	o.Now, o.Wall = w.hostClock(h), int64(w.now)
	return o
}

// checkSchedule checks a scheduled operation that begins. Its request and its removal from the
// schedule are one transaction.
func (j *judge) checkSchedule(w *world, was, is *cluster.View) {
	var op cluster.Operation
	switch {
	case is.Schedule.Rev == was.Schedule.Rev:
		return
	case is.Operation.Rev != was.Operation.Rev:
		op = is.Operation.Value
	case is.Restart.Rev != was.Restart.Rev:
		op = is.Restart.Value.Operation
	default:
		return // an operation was scheduled, missed or cancelled
	}
	waiting := was.Schedule.Value.Waiting()
	i := slices.IndexFunc(waiting, func(x cluster.ScheduledOperation) bool { return x.ID == op.ID })
	switch {
	case i < 0:
		j.fail(w, "scheduled operation %s begins, but does not wait for its time any more", op.ID)
	case int64(w.now) < waiting[i].Due:
		j.fail(w, "scheduled operation %s begins before its time", op.ID)
	}
}

// isUndisturbed reports whether a schedule contains only planned work. The fault that makes a stop
// of PostgreSQL take long does not count.
func isUndisturbed(faults []fault) bool {
	return !slices.ContainsFunc(faults, func(f fault) bool {
		return f.kind != faultSlowStop && !slices.Contains(plannedWork, f.kind)
	})
}

// checkRestartInPlace checks a member that takes over. If nothing is wrong with a leader that
// restarts PostgreSQL in place, no other member may replace this leader.
func (j *judge) checkRestartInPlace(w *world, by string, was *cluster.View) {
	op := was.Operation.Value
	restarts := op.State == cluster.Pending && op.Kind == cluster.Switchover && op.From == op.To
	if j.undisturbed && restarts && op.To != "" && by != op.To {
		j.fail(w, "%s takes over while %s restarts PostgreSQL in place", by, op.To)
	}
}
