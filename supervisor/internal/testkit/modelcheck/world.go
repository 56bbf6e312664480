// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// world is the whole cluster at one moment. It contains only the ids of its parts, so worlds can be
// compared.
type world struct {
	nodes   [maxNodes]id
	store   id
	history id
	// strays contains commits whose senders no longer wait for the answer. The store may still
	// apply them.
	strays id
	ledger id
}

// localOp is a change of one node that does not need a tick. Each kind uses only the fields that
// its comment names. The others are 0, so that equal changes are equal values.
type localOp struct {
	kind    opKind
	standby int8
	lane    int8
	record  byte
	end     cluster.LSN
	rev     cluster.Revision
}

type opKind uint8

const (
	opStream      opKind = iota // WAL streams from the upstream, whose WAL ends at end
	opStopStream                // WAL does not stream any more
	opAck                       // standby has acknowledged the WAL up to end
	opAppend                    // PostgreSQL writes or receives the WAL record
	opKill                      // PostgreSQL is killed
	opCrash                     // the supervisor is killed and started again
	opForgetful                 // the same, and the plugin no longer knows how it started PostgreSQL
	opReboot                    // the host is restarted
	opApplied                   // the store has applied the commit in lane, with revision rev
	opDetach                    // the standby gives up its upstream
	opName                      // the synchronous_standby_names of the present job are written
	opSettle                    // every process of PostgreSQL uses the new names
	opPromote                   // the present job promotes PostgreSQL
	opPromoteLate               // a promotion whose call was lost takes effect
	opAdvance                   // the present job reaches its next phase
	opStopJob                   // the call of the present job is lost, but may take effect later
	opOlderDisk                 // the host is restarted with an older copy of its disk
	opClose                     // PostgreSQL accepts no sessions any more
)

// localKey contains everything on which the result of a local change depends.
type localKey struct {
	node id
	op   localOp
}

// applyNodeOp changes a node of a world.
func (m *model) applyNodeOp(w *world, i int, op localOp) {
	key := localKey{w.nodes[i], op}
	to, ok := m.locals[key]
	if !ok {
		n := *m.nodes.get(key.node)
		n.applyOp(op)
		if (op.kind == opCrash || op.kind == opForgetful || op.kind == opReboot) && m.mutant.Restart != nil {
			m.mutant.Restart(&n.state.Durable)
		}
		to = m.nodes.idOf(n)
		m.locals[key] = to
	}
	w.nodes[i] = to
}

// updateNode replaces a node of a world.
func (m *model) updateNode(w *world, i int, change func(*node)) {
	n := *m.nodes.get(w.nodes[i])
	change(&n)
	w.nodes[i] = m.nodes.idOf(n)
}

// updateLedger replaces the ledger of a world.
func (m *model) updateLedger(w *world, change func(*ledger)) {
	l := m.ledgers[w.ledger]
	change(&l)
	w.ledger = m.ledgerOf(l)
}

// ledgerOf returns the id of a ledger.
func (m *model) ledgerOf(l ledger) id {
	i, ok := m.ledgerIDs[l]
	if !ok {
		i = id(len(m.ledgers))
		m.ledgerIDs[l] = i
		m.ledgers = append(m.ledgers, l)
	}
	return i
}

// abandonCommit keeps a commit that is under way although its sender no longer waits for the
// answer.
func (m *model) abandonCommit(w *world, l lane) {
	if !l.busy || l.applied {
		return
	}
	set := append(slices.Clone(*m.strays.get(w.strays)), l.commit)
	slices.Sort(set)
	w.strays = m.strays.idOf(slices.Compact(set))
}

// dropDeadCommits removes the abandoned commits that can never be applied any more.
func (m *model) dropDeadCommits(w *world) {
	set := *m.strays.get(w.strays)
	s := m.stores.get(w.store)
	dead := func(c id) bool { return !m.comparesHold(s, c) }
	if slices.ContainsFunc(set, dead) {
		w.strays = m.strays.idOf(slices.DeleteFunc(slices.Clone(set), dead))
	}
}

// applyConsequences lets everything happen that follows at once from the state of the world.
// Standbys that can stream do so. Commits that may be acknowledged are acknowledged.
func (m *model) applyConsequences(w *world) string {
	m.dropDeadCommits(w)
	for i := range m.bounds.Nodes {
		m.updateStream(w, i)
	}
	for i := range m.bounds.Nodes {
		if bad := m.acknowledgeCommits(w, i); bad != "" {
			return bad
		}
	}
	return m.checkInvariants(w)
}

// updateStream updates whether a standby streams from its upstream, and what the upstream knows
// about the standby.
func (m *model) updateStream(w *world, i int) {
	n := m.nodes.get(w.nodes[i])
	fed, end := false, cluster.LSN(0)
	if n.pg.running && !n.pg.primary && n.pg.upstream != nobody {
		up := m.nodes.get(w.nodes[n.pg.upstream])
		fed, end = up.pg.running && up.pg.primary && !up.pg.fellShort && up.pg.wal.hasPrefix(n.pg.wal), up.pg.wal.end()
		if fed && up.pg.acks[i] != n.pg.wal.end() {
			m.applyNodeOp(w, n.pg.upstream, localOp{kind: opAck, standby: int8(i), end: n.pg.wal.end()})
		}
	}
	switch {
	case fed == n.pg.streaming:
	case fed:
		m.applyNodeOp(w, i, localOp{kind: opStream, end: end})
	default:
		m.applyNodeOp(w, i, localOp{kind: opStopStream})
	}
}

// acknowledgeCommits acknowledges all commits that a primary may release.
func (m *model) acknowledgeCommits(w *world, i int) string {
	pg := &m.nodes.get(w.nodes[i]).pg
	if !pg.primary {
		return ""
	}
	set := releasableCommits(pg)
	l := &m.ledgers[w.ledger]
	if set&^l.acked[pg.openedIn] == 0 || l.isLossAccepted(pg.openedIn) {
		return ""
	}
	bad := ""
	m.updateLedger(w, func(l *ledger) { bad = l.noteAcknowledged(pg.openedIn, i, set&^l.acked[pg.openedIn]) })
	return bad
}

// releasableCommits returns the commits of the primary's own epoch that the primary may release by
// any of the values that its processes have.
func releasableCommits(pg *postgres) uint8 {
	var set uint8
	weakest := pg.weakestSyncSet()
	for at := len(pg.wal) - 1; at >= 0 && pg.wal[at]&0x80 == 0; at-- {
		end := pg.wal[:at+1].end()
		var have nodeSet
		for j, ack := range pg.acks {
			if ack >= end {
				have = have.with(j)
			}
		}
		if weakest.isSatisfiedBy(have) {
			set |= 1 << (pg.wal[at] - 1)
		}
	}
	return set
}

// applyOp carries out a local change of a node.
func (n *node) applyOp(op localOp) {
	pg := &n.pg
	switch op.kind {
	case opStream:
		pg.streaming, pg.upstreamEnd, pg.readable = true, op.end, 0
	case opStopStream:
		pg.streaming = false
	case opAck:
		pg.acks[op.standby] = op.end
	case opAppend:
		pg.wal += wal([]byte{op.record})
	case opKill:
		pg.kill()
	case opCrash:
		n.stopJob()
		n.crash()
	case opForgetful:
		n.stopJob()
		n.crash()
		n.forgetStart()
	case opReboot:
		n.reboot()
	case opDetach:
		pg.upstream, pg.streaming = nobody, false
	case opName:
		pg.setSyncNames(n.job.names)
	case opSettle:
		pg.dropOlderNames()
	case opPromote:
		pg.promote(n.self, n.job)
	case opPromoteLate:
		pg.promote(n.self, pg.latePromotion)
	case opClose:
		pg.closed, n.state.PositionUnknownSince = true, past
	case opOlderDisk:
		n.reboot()
		pg.wal = pg.wal[:len(pg.wal)-len(pg.wal.tail())]
	case opAdvance:
		n.job.phase++
	case opStopJob:
		j := n.job
		n.stopJob()
		n.job = j
	case opApplied:
		n.lanes[op.lane].applied, n.lanes[op.lane].rev = true, op.rev
	}
}
