// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"cmp"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// The records of operations contain only the last ones. Whoever begins a new operation also keeps
// the ended operations that it may replace. This happens in the same transaction, so no other work
// depends on it.

// historyLimit is how many past operations the DCS keeps.
const historyLimit = 50

// keepHistory returns the transaction that adds the ended operations to the past ones.
func keepHistory(v *cluster.View) cluster.Transaction {
	past := slices.Clone(v.Past.Value.Operations)
	for _, r := range runs(v) {
		if r.hasEnded() && !slices.ContainsFunc(past, func(p cluster.PastOperation) bool { return p.ID == r.ID }) {
			past = append(past, cluster.PastOperation{Operation: r.Operation, Members: r.Members})
		}
	}
	if len(past) == len(v.Past.Value.Operations) {
		return cluster.Transaction{}
	}
	slices.SortStableFunc(past, func(a, b cluster.PastOperation) int { return cmp.Compare(a.At, b.At) })
	return cluster.Replace(cluster.KeyPast, v.Past.Rev, cluster.PastOperations{Operations: past[max(0, len(past)-historyLimit):]})
}

// keepHistoryOfHandover keeps the history if the core itself requests a handover. It reports whether
// the plan writes the record of handovers at all.
func keepHistoryOfHandover(v *cluster.View, plan core.Plan) (writes bool) {
	for _, a := range plan {
		if a.Kind != core.ActCommit {
			continue
		}
		for _, w := range a.Commit.Writes {
			op, is := w.Record.(cluster.Operation)
			if is && op.State == cluster.Pending && op.ID != v.Operation.Value.ID {
				t := keepHistory(v)
				a.Commit.Compares, a.Commit.Writes = append(a.Commit.Compares, t.Compares...), append(a.Commit.Writes, t.Writes...)
			}
			writes = writes || is
		}
	}
	return writes
}

// find returns the operation with an ID, also if it has ended. It is zero if there is none.
func find(v *cluster.View, id string) cluster.Operation {
	for _, r := range runs(v) {
		if r.ID == id {
			return r.Operation
		}
	}
	for _, p := range v.Past.Value.Operations {
		if p.ID == id {
			return p.Operation
		}
	}
	return cluster.Operation{}
}
