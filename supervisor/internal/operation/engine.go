// SPDX-License-Identifier: Apache-2.0

// Package operation is the engine for everything that operators ask of a cluster. It checks and
// plans requests, finds conflicts, begins scheduled operations, notices progress, cancels, and
// keeps the history (ADR 0060).
//
// No member coordinates an operation. It is stored in the DCS, and every member runs the engine in
// every tick: the engine tells the core what the operations want from this member (core.Intent),
// and records what has become of them. So an operation outlives restarts and changes of the leader.
// Like the core, the engine is pure. It never writes the leader, the epoch or the cohort.
package operation

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Kinds of requests besides those of package cluster.
const (
	Pause  cluster.OperationKind = "pause"
	Resume cluster.OperationKind = "resume"
	// Cancel ends the operation that Request.To names: see toCancel.
	Cancel cluster.OperationKind = "cancel"
	// Confirm answers the question of the procedure with the ID Request.To. To refuse, cancel it.
	Confirm cluster.OperationKind = "confirm"
	// Forget removes the member Request.To, which will not come back.
	Forget    cluster.OperationKind = "forget"
	Dismantle cluster.OperationKind = "dismantle"
	// GiveBack lets the member Request.To of Patroni lead again.
	GiveBack cluster.OperationKind = "give-back"
	// Procedure carries out Request.Steps.
	Procedure cluster.OperationKind = "procedure"
)

// planner checks a request and returns the change that carries it out or begins it.
type planner func(core.Situation, Request) (Change, *cluster.Refusal)

// plannerOf returns the planner for a kind of request, or nil. A new operation that consists of
// existing ones is one more case that returns procedureOf(its steps).
func plannerOf(kind cluster.OperationKind) planner {
	switch kind {
	case cluster.Switchover, cluster.Failover:
		return planHandover
	case cluster.Restart:
		return planRestart
	case cluster.Reinit:
		return planReinit
	case Pause, Resume:
		return planPause
	case Cancel:
		return planCancel
	case Confirm:
		return planConfirm
	case Forget:
		return planForget
	case Dismantle:
		return planDismantle
	case GiveBack:
		return planGiveBack
	case Procedure:
		return procedureOf(func(_ core.Situation, r Request) ([]cluster.Step, *cluster.Refusal) { return r.Steps, nil })
	}
	return nil
}

// Run is an operation in the DCS, whichever record contains it.
type Run struct {
	cluster.Operation
	// Members are the members of a restart.
	Members []string
	stored
}

// stored is a record, or the part of a record, that contains one operation.
type stored interface {
	// String returns the operation in words.
	String() string
	// rewrite returns the transaction that replaces the operation's state and result.
	rewrite(*cluster.View, cluster.Operation) cluster.Transaction
}

// driven is a stored operation that the engine carries on in every tick.
type driven interface {
	// want adds what the operation wants from this member.
	want(core.Situation, *core.Intent)
	// progress names the step that the operation has reached. While it is working, or has just
	// reached the step, it is not overdue.
	progress(core.Situation) (step string, working bool)
	// advance returns the transaction that records the next step or the end, if one is due.
	advance(tick) cluster.Transaction
}

// String returns the operation in words.
func (r Run) String() string { return r.stored.String() }

// runs returns the operations in all records but the history. The order matters to toCancel.
func runs(v *cluster.View) []Run {
	var all []Run
	if p := v.Procedure.Value; p.ID != "" {
		all = append(all, Run{Operation: p.Operation, stored: procedure{p}})
	}
	switch op := v.Operation.Value; {
	case op.Kind == cluster.Reinit: // a supervisor of an earlier release writes it there
		all = append(all, Run{Operation: op, stored: reinit{op}})
	case op.ID != "":
		all = append(all, Run{Operation: op, stored: handover{op}})
	}
	if r := v.Restart.Value; r.ID != "" {
		all = append(all, Run{Operation: r.Operation, Members: r.Members(), stored: restart{r}})
	}
	for _, op := range v.Reinits.Value.Operations {
		all = append(all, Run{Operation: op, stored: reinit{op}})
	}
	for _, x := range v.Schedule.Value.Waiting() {
		all = append(all, Run{Operation: x.Operation, stored: scheduled{x}})
	}
	return all
}

// openRuns returns the operations that are under way or wait for their time.
func openRuns(v *cluster.View) []Run { return slices.DeleteFunc(runs(v), Run.hasEnded) }

func (r Run) hasEnded() bool { return r.State != cluster.Pending && r.State != cluster.Scheduled }

// Pending returns the operations that are under way.
func Pending(v *cluster.View) []Run {
	return slices.DeleteFunc(runs(v), func(r Run) bool { return r.State != cluster.Pending })
}

// findPending returns the first operation under way that matches, and whether there is one.
func findPending(v *cluster.View, matches func(Run) bool) (Run, bool) {
	for _, r := range Pending(v) {
		if matches(r) {
			return r, true
		}
	}
	return Run{}, false
}

func anyRun(Run) bool { return true }

// Engine is what a member remembers about operations between ticks. It is not stored: after a
// restart, the time limits begin again.
type Engine struct{ steps []stepSeen }

// stepSeen says when this member last saw an operation make progress.
type stepSeen struct {
	id, step string
	at       cluster.Instant
}

// tick is the situation in which an operation advances.
type tick struct {
	core.Situation
	// since is when the operation last made progress, and why is what the core says now.
	since cluster.Instant
	why   string
}

// Decide is core.Decide with the intent of the operations. The plan also records their progress.
func (e *Engine) Decide(s core.State, o core.Observation, p core.Policy) (core.State, core.Plan, core.Reason) {
	x := core.Observe(s, o, p)
	open := openRuns(x.View)
	intent := dismantlingIntent(x.View)
	for _, r := range open {
		if d, ok := r.stored.(driven); ok {
			d.want(x, &intent)
		}
	}
	s, plan, reason := x.Decide(intent)
	next := e.advance(tick{Situation: x, why: reason.Sentence}, open)
	if handedOver := keepHistoryOfHandover(x.View, plan); !handedOver && len(next.Writes) > 0 && x.MayWrite() {
		commit := core.Commit{Purpose: core.CommitOperation, Compares: next.Compares, Writes: next.Writes}
		plan = append(plan, core.Action{Kind: core.ActCommit, Epoch: x.View.Epoch.Value.Epoch, Commit: &commit})
	}
	return s, plan, reason
}

// advance notes the progress of the operations, and returns the first transaction that is due.
func (e *Engine) advance(t tick, open []Run) (next cluster.Transaction) {
	before := e.steps
	e.steps = nil
	for _, r := range open {
		d, ok := r.stored.(driven)
		if !ok {
			continue
		}
		step, working := d.progress(t.Situation)
		t.since = t.Now
		for _, seen := range before {
			if seen.id == r.ID && seen.step == step && !working {
				t.since = seen.at
			}
		}
		if r.State == cluster.Pending {
			e.steps = append(e.steps, stepSeen{r.ID, step, t.since})
		}
		if len(next.Writes) == 0 {
			next = d.advance(t)
		}
	}
	return next
}

// IsIdle reports whether the last tick had no operation to carry on.
func (e *Engine) IsIdle() bool { return len(e.steps) == 0 }

// ended returns the transaction that records the end of an operation, or nothing for Pending.
func ended(v *cluster.View, r stored, op cluster.Operation, state cluster.OperationState, result string) cluster.Transaction {
	if state == cluster.Pending {
		return cluster.Transaction{}
	}
	op.State, op.Result = state, result
	return r.rewrite(v, op)
}
