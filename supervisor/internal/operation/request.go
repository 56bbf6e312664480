// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Request is a request of an operator.
type Request struct {
	Kind cluster.OperationKind
	// From is the leader that a switchover replaces, as far as the operator knows, or the source of a
	// reinit. To is the candidate of a handover, or what another request is about. Both may be empty.
	From, To string
	// Force allows a failover that may lose acknowledged commits, or a switchover while poolers
	// cannot hold clients back.
	Force bool
	// DryRun plans the request and changes nothing.
	DryRun bool
	// Restart says whose PostgreSQL is to restart.
	Restart cluster.RestartRequest
	// Steps are the steps of a procedure.
	Steps []cluster.Step
	// ScheduledAt is when the switchover or restart is to begin; zero means now. Window is how much
	// later it may begin.
	ScheduledAt time.Time
	Window      time.Duration
	// ID and At identify the request and its wall clock. By is the name of the caller.
	ID string
	At int64
	By string
}

// Between returns the request for a beginning between two wall clocks in Unix nanoseconds.
func (r Request) Between(due, until int64) Request {
	r.ScheduledAt, r.Window = time.Unix(0, due), time.Duration(until-due)
	return r
}

// Operation returns the request as a pending operation.
func (r Request) Operation() cluster.Operation {
	return cluster.Operation{
		ID: r.ID, Kind: r.Kind, From: r.From, To: r.To, Force: r.Force, By: r.By, At: r.At, State: cluster.Pending,
	}
}

// Change is the plan for a request. A dry run shows it; otherwise its transaction is sent.
type Change struct {
	// Operation is the operation as it is after the transaction.
	Operation cluster.Operation
	// Transaction is empty if the cluster is as the request wants it.
	cluster.Transaction
	// Restart is the restart that begins, if one does. Steps are those of a procedure.
	Restart cluster.RollingRestart
	Steps   []cluster.Step
}

// done returns the change for a request that one transaction carries out.
func done(r Request, t cluster.Transaction) (Change, *cluster.Refusal) {
	op := r.Operation()
	op.State = cluster.Done
	return Change{Operation: op, Transaction: t}, nil
}

func refuse(format string, args ...any) (Change, *cluster.Refusal) {
	return Change{}, &cluster.Refusal{Reason: fmt.Sprintf(format, args...)}
}

// Plan checks a request against what this member knows. It returns the change, or the reason why
// the request would fail.
func Plan(x core.Situation, r Request) (Change, *cluster.Refusal) {
	plan := plannerOf(r.Kind)
	// These depend on the records alone, so the transaction shows whether the view was too old.
	mayTry := r.Kind == Pause || r.Kind == Resume || r.Kind == Cancel || r.Kind == GiveBack
	switch {
	case plan == nil:
		return refuse("unknown operation %q", r.Kind)
	case !mayTry && !x.ReachesDCS():
		return refuse("the DCS cannot be reached")
	case !r.ScheduledAt.IsZero():
		return planSchedule(x, r)
	}
	if _, refusal := Conflict(x.View, r); refusal != nil {
		return Change{}, refusal
	}
	c, refusal := plan(x, r)
	if refusal == nil && c.Operation.State == cluster.Pending {
		c.Transaction = c.And(keepHistory(x.View))
	}
	return c, refusal
}

// Conflict returns the operation for whose end a request has to wait, and the refusal. The refusal
// is nil if nothing is in the way.
func Conflict(v *cluster.View, r Request) (cluster.Operation, *cluster.Refusal) {
	run, found := findPending(v, func(run Run) bool { return r.ScheduledAt.IsZero() && waitsFor(v, r, run) })
	if !found {
		return cluster.Operation{}, nil
	}
	command := "pgvigil cancel"
	if run.Kind == cluster.Reinit {
		command += " " + run.To
	}
	return run.Operation, &cluster.Refusal{Reason: fmt.Sprintf("%s is under way: wait for the end, or run %s", run, command)}
}

// waitsFor reports whether a request must wait for an operation that is under way. A handover never
// waits for a restart, a copy or a procedure, because the primary may be in trouble.
func waitsFor(v *cluster.View, r Request, run Run) bool {
	if _, is := run.stored.(procedure); is {
		return !isStep(v, r.ID) && (r.Kind == cluster.Restart || r.Kind == cluster.Reinit)
	}
	switch r.Kind {
	case cluster.Restart:
		return run.Kind == cluster.Restart
	case cluster.Reinit:
		return run.Kind.IsHandover() || run.Kind == cluster.Reinit && run.To == r.To
	}
	return r.Kind.IsHandover() && replacementRank(r.Operation()) <= replacementRank(run.Operation)
}

// replacementRank ranks handovers. A stronger one replaces a weaker one that is pending.
func replacementRank(o cluster.Operation) int {
	switch {
	case o.Kind == cluster.Failover && o.Force:
		return 3
	case o.Kind == cluster.Failover:
		return 2
	case o.Kind == cluster.Switchover:
		return 1
	}
	return 0
}

// planPause pauses the cluster or ends the pause, and with it a dismantling.
func planPause(x core.Situation, r Request) (Change, *cluster.Refusal) {
	old, paused := x.View.Config, r.Kind == Pause
	// If the DCS has lost this record, the members follow what they remember until it is written again.
	if old.Exists() && old.Value.Paused == paused {
		return done(r, cluster.Transaction{})
	}
	c := cluster.Config{Paused: paused, Dismantling: old.Value.Dismantling && paused}
	return done(r, cluster.Replace(cluster.KeyConfig, old.Rev, c))
}
