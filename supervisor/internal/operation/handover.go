// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// handover is a switchover or a failover. The engine admits and cancels it. The core carries it out
// and ends it, because it is a part of the election.
type handover struct{ cluster.Operation }

func (handover) rewrite(v *cluster.View, op cluster.Operation) cluster.Transaction {
	return cluster.Replace(cluster.KeyOperation, v.Operation.Rev, op)
}

func planHandover(x core.Situation, r Request) (Change, *cluster.Refusal) {
	op := r.Operation()
	var why string
	switch {
	case op.To != "" && !x.View.Member(op.To).Exists():
		why = "there is no member " + op.To
	case op.Kind == cluster.Switchover:
		why = cmp.Or(whyNoSwitchover(x, op), x.Objection(op))
	default:
		why = whyNoFailover(x, op)
	}
	if why != "" {
		return refuse("%s", why)
	}
	return Change{Operation: op, Transaction: handover{}.rewrite(x.View, op)}, nil
}

func whyNoSwitchover(x core.Situation, op cluster.Operation) string {
	switch {
	case !x.HasLeader():
		return "there is no leader to hand over; use failover"
	case op.From != "" && op.From != x.Leader():
		return fmt.Sprintf("the leader is %s, not %s", x.Leader(), op.From)
	case op.To == x.Leader():
		return op.To + " leads already"
	case op.To == "" && x.Paused():
		return "the cluster is paused: name the candidate"
	case op.To != "":
		return x.WhyNotPromotable(op.To)
	case !hasSuccessor(x):
		return "no member can take over"
	}
	return ""
}

// hasSuccessor reports whether the leader could hand over to any member.
func hasSuccessor(x core.Situation) bool {
	return slices.ContainsFunc(x.View.Members, func(m cluster.Versioned[cluster.Member]) bool {
		return m.Value.Name != x.Leader() && x.WhyNotPromotable(m.Value.Name) == ""
	})
}

func whyNoFailover(x core.Situation, op cluster.Operation) string {
	// In a pause, a leader whose PostgreSQL is down keeps its leadership until an operator names a member.
	status := x.View.Member(x.Leader()).Value.Status
	stoppedInPause := x.View.Leader.Value.Paused && (status == cluster.StatusStopped || status == cluster.StatusCrashed)
	led := x.HasLeader() && !stoppedInPause
	switch {
	case op.To == "":
		return "a failover needs a candidate"
	case led && op.To == x.Leader():
		return op.To + " leads already"
	case led && x.IsAlive(x.Leader()):
		return x.WhyNotPromotable(op.To) // the leader hands over
	}
	return whyNotElectable(x, op)
}

// whyNotElectable returns why a member cannot take over while there is no leader, or nothing. Its
// PostgreSQL need not run, because the supervisor can start it. It may also be a primary that
// somebody started manually.
func whyNotElectable(x core.Situation, op cluster.Operation) string {
	m, identity := x.View.Member(op.To).Value, x.View.Identity
	switch {
	case !x.IsAlive(op.To):
		return isSilent(op.To)
	case m.SystemID == 0:
		return op.To + " has no data that PostgreSQL can be started with"
	case identity.Exists() && m.SystemID != identity.Value.SystemID:
		return op.To + " has data of another cluster"
	case !identity.Exists() && !op.Force:
		return "the DCS knows no data of this cluster; --accept-data-loss continues with the data of " + op.To
	case m.MayLackWAL && x.HasQuorumDurability() && !op.Force:
		return op.To + " may lack acknowledged commits; --accept-data-loss takes over without them"
	}
	return ""
}

func isSilent(member string) string { return "the supervisor of " + member + " is silent" }
