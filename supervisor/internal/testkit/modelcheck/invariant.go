// SPDX-License-Identifier: Apache-2.0

package modelcheck

import "fmt"

// checkInvariants checks what must be true of every world. It returns a description of what is not
// true.
func (m *model) checkInvariants(w *world) string {
	able := nobody
	if s := m.stores.get(w.store); s.cohort.Value.Epoch != s.epoch.Value.Epoch {
		return fmt.Sprintf("I3: the cohort is of epoch %d, in epoch %d", s.cohort.Value.Epoch, s.epoch.Value.Epoch)
	}
	for i := range m.bounds.Nodes {
		n := m.nodes.get(w.nodes[i])
		if bad := m.checkBallotKept(w, n); bad != "" {
			return bad
		}
		if !n.pg.primary || n.pg.fellShort {
			continue
		}
		if bad := m.checkCohortCovered(w, n); bad != "" {
			return bad
		}
		if m.canAcknowledge(w, n) && !m.ledgers[w.ledger].isLossAccepted(n.pg.openedIn) {
			if able != nobody {
				return fmt.Sprintf("I1: %s and %s can both acknowledge new commits", names[able], names[i])
			}
			able = i
		}
	}
	return ""
}

// canAcknowledge reports whether enough standbys stream from a primary to acknowledge a new commit.
func (m *model) canAcknowledge(w *world, n *node) bool {
	var have nodeSet
	for j := range m.bounds.Nodes {
		if s := &m.nodes.get(w.nodes[j]).pg; s.streaming && s.upstream == n.self {
			have = have.with(j)
		}
	}
	return n.pg.weakestSyncSet().isSatisfiedBy(have)
}

// checkCohortCovered checks invariant I3.
func (m *model) checkCohortCovered(w *world, n *node) string {
	s := m.stores.get(w.store)
	e, c := s.epoch.Value.Epoch, s.cohort.Value
	if n.pg.openedIn != e || c.Epoch != e || len(c.Members) == 0 || s.leader.Value.Released {
		return ""
	}
	if v := n.pg.weakestSyncSet(); !v.coversCohort(c) {
		return fmt.Sprintf(
			"I3: %s may release commits by %s while the cohort is %s",
			names[n.self],
			v,
			describeCohort(c),
		)
	}
	return ""
}

// checkBallotKept checks invariant I5.
func (m *model) checkBallotKept(w *world, n *node) string {
	b, stands := m.stores.get(w.store).validBallot(n.self)
	switch {
	case !stands:
	case n.pg.streaming:
		return fmt.Sprintf("I5: %s receives while its ballot of epoch %d stands", names[n.self], b.Epoch)
	case b.Witness: // the ballot says what the member once had
	case m.bounds.Disks > 0: // the member cannot know that its disk is older; I2 checks that no commit is lost
	case n.pg.wal.timeline() < b.Timeline, n.pg.wal.timeline() == b.Timeline && n.pg.wal.end() < b.LSN:
		return fmt.Sprintf("I5: %s has less than it voted with: %s", names[n.self], n.pg.wal)
	}
	return ""
}
