// SPDX-License-Identifier: Apache-2.0

package core

import (
	"cmp"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// The records of operations contain only the last ones. Whoever requests a new operation also keeps
// the ended operations that the request may replace. This happens in the transaction of the
// request, so no other work depends on it.

// pastLimit is how many past operations the DCS keeps.
const pastLimit = 50

// endedOperations returns the ended operations in all records but the one of past operations.
func endedOperations(v *cluster.View) []cluster.PastOperation {
	restart := v.Restart.Value
	all := []cluster.PastOperation{{Operation: v.Operation.Value}, {Operation: restart.Operation, Members: restart.Members()}}
	for _, op := range v.Reinits.Value.Operations {
		all = append(all, cluster.PastOperation{Operation: op})
	}
	return slices.DeleteFunc(all, func(p cluster.PastOperation) bool { return p.State != cluster.Done && p.State != cluster.Failed })
}

// keepPast adds the ended operations to a transaction that requests a new one.
func keepPast(v *cluster.View, compares []cluster.Compare, writes []cluster.Write) ([]cluster.Compare, []cluster.Write) {
	past := slices.Clone(v.Past.Value.Operations)
	for _, p := range endedOperations(v) {
		if !slices.ContainsFunc(past, func(x cluster.PastOperation) bool { return x.ID == p.ID }) {
			past = append(past, p)
		}
	}
	if len(past) == len(v.Past.Value.Operations) {
		return compares, writes
	}
	slices.SortStableFunc(past, func(a, b cluster.PastOperation) int { return cmp.Compare(a.At, b.At) })
	past = past[max(0, len(past)-pastLimit):]
	return append(compares, cluster.Compare{Key: cluster.KeyPast, Rev: v.Past.Rev}), append(writes, cluster.Write{Key: cluster.KeyPast, Record: cluster.PastOperations{Operations: past}})
}
