// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// procedure is an operation that consists of stored steps. A step is a question for a person, or a
// request that the engine makes like an operator. One transaction begins a step and records this, so
// that a step is carried out at most once, whichever supervisors restart.
type procedure struct{ cluster.Procedure }

const (
	// stepSeparator is between the ID of a procedure and the number of a step in the step's ID.
	stepSeparator = "."
	mostSteps     = 100
)

// procedureOf returns the planner for a kind of operation that consists of steps. Only the first
// step can be checked at once, because it changes the cluster for the others.
func procedureOf(stepsOf func(core.Situation, Request) ([]cluster.Step, *cluster.Refusal)) planner {
	return func(x core.Situation, r Request) (Change, *cluster.Refusal) {
		if other, found := findPending(x.View, anyRun); found {
			return refuse("%s is under way: wait for the end, or run pgvigil cancel", other)
		}
		steps, refusal := stepsOf(x, r)
		if refusal != nil {
			return Change{}, refusal
		}
		if len(steps) > mostSteps {
			return refuse("an operation cannot have more than %d steps", mostSteps)
		}
		for i, s := range steps {
			if s.Question == "" && !slices.Contains(stepKinds(), s.Kind) {
				return refuse("%q cannot be a step", s.Kind)
			}
			if s.Question != "" && slices.ContainsFunc(steps[:i], func(o cluster.Step) bool { return o.Question == s.Question }) {
				return refuse("an answer must belong to one step, but two steps ask %q", s.Question)
			}
		}
		p := procedure{cluster.Procedure{Operation: r.Operation(), Steps: steps, InPause: x.Paused()}}
		if len(steps) > 0 && p.Question() == "" {
			if _, refusal := p.planStep(x); refusal != nil {
				return Change{}, refusal
			}
		}
		return Change{Operation: p.Operation, Transaction: p.store(x.View, ""), Steps: steps}, nil
	}
}

func stepKinds() []cluster.OperationKind {
	return []cluster.OperationKind{cluster.Switchover, cluster.Restart, cluster.Reinit, Pause, Resume, Forget}
}

// stepID is the ID of the operation of the current step.
func (p procedure) stepID() string { return p.ID + stepSeparator + strconv.Itoa(int(p.Done)+1) }

// isStep reports whether an operation is a step of the last procedure.
func isStep(v *cluster.View, id string) bool {
	return v.Procedure.Value.ID != "" && strings.HasPrefix(id, v.Procedure.Value.ID+stepSeparator)
}

// rewrite also ends the current step with the procedure, unless it is too late for that.
func (p procedure) rewrite(v *cluster.View, op cluster.Operation) cluster.Transaction {
	p.Operation = op
	t := cluster.Replace(cluster.KeyProcedure, v.Procedure.Rev, p.Procedure)
	step, found := findPending(v, func(r Run) bool { return r.ID == p.stepID() && !r.Begun })
	if found && op.State == cluster.Failed {
		return t.And(ended(v, step, step.Operation, cluster.Failed, op.Result))
	}
	return t
}

// position says which step the procedure has reached, and what this step waits for.
func (p procedure) position(waitsFor string) string {
	if int(p.Done) >= len(p.Steps) {
		return ""
	}
	text := fmt.Sprintf("step %d of %d", p.Done+1, len(p.Steps))
	if question := p.Question(); question != "" {
		return fmt.Sprintf("%s waits for pgvigil operations confirm %s: %s", text, p.ID, question)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s, %s: %s", text, p.Steps[p.Done].Kind, waitsFor), ": ")
}

// store writes a procedure that goes on. Until the end, its result shows people its position.
func (p procedure) store(v *cluster.View, waitsFor string) cluster.Transaction {
	p.Result = p.position(waitsFor)
	return p.rewrite(v, p.Operation)
}

// wait stores why the current step cannot begin. Only the leader does, so that members which see
// different reasons do not take turns.
func (p procedure) wait(t tick, why string) cluster.Transaction {
	if !t.Leads() || p.Result == p.position(why) {
		return cluster.Transaction{}
	}
	return p.store(t.View, why)
}

// next returns the transaction that records the end of the current step.
func (p procedure) next(v *cluster.View) cluster.Transaction {
	p.Done, p.StepBegun = p.Done+1, false
	return p.store(v, "")
}

// planConfirm answers the question of a procedure. Request.From repeats the question, so that an
// answer that is sent twice does not answer the next one.
func planConfirm(x core.Situation, r Request) (Change, *cluster.Refusal) {
	p := procedure{x.View.Procedure.Value}
	if p.ID != r.To || p.Question() == "" || p.Question() != r.From {
		return refuse("no operation with the ID %s asks this question", r.To)
	}
	return done(r, p.next(x.View))
}

func (procedure) want(core.Situation, *core.Intent) {}

// waitsForPerson reports whether the procedure asks a question, or somebody has paused the cluster.
func (p procedure) waitsForPerson(x core.Situation) bool {
	return p.Question() != "" || x.Paused() && !p.InPause && !p.StepBegun && int(p.Done) < len(p.Steps)
}

// progress has no time limit for a person, nor for a step that is under way and has its own.
func (p procedure) progress(x core.Situation) (step string, working bool) {
	return p.stepID(), p.waitsForPerson(x) || find(x.View, p.stepID()).State == cluster.Pending
}

// othersAdvanceAfter is how long other members leave the next step to the leader. There may be no
// leader, or one of an earlier release, which does not know procedures.
const othersAdvanceAfter = 2 * cluster.Second

func (p procedure) advance(t tick) cluster.Transaction {
	switch {
	case p.InPause && !t.Paused():
		p.InPause = false // the next pause is somebody else's
		return p.store(t.View, "")
	case p.waitsForPerson(t.Situation):
		return p.wait(t, "the cluster is paused")
	case !t.Leads() && t.Now.Sub(t.since) < othersAdvanceAfter:
		return cluster.Transaction{}
	case int(p.Done) >= len(p.Steps):
		return ended(t.View, p, p.Operation, cluster.Done, "all steps are done")
	case !p.StepBegun:
		return p.beginStep(t)
	}
	switch step := find(t.View, p.stepID()); step.State {
	case cluster.Pending:
		return cluster.Transaction{}
	case cluster.Done:
		return p.next(t.View)
	default:
		return ended(t.View, p, p.Operation, cluster.Failed, p.position(cmp.Or(step.Result, "another operation has replaced it")))
	}
}

func (p procedure) planStep(x core.Situation) (Change, *cluster.Refusal) {
	s := p.Steps[p.Done]
	return Plan(x, Request{Kind: s.Kind, From: s.From, To: s.To, Restart: s.Restart, ID: p.stepID(), At: x.Wall, By: p.By})
}

// beginStep requests the current step. It repeats a refused request until the procedure is overdue,
// because the cluster may need a moment after the last step.
func (p procedure) beginStep(t tick) cluster.Transaction {
	c, refusal := p.planStep(t.Situation)
	switch {
	case refusal != nil && t.IsOverdue(t.since, t.Leads()):
		return ended(t.View, p, p.Operation, cluster.Failed, p.position(refusal.Reason))
	case refusal != nil:
		return p.wait(t, refusal.Reason)
	case c.Operation.State == cluster.Done:
		p.InPause = c.Operation.Kind == Pause || p.InPause && c.Operation.Kind != Resume
		return c.And(p.next(t.View))
	}
	p.StepBegun = true
	return c.And(p.store(t.View, ""))
}

func (p procedure) whenCancelled(v *cluster.View) string {
	text := fmt.Sprintf(" after %d of %d steps", p.Done, len(p.Steps))
	if step := find(v, p.stepID()); step.Begun {
		text += "; it is too late to cancel the " + step.String()
	}
	return text
}
