// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"cmp"
	"slices"
	"time"
)

// minDecisionTime is how long a decision without any action must hold to be shown.
const minDecisionTime = 300 * time.Millisecond

// notableDecisions returns the decisions of one node that are worth showing, oldest first. These
// are decisions that do something, that held for a while, or that still hold. A decision by the
// same rule as the one before is left out.
func notableDecisions(all []decision) []decision {
	var kept []decision
	for i, d := range all {
		last := i == len(all)-1
		if !d.hasEffect() && !last && all[i+1].at.Sub(d.at) < minDecisionTime {
			continue
		}
		if len(kept) > 0 && kept[len(kept)-1].rule == d.rule {
			continue
		}
		kept = append(kept, d)
	}
	return kept
}

// hasEffect reports whether a decision does more than write records.
func (d decision) hasEffect() bool {
	return slices.ContainsFunc(d.plan, func(action string) bool { return action != "commit" })
}

// newestDecisions returns the last n decisions of all nodes, in the order in which they were made.
func newestDecisions(all []decision, n int) []decision {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b decision) int {
		return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.node, b.node))
	})
	return all[max(0, len(all)-n):]
}
