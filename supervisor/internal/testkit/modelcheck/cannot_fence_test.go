// SPDX-License-Identifier: Apache-2.0

package modelcheck

import "testing"

// TestCannotFenceIsCovered ensures that the search with a member that cannot fence reaches what it is
// about. C wins an election against B if both have the same WAL. If only B has the commit, nobody
// leads until B can fence.
func TestCannotFenceIsCovered(t *testing.T) {
	for _, onlyCopy := range []bool{false, true} {
		scriptedStart(cannotFence, func(p *player) {
			leads := func(i int) bool { return p.nodes.get(p.w.nodes[i]).pg.primary }
			if !onlyCopy {
				p.do(evReceive, c)
			}
			p.castBallot(c)
			p.runCalm(b, c)
			if leads(b) || leads(c) == onlyCopy {
				t.Errorf("only copy %t: B leads %t, C leads %t", onlyCopy, leads(b), leads(c))
			}
			if !onlyCopy {
				return
			}
			p.do(evCrash, b)
			p.runCalm(b, c)
			p.do(evQuiet, b)
			p.runCalm(b, c)
			if !leads(b) {
				t.Errorf("B can fence and does not lead: %s", p.stores.get(p.w.store))
			}
		})(newModel(Bounds{Nodes: 3, K: 1}, Mutant{}))
	}
}
