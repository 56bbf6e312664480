// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Every operation ends: it is done, a stronger one replaces it, an operator cancels it, or it is
// given up with a reason when it makes no progress for OperationTimeout. No safety rule relies on
// the operation record, except for a forced failover.

// bystanderGrace is an additional delay. Normally one responsible member gives up an operation. If
// that member does not, another member does so after this delay.
const bystanderGrace = 5 * cluster.Second

// replacementRank ranks operations. A stronger operation replaces a weaker one that is pending.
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

// InTheWay returns the pending operation for whose end a requested operation has to wait, and the
// refusal. It returns nil if the operation can be requested.
func InTheWay(v *cluster.View, op cluster.Operation) (cluster.Operation, *cluster.Refusal) {
	same := v.PendingReinit(op.To)
	if op.Kind == cluster.Reinit && same.State == cluster.Pending {
		return same, newRefusal("%s is under way: wait for the end, or run pgvigil cancel %s", same, same.To)
	}
	handover := v.Operation.Value
	waits := handover.State == cluster.Pending && handover.Kind != cluster.Reinit
	if waits && replacementRank(op) <= replacementRank(handover) {
		return handover, newRefusal("%s is under way: wait for the end, or run pgvigil cancel", handover)
	}
	return cluster.Operation{}, nil
}

// CancelOperation returns a pending operation in the form it has after somebody cancelled it, or
// the reason why it cannot be cancelled. The argument which is the ID of an operation, or the name
// of a member whose reinit is to be cancelled, or empty.
func CancelOperation(v *cluster.View, which, by string) (cluster.Operation, *cluster.Refusal) {
	op, refusal := operationToCancel(v, which)
	switch {
	case refusal != nil:
		return op, refusal
	case op.Begun:
		return op, newRefusal(
			"%s cannot be cancelled any more: PostgreSQL of %s is stopping",
			op,
			v.Leader.Value.Holder,
		)
	}
	op.State, op.Result = cluster.Failed, "cancelled"
	if by != "" {
		op.Result += " by " + by
	}
	switch {
	case op.Kind == cluster.Reinit && isCopying(v, op.To):
		op.Result += "; the copy that has begun continues, but is not repeated if it fails"
	case op.Kind == cluster.Restart && op.ID == v.Restart.Value.ID:
		op.Result = (&facts{view: *v, leader: v.Leader.Value}).afterPartOfRestart(op.Result)
	}
	return op, nil
}

// operationToCancel returns the operation that somebody wants to cancel: the one with the given ID,
// or the reinit of the named member. Without a name, it is the pending handover, or else the
// pending restart, or else the only pending reinit, or else the only scheduled operation.
func operationToCancel(v *cluster.View, member string) (cluster.Operation, *cluster.Refusal) {
	reinits := v.PendingReinits()
	if op := operationWithID(v, member); op.ID != "" {
		return op, nil
	}
	switch {
	case member != "" && v.PendingReinit(member).State != cluster.Pending:
		return cluster.Operation{}, newRefusal(
			"no pending operation has the ID %[1]s, and no reinit of %[1]s is pending", member,
		)
	case member != "":
		return v.PendingReinit(member), nil
	case v.Operation.Value.State == cluster.Pending:
		return v.Operation.Value, nil
	case v.Restart.Value.State == cluster.Pending:
		return v.Restart.Value.Operation, nil
	case len(reinits) == 0:
		return scheduledToCancel(v)
	case len(reinits) > 1:
		return cluster.Operation{}, newRefusal("%d reinits are pending: name the member, as in pgvigil cancel %s", len(reinits), reinits[0].To)
	}
	return reinits[0], nil
}

// operationWithID returns the pending or scheduled operation with an ID. It is zero if there is
// none.
func operationWithID(v *cluster.View, id string) cluster.Operation {
	pending := append(v.PendingReinits(), v.Operation.Value, v.Restart.Value.Operation)
	for _, op := range pending {
		if op.ID == id && op.State == cluster.Pending {
			return op
		}
	}
	return v.Schedule.Value.Find(id).Operation
}

// markBegun records that the handover can no longer be cancelled. If an operator cancels at the
// same moment, only one of the two commits succeeds.
func (f *facts) markBegun() Action {
	op := f.op
	op.Begun = true
	return f.rewriteOperation(op)
}

// closeOperation ends a pending operation that no rule ends: a reinit or a restart that is done or
// cannot be done, and any operation without progress. It also begins scheduled operations. The
// argument why is the sentence of the rule that decided.
func (f *facts) closeOperation(plan Plan, why string) Plan {
	told := func(a Action) bool { return a.Kind == ActCommit && slices.ContainsFunc(a.Commit.Writes, isOperation) }
	if slices.ContainsFunc(plan, told) || !dcsReachable.holds(f) || !ownWritesSeen.holds(f) {
		return nil
	}
	if result := f.whyGivenUp(why); result != "" {
		return Plan{f.endOperation(f.op, cluster.Failed, result)}
	}
	return slices.Concat(f.closeReinit(why), f.closeRestart(), f.beginScheduled())
}

// whyGivenUp returns why this member gives up the pending handover. It is empty while the handover
// goes on. The argument why is the sentence of the rule that decided.
func (f *facts) whyGivenUp(why string) string {
	stopping := f.o.Job != nil && f.o.Job.Kind == ActStop
	executor := f.op.To == f.p.Self.Name || f.holdsLeadership()
	switch {
	case f.op.ID == "" || stopping:
		return ""
	case f.ownRestartFailed():
		return "PostgreSQL of " + f.p.Self.Name + " does not start: " + f.s.retryOf(ActStart).Message
	case f.isOverdue(f.s.Operation, executor):
		return f.givenUpResult(why)
	}
	return ""
}

func isOperation(w cluster.Write) bool { return w.Key == cluster.KeyOperation }

// isOverdue reports whether the operation made no progress for so long that this member gives it
// up.
func (f *facts) isOverdue(seen OperationSeen, executor bool) bool {
	patience := f.p.OperationTimeout()
	if !executor {
		patience += bystanderGrace
	}
	return f.hasLasted(seen.At, patience)
}

// givenUpResult returns the result text of a handover that did not happen.
func (f *facts) givenUpResult(why string) string {
	text := fmt.Sprintf("given up after %d s without success", f.p.OperationTimeout()/cluster.Second)
	switch {
	case f.op.To != "" && !f.memberAlive(f.op.To):
		return fmt.Sprintf("%s: the supervisor of %s is silent", text, f.op.To)
	case f.op.Kind == cluster.Failover && !f.op.Force && f.lacksBallots():
		return text + ": too few members are left to prove that no acknowledged commit is lost; " +
			"--accept-data-loss needs no such proof"
	}
	return fmt.Sprintf("%s. %s says: %s", text, f.p.Self.Name, why)
}

// lacksBallots reports whether too few members have voted to elect a leader without losing commits.
func (f *facts) lacksBallots() bool {
	return hasQuorumDurability(f.o.View) && !f.hasElectionQuorum()
}

// endOperation ends a pending operation.
func (f *facts) endOperation(op cluster.Operation, state cluster.OperationState, result string) Action {
	op.State, op.Result = state, result
	return f.rewriteOperation(op)
}

// rewriteOperation changes a pending operation. The change fails if another member changed the
// operation in the meantime.
func (f *facts) rewriteOperation(op cluster.Operation) Action {
	return f.changeOperation(OperationChange(&f.view, op))
}

func (f *facts) changeOperation(compares []cluster.Compare, writes []cluster.Write) Action {
	return Action{Kind: ActCommit, Epoch: f.currentEpoch(), Commit: &Commit{
		Purpose: CommitOperation, Compares: compares, Writes: writes,
	}}
}
