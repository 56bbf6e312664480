// SPDX-License-Identifier: Apache-2.0

package modelcheck

import "testing"

// TestDefectsAreCovered ensures that the searches with defects reach what they are about. A leader
// with a defect hands over to the member that has none. If all members have one, the leader stays.
func TestDefectsAreCovered(t *testing.T) {
	for defective, want := range map[nodeSet]int{1<<a | 1<<b: c, 1<<a | 1<<b | 1<<c: a} {
		m := newModel(Bounds{Nodes: 3, K: 1, Epochs: 2, Repairs: 1, Defective: defective}, Mutant{})
		w := withDefects(m)
		m.runUntilCalm(&w, 1<<a|1<<b|1<<c)
		if n := m.nodes.get(w.nodes[want]); !n.isLeader() || !n.pg.primary {
			t.Errorf("defects %03b: %s does not lead: %s", defective, names[want], m.stores.get(w.store))
		}
	}
}
