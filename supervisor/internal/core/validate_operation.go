// SPDX-License-Identifier: Apache-2.0

package core

import (
	"cmp"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

func newRefusal(format string, args ...any) *cluster.Refusal {
	return &cluster.Refusal{Reason: fmt.Sprintf(format, args...)}
}

// ValidateOperation checks a request against what is known now. It returns nil, or the reason why
// the operation would fail.
func ValidateOperation(s State, o Observation, p Policy, op cluster.Operation) *cluster.Refusal {
	f := gatherFacts(s, o, p)
	if !dcsReachable.holds(f) {
		return newRefusal("the DCS cannot be reached")
	}
	_, wait := InTheWay(f.o.View, op)
	switch {
	case wait != nil:
		return wait
	case op.To != "" && !f.view.Member(op.To).Exists():
		return newRefusal("there is no member %s", op.To)
	}
	switch op.Kind {
	case cluster.Switchover:
		return cmp.Or(f.admitSwitchover(op), asRefusal(f.switchoverObjection(op)))
	case cluster.Failover:
		return f.admitFailover(op)
	case cluster.Reinit:
		return f.admitReinit(op)
	}
	return newRefusal("unknown operation %q", op.Kind)
}

func (f *facts) admitSwitchover(op cluster.Operation) *cluster.Refusal {
	switch {
	case !LeadershipInForce(f.s, f.o, f.p):
		return newRefusal("there is no leader to hand over; use failover")
	case op.From != "" && op.From != f.leader.Holder:
		return newRefusal("the leader is %s, not %s", f.leader.Holder, op.From)
	case op.To == f.leader.Holder:
		return newRefusal("%s leads already", op.To)
	case op.To == "" && clusterPaused.holds(f):
		return newRefusal("the cluster is paused: name the candidate")
	case op.To != "":
		return asRefusal(f.whyNotPromotable(op.To))
	}
	for _, m := range f.view.Members {
		if m.Value.Name != f.leader.Holder && f.whyNotPromotable(m.Value.Name) == "" {
			return nil
		}
	}
	return newRefusal("no member can take over")
}

func (f *facts) admitFailover(op cluster.Operation) *cluster.Refusal {
	led := LeadershipInForce(f.s, f.o, f.p) && !f.leaderStoppedInPause()
	switch {
	case op.To == "":
		return newRefusal("a failover needs a candidate")
	case led && op.To == f.leader.Holder:
		return newRefusal("%s leads already", op.To)
	case led && f.memberAlive(f.leader.Holder):
		return asRefusal(f.whyNotPromotable(op.To)) // the leader hands over
	}
	return asRefusal(f.whyNotElectable(op))
}

// leaderStoppedInPause reports whether PostgreSQL of the leader is down and the cluster is paused.
// The leader then keeps its leadership until an operator names another member or the same one.
func (f *facts) leaderStoppedInPause() bool {
	m := f.view.Member(f.leader.Holder).Value
	return f.leader.Paused && (m.Status == cluster.StatusStopped || m.Status == cluster.StatusCrashed)
}

// whyNotElectable returns why a member cannot take over while there is no leader. It is empty if
// the member can take over. Its PostgreSQL need not run, because the supervisor can start it. Its
// PostgreSQL may also be a primary that somebody started manually.
func (f *facts) whyNotElectable(op cluster.Operation) string {
	m := f.view.Member(op.To).Value
	switch {
	case !f.memberAlive(op.To):
		return fmt.Sprintf("the supervisor of %s is silent", op.To)
	case m.SystemID == 0:
		return op.To + " has no data that PostgreSQL can be started with"
	case f.view.Identity.Exists() && m.SystemID != f.view.Identity.Value.SystemID:
		return op.To + " has data of another cluster"
	case !f.view.Identity.Exists() && !op.Force:
		return "the DCS knows no data of this cluster; --accept-data-loss continues with the data of " + op.To
	case m.MayLackWAL && hasQuorumDurability(f.o.View) && !op.Force:
		return op.To + " may lack acknowledged commits; --accept-data-loss takes over without them"
	}
	return ""
}

func (f *facts) admitReinit(op cluster.Operation) *cluster.Refusal {
	switch {
	case op.To == "":
		return newRefusal("name the member to reinitialise")
	case !LeadershipInForce(f.s, f.o, f.p):
		return newRefusal("there is no leader to copy from")
	case op.To == f.leader.Holder:
		return newRefusal("%s leads; it cannot be copied from itself", op.To)
	case !f.memberAlive(op.To):
		return newRefusal("the supervisor of %s is silent", op.To)
	case op.From != "":
		if why := f.whyNotCopied(op.From, op.To); why != "" {
			return newRefusal("%s cannot be copied: %s", op.From, why)
		}
	}
	if copied := f.copiedMember(); copied != "" && f.tooFewWithout(op.To) {
		return newRefusal("the cluster needs %s while the data of %s are replaced: wait for the end", op.To, copied)
	}
	return f.neededAsSource(op.To)
}

// whyNotCopied returns why the data of a member cannot be copied to another one now. It is empty if
// they can be copied.
func (f *facts) whyNotCopied(name, to string) string {
	m := f.view.Member(name)
	switch {
	case !m.Exists():
		return "there is no such member"
	case name == to:
		return "this member is to be replaced"
	case name != f.leader.Holder && !f.isSettledStandby(m.Value):
		return "it does not stream from " + f.leader.Holder
	}
	return ""
}

// neededAsSource refuses to replace the data of a member that an operator wants to be copied to
// another one.
func (f *facts) neededAsSource(name string) *cluster.Refusal {
	for _, op := range f.view.PendingReinits() {
		if op.From == name {
			return newRefusal("the data of %s are needed for the %s: wait for the end", name, op)
		}
	}
	return nil
}

func asRefusal(why string) *cluster.Refusal {
	if why == "" {
		return nil
	}
	return &cluster.Refusal{Reason: why}
}
