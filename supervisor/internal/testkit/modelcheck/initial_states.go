// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// The nodes, by their names.
const (
	a = iota
	b
	c
)

// initialWorld returns a world in which A's PostgreSQL is a primary and the others are copies of
// it. No supervisor has run yet.
func (m *model) initialWorld() world {
	w := world{
		store:   m.stores.idOf(store{}),
		history: m.history.idOf(nil),
		strays:  m.strays.idOf(nil),
		ledger:  m.ledgerOf(ledger{}),
	}
	none := m.members.idOf(cluster.Member{})
	for i := range m.bounds.Nodes {
		n := node{self: i, published: none}
		n.pg = postgres{running: true, primary: i == a, pid: 1, wal: openingRecord(1, a), upstream: nobody}
		n.state.SystemID = systemID
		if i == a {
			n.pg.openedIn = 1
		}
		w.nodes[i] = m.nodes.idOf(n)
	}
	m.updateLedger(&w, func(l *ledger) { l.opened[0] = primaryOpening{epoch: 1, timeline: 1} })
	return w
}

// steadyWorld returns a world in which A leads and everything is healthy. The real core made this
// world from the initial one.
func (m *model) steadyWorld() world {
	w := m.initialWorld()
	all := nodeSet(1<<m.bounds.Nodes - 1)
	m.runUntilCalm(&w, all)
	for i := range m.bounds.Nodes {
		m.updateNode(&w, i, func(n *node) { n.state.Awake = past })
	}
	m.runUntilCalm(&w, all)
	return w
}

// unlimited contains the bounds for the events of a script.
var unlimited = Bounds{
	Epochs: 9, Commits: 7, Crashes: 9, Lost: 9, Renewals: 9, Deadlines: 9, Absences: 9, Votes: 9,
	Repairs: 9, Suspicions: 9, Returns: 9,
	Disks: 1, Closed: 9, Intents: 9,
}

// scriptedStart returns an initial state. The model reaches this state by some events after another
// initial state. These events do not count against the bounds of the search.
func scriptedStart(from func(*model) world, play func(p *player)) func(*model) world {
	return func(m *model) world {
		w := from(m)
		bounds := m.bounds
		m.bounds = unlimited
		m.bounds.Nodes, m.bounds.K, m.bounds.MinSync, m.bounds.Disks = bounds.Nodes, bounds.K, bounds.MinSync, bounds.Disks
		m.bounds.Gone, m.bounds.LostTail, m.bounds.Unclean = bounds.Gone, bounds.LostTail, bounds.Unclean
		play(&player{m, &w})
		m.bounds = bounds
		m.updateLedger(&w, func(l *ledger) {
			*l = ledger{acked: l.acked, opened: l.opened, lossyEpoch: l.lossyEpoch, commits: l.commits}
		})
		return w
	}
}

// player plays the events of a script.
type player struct {
	*model
	w *world
}

// do plays an event. It panics if the event is not possible.
func (p *player) do(kind eventKind, node int, args ...int) {
	e := event{kind: kind, node: node}
	if len(args) > 0 {
		e.arg = args[0]
	}
	possible := kind == evOlderDisk
	p.forEachEvent(p.w, func(x event) { possible = possible || x == e })
	if !possible {
		panic(fmt.Sprintf("script: not possible: %s", p.describeEvent(p.w, e)))
	}
	if _, bad := p.playEvent(p.w, e); bad != "" {
		panic("script: " + bad)
	}
}

// runCalm lets some nodes run without faults until nothing changes.
func (p *player) runCalm(nodes ...int) {
	var set nodeSet
	for _, i := range nodes {
		set = set.with(i)
	}
	p.model.runUntilCalm(p.w, set)
}

// castBallot lets a node suspect the leader and write its ballot.
func (p *player) castBallot(i int) {
	p.do(evQuiet, i)
	p.do(evJobDone, i)
	p.do(evApply, i, 2)
	p.do(evAnswer, i, 2)
}

// runUntilCalm plays the events of a healthy cluster on some nodes, until these events change
// nothing.
func (m *model) runUntilCalm(w *world, among nodeSet) {
	for moved := true; moved; {
		moved = false
		m.forEachEvent(w, func(e event) {
			if moved || !among.has(e.node) || !e.isHealthy() && e.kind != evConflict {
				return
			}
			after := *w
			if _, bad := m.playEvent(&after, e); bad != "" {
				panic(bad)
			}
			if after != *w {
				*w, moved = after, true
			}
		})
	}
}

// returned is an initial state in which B has voted against A, and has withdrawn its ballot when A
// was back.
var returned = scriptedStart((*model).steadyWorld, func(p *player) {
	p.castBallot(b)
	p.do(evHears, b)
	p.runCalm(a, b, c)
})

// cannotFence is an initial state in which the supervisor of B cannot fence. Only B has
// acknowledged a commit of A, and B has voted.
var cannotFence = scriptedStart((*model).steadyWorld, func(p *player) {
	p.updateNode(p.w, b, func(n *node) { n.cannotFence = true })
	p.stepNode(p.w, b, input{})
	p.runCalm(a, b, c)
	p.do(evWrite, a)
	p.do(evReceive, b)
	p.castBallot(b)
})

// withoutC is an initial state: A has removed C from its cohort for some time, and knows that C is
// back.
var withoutC = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evMisses, a, c)
	p.runCalm(a, b, c)
	p.do(evQuiet, b)
	p.do(evJobDone, b)
})

// voted is an initial state in which C has acknowledged a commit of A. B lacks this commit and has
// voted.
var voted = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evWrite, a)
	p.do(evReceive, c)
	p.castBallot(b)
})

// leaderHostReset is an initial state in which C has acknowledged a commit of A, but nobody has
// acknowledged A's next commit. A's host was reset.
var leaderHostReset = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evWrite, a)
	p.do(evReceive, c)
	p.do(evWrite, a)
	p.do(evReboot, a)
})

// givingUp is an initial state in which C has acknowledged a commit of A. A's PostgreSQL has died,
// and A is about to release its leadership.
var givingUp = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evWrite, a)
	p.do(evReceive, c)
	p.do(evKill, a)
	p.do(evTick, a)
})

// elected is an initial state in which B has taken over and is about to open. A does not know this.
var elected = scriptedStart((*model).steadyWorld, func(p *player) {
	p.castBallot(b)
	p.castBallot(c)
	p.do(evView, b)
	p.do(evApply, b, 0)
})

// oldTail is an initial state in which A has two commits that nobody acknowledged. B led the second
// epoch, and C has acknowledged a commit of B. Then B's PostgreSQL died. A is back. It found no
// leader to be rewound to, and has voted.
var oldTail = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evWrite, a)
	p.do(evWrite, a)
	p.castBallot(b)
	p.castBallot(c)
	p.runCalm(b, c)
	p.do(evReboot, a)
	p.do(evWrite, b)
	p.runCalm(c)
	p.do(evKill, b)
	p.do(evTick, b)
	p.do(evView, a)
	p.castBallot(a)
})

// shrinking is an initial state in which A has noticed that C is missing. A's change of the cohort
// is under way, and B has voted.
var shrinking = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evMisses, a, c)
	p.do(evJobDone, a)
	p.castBallot(b)
})

// rewinding is an initial state in which C has acknowledged a commit of A, and now leads the second
// epoch. A has another commit that nobody acknowledged, and is about to rewind. B has not seen the
// new epoch.
var rewinding = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evWrite, a)
	p.do(evReceive, c)
	p.do(evWrite, a)
	p.castBallot(b)
	p.castBallot(c)
	p.runCalm(c)
	p.do(evReboot, a)
	p.do(evView, a)
	p.do(evRenewal, c) // a member copies data only from a leader that it has seen alive
	p.runCalm(c)
	p.do(evView, a)
})

// olderDisk is an initial state in which only C has acknowledged a commit. C has published its
// position. Then C's host came back with an older disk.
var olderDisk = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evWrite, a)
	p.do(evReceive, c)
	p.do(evQuiet, c)
	p.do(evJobDone, c)
	p.do(evOlderDisk, c)
})

// olderDiskLateRenewal is like olderDisk, but C has not voted, and a renewal that A sent before the
// commit is still under way.
var olderDiskLateRenewal = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evRenewal, a)
	p.do(evWrite, a)
	p.do(evReceive, c)
	p.updateNode(p.w, c, func(n *node) { n.publishedLSN = n.pg.wal.end() })
	p.do(evOlderDisk, c)
})

// startedBlind is an initial state in which only B has acknowledged a commit of A, and B's host was
// reset. B's PostgreSQL was started before B could read the DCS. It waits for no standby and
// accepts no session. C has voted.
var startedBlind = scriptedStart((*model).steadyWorld, func(p *player) {
	p.do(evWrite, a)
	p.do(evReceive, b)
	p.do(evReboot, b)
	p.do(evTick, b)
	p.do(evClosed, b)
	p.castBallot(c)
})

// pausedWithoutServer is an initial state: an operator has paused the cluster, C has acknowledged a
// commit of A, and A's PostgreSQL was stopped.
var pausedWithoutServer = scriptedStart((*model).steadyWorld, func(p *player) {
	p.setPaused(p.w, true)
	p.runCalm(a, b, c)
	p.do(evRenewal, a)
	p.runCalm(a, b, c)
	p.do(evWrite, a)
	p.do(evReceive, c)
	p.do(evKill, a)
	p.do(evTick, a)
})

// pausedHostReset is like pausedWithoutServer, but A's host was reset.
var pausedHostReset = scriptedStart(pausedWithoutServer, func(p *player) {
	p.do(evReboot, a)
	p.do(evView, a)
})

// lowering is an initial state in which A has released its leadership for B, as an operator asked.
// B has taken over and does not know it yet. B has a higher setting than the configuration asks
// for.
var lowering = scriptedStart(
	steadyWithOperation(cluster.Operation{Kind: cluster.Switchover, From: "A", To: "B"}),
	func(p *player) {
		p.updateNode(p.w, b, func(n *node) { n.pg.hasHigherSettings = true })
		p.do(evView, a)
		p.do(evApply, a, 3)
		p.do(evAnswer, a, 3)
		p.do(evApply, a, 0)
		p.do(evView, b)
		p.do(evApply, b, 0)
	},
)

// restarting is an initial state in which C has acknowledged a commit of A. A has stopped
// PostgreSQL and has released its leadership for itself, because an operator asked for a restart in
// place.
var restarting = scriptedStart(
	steadyWithOperation(restartInPlace),
	func(p *player) {
		p.do(evWrite, a)
		p.do(evReceive, c)
		p.do(evView, a)
		p.do(evApply, a, 3)
		p.do(evAnswer, a, 3)
		p.do(evApply, a, 0)
	},
)
