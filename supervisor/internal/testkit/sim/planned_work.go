// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// plannedWork contains the requests that restart PostgreSQL, or that begin later.
var plannedWork = []faultKind{faultRestartPG, faultRestartInPlace, faultSchedule, faultProcedure}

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
		want.Members = []string{w.drawMember()}
	}
	return want
}

// drawScheduled draws a switchover or a restart that begins later.
func (w *world) drawScheduled() operation.Request {
	r := operation.Request{Kind: cluster.Switchover}
	if w.chance(0.6) {
		r.Kind, r.Restart = cluster.Restart, w.drawRestart()
	}
	due := w.now.Add(w.randomSpan(0, 2*cluster.Second))
	return r.Between(int64(due), int64(due.Add(w.randomSpan(cluster.Second, 4*cluster.Second))))
}

// drawProcedure answers the question of a procedure, or else draws the steps of a new one.
func (w *world) drawProcedure(v *cluster.View) operation.Request {
	if p := v.Procedure.Value; p.Question() != "" {
		return operation.Request{Kind: operation.Confirm, To: p.ID, From: p.Question()}
	}
	r := operation.Request{Kind: operation.Procedure}
	for range 1 + w.rng.Intn(3) {
		steps := []cluster.Step{
			{Kind: cluster.Switchover}, {Kind: cluster.Restart, Restart: w.drawRestart()}, {Question: "go on?"},
		}
		r.Steps = append(r.Steps, steps[w.rng.Intn(len(steps))])
	}
	return r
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

// checkProcedure checks that the steps of a procedure begin in their order, each once, and none
// after the end or without an answer.
func (j *judge) checkProcedure(w *world, by string, was, is *cluster.View) {
	old, now := was.Procedure.Value, is.Procedure.Value
	if now.ID != old.ID || now.State == old.State && now.Done == old.Done && now.StepBegun == old.StepBegun {
		return
	}
	began := now.Done == old.Done && now.StepBegun && !old.StepBegun
	switch {
	case old.State != cluster.Pending:
		j.fail(w, "%s changes procedure %s after its end", by, old.ID)
	case old.Question() != "" && by != "operator":
		j.fail(w, "%s does not wait for the answer of procedure %s", by, old.ID)
	case now.State == cluster.Pending && !began && now.Done != old.Done+1:
		j.fail(w, "%s repeats or skips a step of procedure %s", by, old.ID)
	}
}
