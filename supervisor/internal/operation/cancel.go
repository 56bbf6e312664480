// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// leavesBehind is a stored operation that has effects which outlast its cancellation.
type leavesBehind interface {
	// whenCancelled returns what the result should say about these effects.
	whenCancelled(*cluster.View) string
}

// planCancel ends an operation that is under way or scheduled.
func planCancel(x core.Situation, r Request) (Change, *cluster.Refusal) {
	run, why := toCancel(x.View, r.To)
	switch {
	case why != "":
		return refuse("%s", why)
	case run.Begun:
		return refuse("%s cannot be cancelled any more: PostgreSQL of %s is stopping", run, x.Leader())
	}
	op := run.Operation
	op.State, op.Result = cluster.Failed, "cancelled"
	if r.By != "" {
		op.Result += " by " + r.By
	}
	if l, ok := run.stored.(leavesBehind); ok {
		op.Result += l.whenCancelled(x.View)
	}
	return Change{Operation: op, Transaction: run.rewrite(x.View, op)}, nil
}

// toCancel returns the operation with an ID, or the reinit of a member, or why there is none. Without
// a name, it is the handover or else the first operation, unless there are several reinits or only
// several scheduled ones.
func toCancel(v *cluster.View, which string) (Run, string) {
	open := openRuns(v)
	if which != "" {
		for _, r := range open {
			if r.ID == which || r.Kind == cluster.Reinit && r.To == which {
				return r, ""
			}
		}
		return Run{}, fmt.Sprintf("no pending operation has the ID %[1]s, and no reinit of %[1]s is pending", which)
	}
	if r, found := findPending(v, func(r Run) bool { return r.Kind.IsHandover() && !isStep(v, r.ID) }); found {
		return r, ""
	}
	reinits := pendingReinits(v)
	switch {
	case len(open) == 0:
		return Run{}, "no operation is pending"
	case open[0].Kind == cluster.Reinit && len(reinits) > 1:
		return Run{}, fmt.Sprintf("%d reinits are pending: name the member, as in pgvigil cancel %s", len(reinits), reinits[0].To)
	case open[0].State == cluster.Scheduled && len(open) > 1:
		return Run{}, fmt.Sprintf("%d operations are scheduled: name one by its ID, as in pgvigil cancel %s", len(open), open[0].ID)
	}
	return open[0], ""
}
