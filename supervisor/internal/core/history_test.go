// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure a new record of the history removes the oldest ones if the history is full, and only a few
// of them in one transaction.
func TestHistoryIsBounded(t *testing.T) {
	const full = historyLimit
	for have, removed := range map[int]int{0: 0, full - 1: 0, full: 1, 2 * full: 10} {
		v := &cluster.View{}
		for i := range have {
			v.History = append(v.History, cluster.Versioned[cluster.History]{Value: cluster.History{Epoch: cluster.Epoch(i + 1)}, Rev: 1})
		}
		now := cluster.Epoch(have + 1)
		var s State
		s.Hold.Epoch = now
		f := gatherFacts(s, Observation{View: v}, genPolicy())
		writes := f.recordHistory().Commit.Writes
		if h, ok := writes[0].Record.(cluster.History); !ok || h.Epoch != now {
			t.Errorf("%d records: the first write is %+v", have, writes[0])
		}
		for i, w := range writes[1:] {
			if w != (cluster.Write{Key: cluster.KeyOfHistory(cluster.Epoch(i + 1)), Record: nil}) {
				t.Errorf("%d records: write %d is %+v", have, i+1, w)
			}
		}
		if len(writes) != 1+removed {
			t.Errorf("%d records: %d removed, want %d", have, len(writes)-1, removed)
		}
	}
}
