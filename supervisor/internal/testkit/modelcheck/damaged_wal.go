// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// unreadable returns an initial state in which B has acknowledged a commit of A, and cannot replay
// it. The other receivers have the commit intact. Both standbys have voted, and B has taken over.
func unreadable(closed bool, others ...int) func(*model) world {
	return scriptedStart((*model).steadyWorld, func(p *player) {
		p.do(evWrite, a)
		for _, i := range append(others, b) {
			p.do(evReceive, i)
		}
		p.updateNode(p.w, b, func(n *node) { n.pg.readable = len(n.pg.wal) - 1 })
		p.castBallot(b)
		p.castBallot(c)
		if closed {
			p.updateNode(p.w, b, func(n *node) { n.pg.closed, n.pg.standalone = true, true })
		}
		p.do(evView, b)
		p.do(evApply, b, 0)
		p.do(evAnswer, b, 0)
		p.do(evView, b)
		p.do(evView, c)
		p.do(evKill, a)
	})
}

// lostTail is an initial state in which only C has acknowledged a commit of A. A's PostgreSQL has
// crashed, and its files have lost this commit. A's supervisor had seen the commit.
var lostTail = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evWrite, a)
	p.do(evReceive, c)
	p.do(evTick, a)
	p.do(evKill, a)
	p.updateNode(p.w, a, func(n *node) { n.pg.wal = n.pg.wal[:len(n.pg.wal)-1] })
})

// ignoresClaim promotes PostgreSQL without the position that won the election.
func ignoresClaim() Mutant {
	return Mutant{Decided: changeActions(func(a core.Action) []core.Action {
		a.Elected = cluster.Position{}
		return []core.Action{a}
	})}
}

// hidesShortTimeline forgets that a promotion fell short once PostgreSQL has ended.
func hidesShortTimeline() Mutant {
	return Mutant{Observe: func(n *node, o *core.Observation) {
		o.Postgres.FellShort = o.Postgres.FellShort && n.pg.primary
	}}
}

// trustsFiles does not notice that the WAL ends earlier than it did.
func trustsFiles() Mutant {
	return Mutant{Decided: func(_ core.State, _ core.Observation, s *core.State, plan core.Plan) core.Plan {
		s.Reached = cluster.Position{}
		return plan
	}}
}
