// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// syncSet is a value of synchronous_standby_names: k of a set of nodes.
type syncSet struct {
	k     int
	nodes nodeSet
}

// nodeSet is a set of nodes, with one bit for each node.
type nodeSet uint8

func (s nodeSet) has(i int) bool     { return s>>i&1 != 0 }
func (s nodeSet) with(i int) nodeSet { return s | 1<<i }

func (s nodeSet) len() int {
	n := 0
	for ; s != 0; s &= s - 1 {
		n++
	}
	return n
}

// parseSync reads a value of synchronous_standby_names.
func parseSync(text string) syncSet {
	value := pgmodel.ParseSyncNames(text)
	s := syncSet{k: value.K}
	for _, name := range value.Names {
		s.nodes = s.nodes.with(indexOf(name))
	}
	return s
}

// String returns a text such as "1 of BC".
func (s syncSet) String() string {
	out := fmt.Sprintf("%d of ", s.k)
	for i, n := range names {
		if s.nodes.has(i) {
			out += n
		}
	}
	return out
}

// cohortNodes returns the nodes of a cohort.
func cohortNodes(c cluster.Cohort) nodeSet {
	var s nodeSet
	for i, n := range names {
		for _, m := range c.Members {
			if m == n {
				s = s.with(i)
			}
		}
	}
	return s
}

// isSatisfiedBy reports whether this value releases a commit that the given standbys have.
func (s syncSet) isSatisfiedBy(have nodeSet) bool { return (have & s.nodes).len() >= s.k }

// coversCohort reports whether PostgreSQL waits for as many members of the cohort as the cohort
// record promises. The check is written again here, so that it does not share a mistake with the
// core.
func (s syncSet) coversCohort(c cluster.Cohort) bool {
	return c.K == 0 || s.k-(s.nodes&^cohortNodes(c)).len() >= c.K
}
