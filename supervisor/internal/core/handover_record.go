// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Every handover ends: it is done, a stronger one replaces it, an operator cancels it, or it is given
// up with a reason when it makes no progress for OperationTimeout. No safety rule relies on its
// record, except for a forced failover.

// bystanderGrace is an additional delay. Normally one responsible member gives up an operation. If
// that member does not, another member does so after this delay.
const bystanderGrace = 5 * cluster.Second

// markBegun records that the handover can no longer be cancelled. If an operator cancels at the
// same moment, only one of the two commits succeeds.
func (f *facts) markBegun() Action {
	op := f.op
	op.Begun = true
	return f.rewriteOperation(op)
}

// giveUpHandover ends a pending handover that no rule ends. The argument why is the sentence of the
// rule that decided.
func (f *facts) giveUpHandover(plan Plan, why string) Plan {
	told := func(a Action) bool { return a.Kind == ActCommit && slices.ContainsFunc(a.Commit.Writes, isOperation) }
	if slices.ContainsFunc(plan, told) || !dcsReachable.holds(f) || !ownWritesSeen.holds(f) {
		return nil
	}
	if result := f.whyGivenUp(why); result != "" {
		return Plan{f.endOperation(f.op, cluster.Failed, result)}
	}
	return nil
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
	case f.isOverdue(f.s.Operation.At, executor):
		return f.givenUpResult(why)
	}
	return ""
}

func isOperation(w cluster.Write) bool { return w.Key == cluster.KeyOperation }

// isOverdue reports whether the operation made no progress for so long that this member gives it
// up.
func (f *facts) isOverdue(since cluster.Instant, executor bool) bool {
	patience := f.p.OperationTimeout()
	if !executor {
		patience += bystanderGrace
	}
	return f.hasLasted(since, patience)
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
	t := cluster.Replace(cluster.KeyOperation, f.view.Operation.Rev, op)
	return Action{Kind: ActCommit, Epoch: f.currentEpoch(), Commit: &Commit{
		Purpose: CommitOperation, Compares: t.Compares, Writes: t.Writes,
	}}
}

// leaderRestartsInPlace reports whether the leader is stopping or has stopped PostgreSQL only to
// start it again and to lead again.
func (f *facts) leaderRestartsInPlace() bool {
	return f.op.IsInPlace() && f.op.Begun && f.op.To == f.leader.Holder
}

// ownRestartFailed reports whether this member gave up its leadership for a restart in place, and
// PostgreSQL did not start. Another member can take over at once then.
func (f *facts) ownRestartFailed() bool {
	restarts := f.op.IsInPlace() && f.op.To == f.p.Self.Name
	return restarts && f.postgresDown() && !f.mayTry(ActStart)
}
