// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// event is one thing that happens.
type event struct {
	kind      eventKind
	node, arg int
}

type eventKind uint8

const (
	// These events happen in a healthy cluster. Their order is the one in which the cluster becomes
	// healthy soonest.
	evApply eventKind = iota // the store applies the commit in the node's lane arg
	evAnswer
	evJobDone
	evView
	evReceive
	evTick
	// These events are steps in between, and everything that goes wrong.
	evJobStep
	evConflict
	evWrite
	evQuiet
	evHears
	evMisses
	evMeets
	evRenewal
	evDeadline
	evLostAnswer
	evStray
	evJobLost
	evLate
	evKill
	evCrash
	evForgetful
	evReboot
	evOlderDisk
	evClosed
	evRefused
	evByHand
	evResume
	evIntent // the intent of the node becomes the one with the number arg
)

// isHealthy reports whether the event also happens in a cluster in which nothing goes wrong.
func (e event) isHealthy() bool { return e.kind <= evTick }

// pack returns the event as one number.
func (e event) pack() uint32 { return uint32(e.kind)<<24 | uint32(e.node)<<20 | uint32(e.arg) }

func unpackEvent(x uint32) event {
	return event{kind: eventKind(x >> 24), node: int(x >> 20 & 15), arg: int(x & 0xfffff)}
}

// forEachEvent calls yield with every event that may happen next.
func (m *model) forEachEvent(w *world, yield func(event)) {
	for _, c := range *m.strays.get(w.strays) {
		if m.mayApply(w, c) {
			yield(event{kind: evStray, arg: int(c)})
		}
	}
	if s := m.stores.get(w.store); s.paused {
		m.pauseEvents(w, s, yield)
	}
	l := &m.ledgers[w.ledger]
	for i := range m.bounds.Nodes {
		n := m.nodes.get(w.nodes[i])
		m.storeEvents(w, i, n, l, yield)
		m.jobEvents(w, i, n, l, yield)
		m.walEvents(w, i, n, l, yield)
		m.timeEvents(i, n, l, yield)
		if int(l.intents) < m.bounds.Intents {
			intentEvents(i, n, yield)
		}
		if int(l.crashes) < m.bounds.Crashes {
			m.crashEvents(i, n, yield)
		}
	}
}

// pauseEvents yields what an operator may do in a paused cluster: end the pause, and start the
// stopped PostgreSQL of the leader.
func (m *model) pauseEvents(w *world, s *store, yield func(event)) {
	yield(event{kind: evResume})
	if s.leader.Value.Released {
		return
	}
	i := indexOf(s.leader.Value.Holder)
	if pg := &m.nodes.get(w.nodes[i]).pg; !pg.running && pg.wasOpen {
		yield(event{evByHand, i, 0})
	}
}

// storeEvents yields the events of the store: commits, their answers, and new views.
func (m *model) storeEvents(w *world, i int, n *node, l *ledger, yield func(event)) {
	for j, x := range n.lanes {
		switch {
		case !x.busy:
		case x.applied:
			yield(event{evAnswer, i, j})
		case !m.comparesHold(m.stores.get(w.store), x.commit):
			yield(event{evConflict, i, j})
		case m.mayApply(w, x.commit):
			yield(event{evApply, i, j})
		}
		if x.busy && int(l.lost) < m.bounds.Lost {
			yield(event{evLostAnswer, i, j})
		}
	}
	if !n.hasView || n.view != w.store {
		yield(event{evView, i, 0})
	}
	yield(event{evTick, i, 0})
}

// mayApply reports whether the bounds of the search leave room for a commit.
func (m *model) mayApply(w *world, of id) bool {
	c := m.commits.get(of)
	for _, x := range c.Writes {
		switch r := x.Record.(type) {
		case cluster.EpochRecord:
			return r.Epoch <= m.bounds.Epochs
		case cluster.Ballot:
			return int(m.ledgers[w.ledger].votes) < m.bounds.Votes
		}
	}
	return true
}

// jobEvents yields the ways in which a call of the plugin can continue or end.
func (m *model) jobEvents(w *world, i int, n *node, l *ledger, yield func(event)) {
	if n.pg.latePromotion.kind != "" {
		yield(event{evLate, i, 0})
	}
	j := n.job
	if j.kind == "" || (j.kind == core.ActClone || j.kind == core.ActRewind) && int(l.repairs) >= m.bounds.Repairs {
		return
	}
	yield(event{evJobDone, i, 0})
	if j.phase < j.phaseCount() && (j.kind == core.ActApply || j.kind == core.ActPromote) {
		yield(event{evJobStep, i, 0})
	}
	if int(l.lost) < m.bounds.Lost {
		yield(event{evJobLost, i, 0})
	}
	if m.bounds.Refusals > 0 {
		yield(event{evRefused, i, 0})
	}
}

// walEvents yields writes of clients and steps of replication. It also yields the event after which
// PostgreSQL accepts no session.
func (m *model) walEvents(w *world, i int, n *node, l *ledger, yield func(event)) {
	if n.pg.primary && !n.pg.fellShort && int(l.commits) < m.bounds.Commits {
		yield(event{evWrite, i, 0})
	}
	if n.pg.running && !n.pg.closed && int(l.closed) < m.bounds.Closed {
		yield(event{evClosed, i, 0})
	}
	if n.pg.streaming && len(m.nodes.get(w.nodes[n.pg.upstream]).pg.wal) > len(n.pg.wal) {
		yield(event{evReceive, i, 0})
	}
}

// timeEvents yields the events that a clock or a long silence causes.
func (m *model) timeEvents(i int, n *node, l *ledger, yield func(event)) {
	stale := slices.ContainsFunc(
		n.state.Members,
		func(x core.MemberSeen) bool { return x.At == past && x.Name != names[i] },
	)
	if !n.isLeader() {
		if int(l.suspicions) < m.bounds.Suspicions && !n.leaderSilent {
			yield(event{evQuiet, i, 0})
		}
		if int(l.returns) < m.bounds.Returns && n.leaderSilent {
			yield(event{evHears, i, 0})
		}
		return
	}
	for j, x := range n.state.Members {
		if x.Name != names[i] && x.At != past && int(l.absences) < m.bounds.Absences {
			yield(event{evMisses, i, indexOf(n.state.Members[j].Name)})
		}
	}
	if stale {
		yield(event{evMeets, i, 0})
	}
	if n.state.Hold.RenewedAt == fresh && int(l.renewals) < m.bounds.Renewals {
		yield(event{evRenewal, i, 0})
	}
	if n.state.Hold.Deadline == later && int(l.deadlines) < m.bounds.Deadlines {
		yield(event{evDeadline, i, 0})
	}
}

// crashEvents yields the ways in which processes and hosts can fail.
func (m *model) crashEvents(i int, n *node, yield func(event)) {
	if n.pg.running {
		yield(event{evKill, i, 0})
	}
	yield(event{evCrash, i, 0})
	if n.pg.standalone && n.pg.closed {
		yield(event{evForgetful, i, 0})
	}
	yield(event{evReboot, i, 0})
	if m.bounds.Disks > 0 {
		yield(event{evOlderDisk, i, 0})
	}
}

// playEvent plays an event and everything that follows from it at once. It returns the rules by
// which the node ticked, and the invariant that was violated, if any.
func (m *model) playEvent(w *world, e event) (rules []string, bad string) {
	rules, bad = m.applyEvent(w, e)
	if bad == "" {
		bad = m.applyConsequences(w)
	}
	return rules, bad
}

func (m *model) applyEvent(w *world, e event) (rules []string, bad string) {
	i := e.node
	n := m.nodes.get(w.nodes[i])
	tick := func(k inputKind) []string { return m.stepNode(w, i, input{kind: k, arg: e.arg}) }
	switch e.kind {
	case evApply:
		bad = m.applyCommit(w, n.lanes[e.arg].commit)
		m.applyNodeOp(w, i, localOp{kind: opApplied, lane: int8(e.arg), rev: m.stores.get(w.store).rev})
	case evStray:
		bad = m.applyCommit(w, id(e.arg))
	case evAnswer:
		rules = m.stepNode(w, i, input{kind: inDone, arg: e.arg, view: w.store})
	case evConflict:
		rules = tick(inConflict)
	case evLostAnswer:
		m.updateLedger(w, func(l *ledger) { l.lost++ })
		m.abandonCommit(w, n.lanes[e.arg])
		rules = tick(inUnknown)
	case evView:
		rules = m.stepNode(w, i, input{kind: inView, view: w.store})
	case evTick:
		rules = tick(inNothing)
	case evQuiet:
		m.updateLedger(w, func(l *ledger) { l.suspicions++ })
		rules = tick(inQuiet)
	case evHears:
		m.updateLedger(w, func(l *ledger) { l.returns++ })
		rules = tick(inHears)
	case evMisses:
		m.updateLedger(w, func(l *ledger) { l.absences++ })
		rules = tick(inMisses)
	case evMeets:
		rules = tick(inMeets)
	case evRenewal:
		m.updateLedger(w, func(l *ledger) { l.renewals++ })
		rules = tick(inRenewalDue)
	case evDeadline:
		m.updateLedger(w, func(l *ledger) { l.deadlines++ })
		rules = tick(inDeadline)
	case evWrite:
		m.applyNodeOp(w, i, localOp{kind: opAppend, record: commitRecord(int(m.ledgers[w.ledger].commits))})
		m.updateLedger(w, func(l *ledger) { l.commits++ })
	case evReceive:
		m.applyNodeOp(w, i, localOp{kind: opAppend, record: m.nodes.get(w.nodes[n.pg.upstream]).pg.wal[len(n.pg.wal)]})
		rules = tick(inNothing)
	default:
		return m.applyDisturbance(w, e)
	}
	return rules, bad
}

// applyDisturbance plays the ends of jobs, and the failures of processes and hosts.
func (m *model) applyDisturbance(w *world, e event) (rules []string, bad string) {
	i := e.node
	n := m.nodes.get(w.nodes[i])
	switch e.kind {
	case evJobDone:
		if n.job.kind == core.ActClone || n.job.kind == core.ActRewind {
			m.updateLedger(w, func(l *ledger) { l.repairs++ })
		}
		in, bad := m.finishJob(w, i)
		if bad != "" {
			return nil, bad
		}
		return m.stepNode(w, i, input{kind: in}), ""
	case evJobStep:
		var ok bool
		if ok, bad = m.runJobPhase(w, i, n.job); ok {
			m.advanceJob(w, i)
		}
	case evJobLost:
		m.updateLedger(w, func(l *ledger) { l.lost++ })
		m.applyNodeOp(w, i, localOp{kind: opStopJob})
		rules = m.stepNode(w, i, input{kind: inJobUnknown})
	case evRefused:
		rules = m.stepNode(w, i, input{kind: inJobRefused})
	case evClosed:
		m.updateLedger(w, func(l *ledger) { l.closed++ })
		m.applyNodeOp(w, i, localOp{kind: opClose})
		rules = m.stepNode(w, i, input{})
	case evLate:
		_, bad = m.runJobPhase(w, i, n.pg.latePromotion)
	case evKill:
		m.updateLedger(w, func(l *ledger) { l.crashes++ })
		m.applyNodeOp(w, i, localOp{kind: opKill})
	case evByHand:
		epoch := m.stores.get(w.store).epoch.Value.Epoch
		m.updateNode(w, i, func(n *node) { n.pg.startByHand(epoch) })
	case evResume:
		m.setPaused(w, false)
	case evIntent:
		m.updateLedger(w, func(l *ledger) { l.intents++ })
		m.updateNode(w, i, func(n *node) { n.intent = e.arg })
		rules = m.stepNode(w, i, input{})
	case evCrash, evForgetful, evReboot, evOlderDisk:
		m.updateLedger(w, func(l *ledger) { l.crashes++ })
		for _, x := range n.lanes {
			m.abandonCommit(w, x)
		}
		ends := map[eventKind]opKind{
			evCrash: opCrash, evForgetful: opForgetful, evReboot: opReboot, evOlderDisk: opOlderDisk,
		}
		m.applyNodeOp(w, i, localOp{kind: ends[e.kind]})
	default:
		panic("event")
	}
	return rules, bad
}

// setPaused pauses the cluster, or ends the pause.
func (m *model) setPaused(w *world, paused bool) {
	s := *m.stores.get(w.store)
	s.rev++
	s.paused = paused
	w.store = m.stores.idOf(s)
}

// applyCommit lets the store apply a commit whose compares hold.
func (m *model) applyCommit(w *world, of id) string {
	c := m.commits.get(of)
	old := m.stores.get(w.store)
	for _, x := range c.Writes {
		switch r := x.Record.(type) {
		case cluster.EpochRecord:
			if r.Epoch != old.epoch.Value.Epoch+1 {
				return "I4: an epoch was left out or began twice"
			}
			if op := old.operation.Value; op.State == cluster.Pending && op.Force && op.To == c.Leader().Holder {
				m.updateLedger(w, func(l *ledger) { l.lossyEpoch = r.Epoch })
			}
		case cluster.Ballot:
			m.updateLedger(w, func(l *ledger) { l.votes++ })
		}
	}
	w.store = m.stores.idOf(old.withWrites(c.Writes))
	return ""
}
