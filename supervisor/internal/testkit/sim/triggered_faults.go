// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// triggeredFault is a fault that waits for a certain moment. It hits the next host that does what
// the moment names, such as a promotion.
type triggeredFault struct {
	moment string
	fault  fault
}

var moments = []string{"promote", "promote", "take", "release", "renew", "fence", "stop", "start", "clone", "arm"}

// commitMoments contains the moments that are transactions of the DCS. The other moments have the
// names of actions.
var commitMoments = []string{"cohort", "withdraw", "vote", "release", "take", "renew"}

// isMoment reports whether a fault can wait for a moment of that name.
func isMoment(name string) bool {
	actions := append(core.PostgresActions(), core.ActFence, core.ActArm, core.ActDisarm, core.ActPromise)
	return slices.Contains(commitMoments, name) || slices.Contains(actions, core.ActionKind(name))
}

// momentOf returns the name of what a host is about to do. It is empty if no fault waits for that.
func momentOf(a core.Action) string {
	if a.Kind != core.ActCommit {
		return string(a.Kind)
	}
	switch l := a.Commit.Leader(); {
	case l == nil && a.Commit.Purpose == core.CommitCohort:
		return "cohort"
	case l == nil && a.Commit.Purpose == core.CommitBallot:
		if b, ok := a.Commit.Writes[0].Record.(cluster.Ballot); ok && b.Withdrawn {
			return "withdraw"
		}
		return "vote"
	case l == nil:
		return ""
	case l.Released:
		return "release"
	case l.Renewal == 1:
		return "take"
	}
	return "renew"
}

// triggerFaults carries out the faults that wait for a moment. Each one follows after a short
// delay, which the time of the fault determines.
func (w *world) triggerFaults(h *host, moment string) {
	for i := 0; i < len(w.triggeredFaults); i++ {
		if w.triggeredFaults[i].moment != moment {
			continue
		}
		f := w.triggeredFaults[i].fault
		w.triggeredFaults = slices.Delete(w.triggeredFaults, i, i+1)
		i--
		f.target = h.name
		if f.peer == h.name {
			continue
		}
		w.after(f.at%(80*cluster.Millisecond), func() { w.inflict(f) })
	}
}
