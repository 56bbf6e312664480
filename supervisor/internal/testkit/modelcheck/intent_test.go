// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// TestIntentsAreCovered ensures that intents have their effects in the model. Otherwise the searches
// with intents would prove nothing.
func TestIntentsAreCovered(t *testing.T) {
	for _, x := range []struct {
		intent string
		leader string
		epoch  int
		k      int
	}{
		{"a restart", "B", 2, 1},
		{"a restart in place", "A", 2, 1},
		{"commits without standbys", "A", 1, 0},
	} {
		scriptedStart(wanting(x.intent, a), func(p *player) {
			p.runCalm(a, b, c)
			s := p.stores.get(p.w.store)
			if s.leader.Value.Holder != x.leader || int(s.epoch.Value.Epoch) != x.epoch || s.cohort.Value.K != x.k {
				t.Errorf("after the intent of %s: %s", x.intent, s)
			}
		})(newModel(Bounds{Nodes: 3, K: 1}, Mutant{}))
	}
	m := newModel(Bounds{Nodes: 3, K: 1}, Mutant{})
	w := wanting("a copy from C", b)(m)
	if j := m.nodes.get(w.nodes[b]).job; j.kind != core.ActClone || j.peer != c {
		t.Errorf("B does not copy C: %+v", j)
	}
}
