// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"reflect"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// input is something that happens to a node and makes it tick.
type input struct {
	kind inputKind
	arg  int
	view id
}

type inputKind uint8

const (
	inNothing inputKind = iota
	inView
	// inDone, inConflict and inUnknown end the commit in the lane arg.
	inDone
	inConflict
	inUnknown
	// inJobDone, inJobRefused and inJobUnknown end the job.
	inJobDone
	inJobRefused
	inJobUnknown
	inQuiet
	inHears
	// inMisses says that the leader loses sight of the standby arg. inMeets says that the leader
	// sees all standbys again.
	inMisses
	inMeets
	inRenewalDue
	inDeadline
)

// outcomes contains the outcomes of jobs.
var outcomes = map[inputKind]core.Outcome{
	inJobDone: core.OutcomeDone, inJobRefused: core.OutcomeRefused, inJobUnknown: core.OutcomeUnknown,
}

// stepKey contains everything on which the result of a step depends.
type stepKey struct {
	node      id
	in        input
	published [maxNodes]id
	history   id
}

// stepResult is the result of a step: the new node, the history records that it writes, and the
// rules by which it acted.
type stepResult struct {
	node    id
	records []core.Commit
	rules   []string
}

// stepNode gives an input to a node and lets the node tick until nothing changes.
func (m *model) stepNode(w *world, i int, in input) []string {
	key := stepKey{node: w.nodes[i], in: in, history: w.history}
	for j := range m.bounds.Nodes {
		key.published[j] = m.nodes.get(w.nodes[j]).published
	}
	r, ok := m.steps[key]
	if !ok {
		r = m.runNode(key)
		m.steps[key] = r
	}
	w.nodes[i] = r.node
	rules := r.rules
	for _, c := range r.records {
		if m.writeHistory(w, c) {
			rules = append(slices.Clone(rules), m.stepNode(w, i, input{})...)
		}
	}
	return rules
}

// writeHistory writes a history record. It returns false if the epoch is over, or if the record
// exists.
func (m *model) writeHistory(w *world, c core.Commit) bool {
	s := m.stores.get(w.store)
	if c.Compares[0] != (cluster.Compare{Key: cluster.KeyEpoch, Rev: s.epoch.Rev}) {
		return false
	}
	h := c.Writes[0].Record.(cluster.History)
	have := *m.history.get(w.history)
	if slices.ContainsFunc(have, func(x cluster.History) bool { return x.Epoch == h.Epoch }) {
		return false
	}
	h.Lineage, h.Rule, h.Reason, h.At = "", "", "", 0
	w.history = m.history.idOf(append(slices.Clone(have), h))
	return true
}

// maxTicks is how often a node may tick until nothing changes.
const maxTicks = 12

// runNode lets a node tick until nothing changes.
func (m *model) runNode(key stepKey) stepResult {
	n := *m.nodes.get(key.node)
	key.published[n.self] = 0
	t := &nodeRun{model: m, key: key, node: &n}
	t.takeInput(key.in)
	for range maxTicks {
		before := n
		t.tick()
		if len(t.o.Finished) == 0 && len(t.o.Committed) == 0 && reflect.DeepEqual(before, n) {
			return stepResult{m.nodes.idOf(n), t.records, t.rules}
		}
	}
	panic("node does not come to rest: " + t.rules[len(t.rules)-1])
}

// nodeRun is a node while it ticks.
type nodeRun struct {
	*model
	key     stepKey
	node    *node
	o       core.Observation
	records []core.Commit
	rules   []string
}

// takeInput puts an input into the observation or into the state of the node.
func (t *nodeRun) takeInput(in input) {
	n := t.node
	switch in.kind {
	case inView:
		t.seeStore(in.view)
	case inDone, inConflict, inUnknown:
		t.endCommit(in)
	case inJobDone, inJobRefused, inJobUnknown:
		t.o.Finished = append(
			t.o.Finished,
			core.Finished{Kind: n.job.kind, Epoch: n.job.epoch, At: now, Outcome: outcomes[in.kind]},
		)
		n.job = job{}
	case inQuiet:
		n.leaderSilent, n.state = true, ageState(n.state)
		if t.bounds.Gone {
			n.state.LeaderSeen.At = fresh // the leader still renews its leadership
		}
	case inHears:
		n.leaderSilent = false
		n.markAllPresent()
		n.state.LeaderSeen.At = fresh
	case inMisses:
		n.markAbsent(names[in.arg])
	case inMeets:
		n.markAllPresent()
	case inRenewalDue:
		n.state.Hold.RenewedAt = due
	case inDeadline:
		n.state.Hold.RenewedAt, n.state.Hold.Deadline = past, past
	}
}

// seeStore shows the store to the node.
func (t *nodeRun) seeStore(view id) {
	n := t.node
	if n.hasView && t.stores.get(n.view).epoch.Rev != t.stores.get(view).epoch.Rev {
		n.leaderSilent = false
	}
	n.hasView, n.view = true, view
}

// endCommit ends the commit of a lane. After a successful write of the leader record, a node may
// act before it reads the store again. After any other successful write it first reads the store;
// in this model it does so at once.
func (t *nodeRun) endCommit(in input) {
	l := &t.node.lanes[in.arg]
	c := t.commits.get(l.commit)
	a := core.Committed{Purpose: c.Purpose, Leader: c.Leader(), Cohort: c.Cohort(), Outcome: core.OutcomeUnknown}
	switch in.kind {
	case inDone:
		a.Outcome, a.Revision = core.OutcomeDone, l.rev
		if c.Purpose != core.CommitLeader {
			t.seeStore(in.view)
		}
	case inConflict:
		a.Outcome, a.Conflict = core.OutcomeRefused, true
	}
	*l = lane{}
	t.o.Committed = append(t.o.Committed, a)
}

// markAbsent makes a standby look as if it had been absent for a long time.
func (n *node) markAbsent(name string) {
	n.state.Members, n.state.Synced = slices.Clone(n.state.Members), slices.Clone(n.state.Synced)
	for i, x := range n.state.Members {
		if x.Name == name {
			n.state.Members[i].At = past
		}
	}
	for i, x := range n.state.Synced {
		if x.Name == name {
			n.state.Synced[i].At = past
		}
	}
}

// markAllPresent makes all supervisors look present.
func (n *node) markAllPresent() {
	n.state.Members = slices.Clone(n.state.Members)
	for i := range n.state.Members {
		n.state.Members[i].At = fresh
	}
}

// tick calls core.Decide once and carries out what happens at once.
func (t *nodeRun) tick() {
	n, o := t.node, &t.o
	p := t.policyOf(n)
	t.updateObservation(p)
	before := n.state
	if t.mutant.Observe != nil {
		t.mutant.Observe(n, o)
	}
	s, plan, reason := core.Observe(before, *o, p).Decide(intents(names[n.self])[n.intent].Intent)
	if t.mutant.Decided != nil {
		plan = t.mutant.Decided(before, *o, &s, plan)
	}
	if reason.Rule == "S-208" {
		n.intent = 0 // restarts take no time here, so the standby would restart without end
	}
	o.Finished, o.Committed = nil, nil
	n.state = canonicalState(s)
	if !t.bounds.LostTail { // it only repeats the position then
		n.state.Reached = cluster.Position{}
	}
	if n.pg.hasHigherSettings { // the core needs the cause to decide about a restart before PostgreSQL opens
		n.state.TakenFor = s.TakenFor
	}
	if n.hasView && o.View.Revision >= n.state.LastCommit {
		n.state.LastCommit = 0 // every later view contains this commit
	}
	t.noteRule(reason, plan)
	for _, a := range plan {
		t.executeAction(a)
	}
	n.pg.renumberPIDs(&n.state)
}

// renumberPIDs changes the process ids of postmasters, so that there are only two different ones.
// Otherwise the number of states would have no limit.
func (p *postgres) renumberPIDs(s *core.State) {
	same := p.pid == s.PromotedPID
	p.pid = 1
	if s.PromotedPID != 0 {
		s.PromotedPID = 1
		if !same {
			p.pid = 2
		}
	}
}

// updateObservation updates what the node sees.
func (t *nodeRun) updateObservation(p core.Policy) {
	n, o := t.node, &t.o
	o.Now, o.Wall, o.WatchdogReady = now, 0, !n.cannotFence
	silent := n.leaderSilent && !t.bounds.Stalled
	o.Postgres = n.pg.pluginReport(silent)
	o.SelfTest = core.SelfTest{At: now, PostmasterPID: o.Postgres.PostmasterPID}
	if t.bounds.Defective.has(n.self) {
		o.SelfTest.Defect, o.SelfTest.RestartCures = cluster.Defect{Cause: cluster.DefectLogin}, true
	}
	o.Job, o.View, o.Heard, o.Probe = nil, nil, nil, core.Probe{}
	if n.job.kind != "" {
		o.Job = &core.Job{Kind: n.job.kind, Epoch: n.job.epoch}
	}
	if !n.hasView {
		return
	}
	o.View = t.stores.get(n.view).viewOf(t.memberRecords(), *t.history.get(t.key.history))
	leader := o.View.Leader.Value.Holder
	if leader == "" || leader == p.Self.Name {
		return
	}
	o.Probe = core.Probe{Name: leader, Since: past}
	beat := core.Heartbeat{Name: leader, Epoch: o.View.Epoch.Value.Epoch, SentAt: now}
	switch {
	case !silent:
		o.Probe.AnsweredAt, beat.Open, beat.Stalled = now, true, n.leaderSilent
	case t.bounds.Gone:
		o.Probe.AnsweredAt, beat.Gone = now-cluster.Instant(cluster.Second), true
	default:
		return
	}
	o.Heard = []core.Heard{{Name: leader, At: now, Heartbeat: beat}}
}

func (t *nodeRun) memberRecords() []cluster.Versioned[cluster.Member] {
	var out []cluster.Versioned[cluster.Member]
	for j := range t.bounds.Nodes {
		of := t.key.published[j]
		if j == t.node.self {
			of = t.node.published
		}
		r := *t.members.get(of)
		if j == t.node.self {
			r.LSN, r.Replayed = t.node.publishedLSN, t.node.publishedLSN
		}
		if r.Name != "" {
			out = append(out, cluster.Versioned[cluster.Member]{Value: r, Rev: 1})
		}
	}
	return out
}

// noteRule adds the rule and its actions to the story, unless they repeat the last line.
func (t *nodeRun) noteRule(r core.Reason, plan core.Plan) {
	line := string(r.Rule)
	for _, a := range plan {
		switch {
		case a.Kind == core.ActCommit && a.Commit.Purpose == core.CommitMember:
		case a.Kind == core.ActCommit:
			line += " " + describeCommit(*a.Commit)
		default:
			line += " " + string(a.Kind)
			if a.Kind == core.ActApply || a.Kind == core.ActPromote {
				line += "(" + a.Sync.String() + ")"
			}
		}
	}
	if len(t.rules) == 0 || t.rules[len(t.rules)-1] != line {
		t.rules = append(t.rules, line)
	}
}
