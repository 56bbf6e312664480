// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Each member can have a reinit of its own. Several members can be copied at the same time, and a
// handover waits for none of them.

// OperationChange returns the transaction that writes an operation. For a reinit, the transaction
// fails if somebody has requested a handover or another reinit in the meantime. A restart must be
// in the view already: see RestartChange.
func OperationChange(v *cluster.View, op cluster.Operation) ([]cluster.Compare, []cluster.Write) {
	compares, writes := operationChange(v, op)
	if op.State == cluster.Pending && operationWithID(v, op.ID).State != cluster.Pending {
		return keepPast(v, compares, writes)
	}
	return compares, writes
}

func operationChange(v *cluster.View, op cluster.Operation) ([]cluster.Compare, []cluster.Write) {
	if x := v.Schedule.Value.Find(op.ID); x.ID != "" && op.State == cluster.Failed { // it was cancelled before its time
		x.Operation = op
		return ScheduleChange(v, v.Schedule.Value.With(x))
	}
	if op.Kind == cluster.Restart {
		r := v.Restart.Value
		r.Operation = op
		return RestartChange(v, r)
	}
	handover := cluster.Compare{Key: cluster.KeyOperation, Rev: v.Operation.Rev}
	if op.Kind != cluster.Reinit || op.ID == v.Operation.Value.ID {
		return []cluster.Compare{handover}, []cluster.Write{{Key: cluster.KeyOperation, Record: op}}
	}
	replaced := func(x cluster.Operation) bool { return x.To == op.To || !v.Member(x.To).Exists() }
	kept := slices.DeleteFunc(slices.Clone(v.Reinits.Value.Operations), replaced)
	return []cluster.Compare{{Key: cluster.KeyReinits, Rev: v.Reinits.Rev}, handover}, []cluster.Write{{Key: cluster.KeyReinits, Record: cluster.Reinits{Operations: append(kept, op)}}}
}

// observedReinits records for each pending reinit when this member first saw it, or last saw that
// the copy makes progress.
func (s State) observedReinits(o Observation, p Policy) State {
	known, silent := s.Reinits, StaleMembers(s, o.Now, p)
	s.Reinits = nil
	for _, op := range o.View.PendingReinits() {
		seen := OperationSeen{ID: op.ID, At: o.Now}
		i := slices.IndexFunc(known, func(x OperationSeen) bool { return x.ID == op.ID })
		copying := isCopying(o.View, op.To) && !slices.Contains(silent, op.To)
		switch {
		case i >= 0 && !copying:
			seen = known[i]
		case i < 0 && op.To == p.Self.Name: // what happened before the request does not count
			s.Recloned = false
			s.Retries = slices.DeleteFunc(s.Retries, func(r Retry) bool { return r.Kind == ActClone })
		}
		s.Reinits = append(s.Reinits, seen)
	}
	return s
}

// isCopying reports whether a member is copying data from another one, or is about to.
func isCopying(v *cluster.View, name string) bool {
	return v.Member(name).Value.Job == string(ActClone)
}

// copiedMember returns the name of a member that is being copied, or is to be copied because an
// operator asked for it. It is empty if there is none.
func (f *facts) copiedMember() string {
	for _, m := range f.view.Members {
		name := m.Value.Name
		copying := isCopying(&f.view, name) && f.memberAlive(name)
		if copying || f.view.PendingReinit(name).ID != "" {
			return name
		}
	}
	return ""
}

// tooFewWithout reports whether a member is needed because too few other standbys can take over.
func (f *facts) tooFewWithout(name string) bool {
	var fit []string
	for _, m := range f.view.Members {
		serves := m.Value.Streaming && !m.Value.HasTag("nosync")
		if serves && f.whyNotPromotable(m.Value.Name) == "" {
			fit = append(fit, m.Value.Name)
		}
	}
	return slices.Contains(fit, name) && len(fit) <= max(1, f.p.MinSync)
}

// cloneAttempts is how often a copy that an operator asked for is tried.
const cloneAttempts = 3

// closeReinit ends the first reinit whose copy is complete or cannot be made. The argument why is
// the sentence of the rule that decided.
func (f *facts) closeReinit(why string) Plan {
	for _, op := range f.view.PendingReinits() {
		if state, result := f.reinitResult(op, why); state != cluster.Pending {
			return Plan{f.endOperation(op, state, result)}
		}
	}
	return nil
}

// reinitResult returns how a reinit has ended, or Pending.
func (f *facts) reinitResult(op cluster.Operation, why string) (cluster.OperationState, string) {
	own, leads := op.To == f.p.Self.Name, f.holdsLeadership() && pgPrimary.holds(f)
	failed, alive := f.s.retryOf(ActClone), f.memberAlive(op.To)
	executor := own || leads && !alive
	i := slices.IndexFunc(f.s.Reinits, func(x OperationSeen) bool { return x.ID == op.ID })
	switch {
	case own && f.s.Recloned:
		return cluster.Done, "cloned from " + f.s.CopiedFrom
	case own && leads:
		return cluster.Failed, op.To + " leads now; it cannot be copied from itself"
	case own && failed.Failures >= cloneAttempts && f.o.Job == nil:
		return cluster.Failed, fmt.Sprintf("given up after %d attempts: %s", failed.Failures, failed.Message)
	case i < 0 || !f.isOverdue(f.s.Reinits[i], executor):
		return cluster.Pending, ""
	case !alive:
		return cluster.Failed, "the supervisor of " + op.To + " is silent"
	case own:
		return cluster.Failed, "the copy could not begin. " + why
	}
	return cluster.Failed, op.To + " has not begun to copy"
}
