// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// reinit replaces the data of a member by a copy. Each member can have a reinit of its own, so that
// several are copied at the same time.
type reinit struct{ cluster.Operation }

// rewrite fails if somebody has requested a handover or another reinit in the meantime.
func (reinit) rewrite(v *cluster.View, op cluster.Operation) cluster.Transaction {
	if op.ID == v.Operation.Value.ID {
		return handover{}.rewrite(v, op)
	}
	replaced := func(x cluster.Operation) bool { return x.To == op.To || !v.Member(x.To).Exists() }
	kept := slices.DeleteFunc(slices.Clone(v.Reinits.Value.Operations), replaced)
	t := cluster.Replace(cluster.KeyReinits, v.Reinits.Rev, cluster.Reinits{Operations: append(kept, op)})
	t.Compares = append(t.Compares, cluster.Compare{Key: cluster.KeyOperation, Rev: v.Operation.Rev})
	return t
}

func pendingReinits(v *cluster.View) []Run {
	return slices.DeleteFunc(openRuns(v), func(r Run) bool { return r.Kind != cluster.Reinit })
}

func planReinit(x core.Situation, r Request) (Change, *cluster.Refusal) {
	op := r.Operation()
	switch {
	case op.To == "":
		return refuse("name the member to reinitialise")
	case !x.View.Member(op.To).Exists():
		return refuse("there is no member %s", op.To)
	case !x.HasLeader():
		return refuse("there is no leader to copy from")
	case op.To == x.Leader():
		return refuse("%s leads; it cannot be copied from itself", op.To)
	case !x.IsAlive(op.To):
		return refuse("%s", isSilent(op.To))
	}
	if why := whyNoSource(x, op); why != "" {
		return refuse("%s cannot be copied: %s", op.From, why)
	}
	if copied := copiedMember(x); copied != "" && tooFewWithout(x, op.To) {
		return refuse("the cluster needs %s while the data of %s are replaced: wait for the end", op.To, copied)
	}
	for _, other := range pendingReinits(x.View) {
		if other.From == op.To {
			return refuse("the data of %s are needed for the %s: wait for the end", op.To, other)
		}
	}
	return Change{Operation: op, Transaction: reinit{}.rewrite(x.View, op)}, nil
}

// whyNoSource returns why the source that a reinit names cannot be copied now, or nothing.
func whyNoSource(x core.Situation, op cluster.Operation) string {
	switch m := x.View.Member(op.From); {
	case op.From == "":
	case !m.Exists():
		return "there is no such member"
	case op.From == op.To:
		return "this member is to be replaced"
	case op.From != x.Leader() && !x.IsSettledStandby(m.Value):
		return "it does not stream from " + x.Leader()
	}
	return ""
}

func isCopying(v *cluster.View, name string) bool {
	return v.Member(name).Value.Job == string(core.ActClone)
}

// copiedMember returns a member whose data are being replaced or are about to be, or nothing.
func copiedMember(x core.Situation) string {
	for _, m := range x.View.Members {
		name := m.Value.Name
		asked := slices.ContainsFunc(pendingReinits(x.View), func(r Run) bool { return r.To == name })
		if asked || isCopying(x.View, name) && x.IsAlive(name) {
			return name
		}
	}
	return ""
}

// tooFewWithout reports whether a member is needed because too few other standbys can take over.
func tooFewWithout(x core.Situation, name string) bool {
	var fit []string
	for _, m := range x.View.Members {
		if m.Value.Streaming && !m.Value.HasTag("nosync") && x.WhyNotPromotable(m.Value.Name) == "" {
			fit = append(fit, m.Value.Name)
		}
	}
	return slices.Contains(fit, name) && len(fit) <= max(1, x.Policy.MinSync)
}

func (r reinit) want(_ core.Situation, in *core.Intent) {
	in.Copies = append(in.Copies, core.Copy{ID: r.ID, Member: r.To, From: r.From})
}

func (r reinit) progress(x core.Situation) (step string, working bool) {
	return "", isCopying(x.View, r.To) && x.IsAlive(r.To)
}

func (r reinit) advance(t tick) cluster.Transaction {
	state, result := r.result(t)
	return ended(t.View, r, r.Operation, state, result)
}

// copyAttempts is how often a copy that an operator asked for is tried.
const copyAttempts = 3

// result returns how the reinit has ended, or Pending.
func (r reinit) result(t tick) (cluster.OperationState, string) {
	own, alive, failed := r.To == t.Self(), t.IsAlive(r.To), t.Failures(core.ActClone)
	from, complete := t.Copied()
	switch {
	case own && complete:
		return cluster.Done, "cloned from " + from
	case own && t.Leads():
		return cluster.Failed, r.To + " leads now; it cannot be copied from itself"
	case own && failed.Failures >= copyAttempts && !t.IsWorking():
		return cluster.Failed, fmt.Sprintf("given up after %d attempts: %s", failed.Failures, failed.Message)
	case !t.IsOverdue(t.since, own || t.Leads() && !alive):
		return cluster.Pending, ""
	case !alive:
		return cluster.Failed, isSilent(r.To)
	case own:
		return cluster.Failed, "the copy could not begin. " + t.why
	}
	return cluster.Failed, r.To + " has not begun to copy"
}

func (r reinit) whenCancelled(v *cluster.View) string {
	if isCopying(v, r.To) {
		return "; the copy that has begun continues, but is not repeated if it fails"
	}
	return ""
}
