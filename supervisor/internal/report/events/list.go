// SPDX-License-Identifier: Apache-2.0

package events

import (
	"cmp"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// OfEpochs returns the events of all members that belong to the epochs from first to last, the
// oldest first.
func OfEpochs(records []Record, first, last cluster.Epoch) []Event {
	out := []Event{}
	for _, r := range records {
		for _, e := range r.Events {
			if e.Epoch >= first && e.Epoch <= last {
				out = append(out, e)
			}
		}
	}
	Sort(out)
	return out
}

// Sort puts the oldest events first. Events of one member at the same instant keep their order.
func Sort(list []Event) {
	slices.SortStableFunc(list, func(a, b Event) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Member, b.Member))
	})
}
