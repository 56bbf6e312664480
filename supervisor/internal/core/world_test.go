// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// world is a small cluster with a virtual clock. Every node runs the real core on simple models of
// the DCS and PostgreSQL. The simulator has the same model of PostgreSQL. One step is ten
// milliseconds. Every run is deterministic.
type world struct {
	now   cluster.Instant
	dcs   register
	nodes []*node
	out   strings.Builder
	// violations are the violations of the invariants that were found.
	violations []string
	// cutPlan returns the part of a plan that is executed. If it is nil, the whole plan is
	// executed.
	cutPlan func(Plan) Plan
	// acked is the WAL of the primary that last acknowledged commits, as the WAL was at that
	// moment. It is set only with quorum durability.
	acked pgmodel.WAL
	// histories counts the database systems and timelines that have begun.
	histories int
	patroni   cluster.Patroni
}

const step = 10 * cluster.Millisecond

// register models the DCS.
type register struct {
	down bool
	rev  cluster.Revision
	keys map[string]entry
}

type entry struct {
	record cluster.Record
	rev    cluster.Revision
}

// node is one member.
type node struct {
	name   string
	policy Policy
	state  State
	engine operation.Engine
	o      Observation
	wake   cluster.Instant
	rule   cluster.RuleID
	pg     pgmodel.Server
	plugin pgmodel.Plugin  // of PostgreSQL
	armed  cluster.Instant // when the deadman kills PostgreSQL
	job    *running
	// up says that the host runs. frozen says that its supervisor is suspended. cut says that the
	// host is disconnected from all others and from the DCS. With loseAnswers, the DCS applies the
	// commits of this node, but the answers are lost.
	up, frozen, cut, loseAnswers bool
	// starved says that no process gets to run, while the kernel works.
	starved bool
	defects defects
	// patroni says that a Patroni runs on the host.
	patroni bool
	// refused says that PostgreSQL on other members refuses replication connections from this node.
	refused bool
	// stale says that the host gets no new views of the DCS.
	stale bool
	// dcsless says that the host is disconnected from the DCS only. apart names another host that
	// this host cannot reach.
	dcsless bool
	// uncopyable says that copying data to this node fails. dull says that a promotion never ends.
	// stubborn says that PostgreSQL applies new settings only after a restart. slotless says that it
	// cannot create replication slots.
	uncopyable, dull, stubborn, slotless bool
	// lingers says that the plugin reports the end of a stop a second after PostgreSQL has ended.
	// unstartable says that PostgreSQL does not start.
	lingers, unstartable bool
	// unclean says that every stop of PostgreSQL ends as a crash.
	unclean bool
	// slow is how long each long action takes, if not 0. workDone counts the progress of such actions.
	slow     cluster.Span
	workDone uint64
	// locked says that the standby accepts no connections until it is started with a leader as its
	// upstream.
	locked bool
	apart  string
	// deaf says that the host receives nothing. mute says that everything that the host sends is
	// lost. gone says that the supervisor has ended and the host refuses connections to it.
	deaf, mute, gone bool
	// blockedSince says since when a firewall has blocked health checks of this host; 0 is not at all.
	blockedSince cluster.Instant
	// streamed is when WAL last arrived.
	streamed cluster.Instant
	ears     arrived
	boots    int
	// pools says that the node has a pooler. stuck is the reason why the pooler cannot hold clients
	// back. answered says that the pooler has answered.
	pools, answered bool
	stuck           string
	// routes is what the routers were last told, as text.
	routes string
}

type running struct {
	action Action
	ends   cluster.Instant
}

func newWorld(names ...string) *world {
	w := &world{dcs: register{keys: map[string]entry{}}, now: cluster.Instant(cluster.Second)}
	for i, name := range names {
		n := &node{name: name, up: true, policy: Policy{
			Self: Self{
				Name:     name,
				Instance: "i-" + name,
				Token:    "t-" + name + "-0",
				API:      name + ":8008",
				Host:     name,
				Port:     5432,
				Priority: 1,
			},
			TTL: 3 * cluster.Second, DriftPPM: 10_000, MaximumLag: 1 << 20, StopPatience: 2 * cluster.Second, StartTimeout: 60 * cluster.Second,
			Reclone: true,
		}}
		n.pg.PID = 100 * (i + 1)
		w.nodes = append(w.nodes, n)
	}
	return w
}

func (w *world) node(name string) *node {
	i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.name == name })
	return w.nodes[i]
}

// run advances the clock for a while, or until a condition holds.
func (w *world) run(d cluster.Span, until func() bool) {
	for end := w.now.Add(d); w.now < end; {
		w.now = w.now.Add(step)
		for _, n := range w.nodes {
			w.live(n)
		}
		w.stream()
		w.speak()
		for _, n := range w.nodes {
			if n.up && !n.frozen && (w.now >= n.wake || w.changed(n)) {
				w.turn(n)
			}
		}
		w.check()
		if until != nil && until() {
			return
		}
	}
}

// live applies what happens on a host without its supervisor: the deadman fires, and a running job
// ends.
func (w *world) live(n *node) {
	if n.pg.Running && n.armed != 0 && w.now >= n.armed {
		w.say("%s: the deadman kills PostgreSQL", n.name)
		n.kill()
	}
	if n.job != nil && w.now >= n.job.ends && !n.pg.DiskHangs && (!n.dull || n.job.action.Kind != ActPromote) {
		w.finish(n)
	}
}

// kill ends PostgreSQL.
func (n *node) kill() {
	n.pg.Kill()
	n.armed = 0
}

// shutDown stops PostgreSQL on request.
func (n *node) shutDown() {
	n.pg.Clean = n.pg.Clean || n.pg.Running && !n.unclean
	n.kill()
}

// newHistory numbers the database systems and timelines.
func (w *world) newHistory() int {
	w.histories++
	return w.histories
}

// changed reports whether the node has something to process before its next wake-up.
func (w *world) changed(n *node) bool {
	return len(n.o.Finished) > 0 || len(n.o.Committed) > 0 ||
		w.reaches(n) && (n.o.View == nil || n.o.View.Revision != w.dcs.rev)
}

func (w *world) reaches(n *node) bool {
	return !w.dcs.down && !n.cut && !n.dcsless && !n.deaf && !n.mute
}

// unreachedFrom returns the nodes whose REST interfaces accept no connection from a node.
func (w *world) unreachedFrom(n *node) (out []Unreached) {
	for _, m := range w.nodes {
		if m != n && m.blockedSince != 0 {
			out = append(out, Unreached{m.name, m.blockedSince})
		}
	}
	return out
}

// turn runs one tick of a supervisor.
func (w *world) turn(n *node) {
	if w.reaches(n) && !n.stale {
		n.o.View = w.view()
		n.o.View.Patroni.RunsHere = n.patroni
	}
	n.o.Now, n.o.Wall, n.o.WatchdogReady = w.now, int64(w.now), !n.policy.Self.CannotFence
	n.o.Postgres = w.report(n)
	n.o.Deadman = Deadman{Present: n.pg.Running, ArmedUntil: n.armed}
	n.o.Heard, n.o.Probe = n.ears.all(), n.ears.probe
	n.o.Unreached, n.o.SelfTest = w.unreachedFrom(n), w.selfTest(n)
	n.o.Poolers.Any = n.pools
	n.o.Job = nil
	if n.job != nil {
		n.o.Job = &Job{Kind: n.job.action.Kind, Epoch: n.job.action.Epoch}
	}
	s, plan, reason := n.engine.Decide(n.state, n.o, n.policy)
	n.o.Finished, n.o.Committed = nil, nil
	n.state = s
	if reason.Rule != n.rule {
		n.rule = reason.Rule
		w.say("%s %s: %s", n.name, reason.Rule, reason.Sentence)
	}
	if w.cutPlan != nil {
		plan = w.cutPlan(plan)
	}
	for _, a := range plan {
		w.execute(n, a)
	}
	n.wake = NextWakeup(s, n.o, n.policy)
	if n.answered {
		n.wake, n.answered = w.now, false
	}
}

func (w *world) execute(n *node, a Action) {
	switch a.Kind {
	case ActCommit:
		w.commit(n, a.Commit)
	case ActFence:
		n.job = nil
		n.kill()
	case ActCancel:
		n.o.Finished = append(n.o.Finished, Finished{Kind: n.job.action.Kind, At: w.now, Outcome: OutcomeUnknown, Message: "cancelled"})
		n.job = nil
	case ActArm:
		if n.pg.Running {
			n.armed = a.Until
		}
	case ActDisarm:
		n.armed = 0
	case ActPromise:
		w.promise(n, a.Promise)
	case ActHoldBack:
		n.o.Poolers.Held, n.o.Poolers.Stuck, n.answered = a.Operation, n.stuck, true
		w.say("%s: clients wait", n.name)
	case ActLetGo:
		n.o.Poolers = Poolers{}
		w.say("%s: clients go on, to %s", n.name, a.Routes.Primary.Name)
	case ActRoute:
		w.routed(n, *a.Routes)
	case ActExit:
	case ActRefuse:
		w.say("%s refuses: %s", n.name, a.Message)
		n.frozen = true
	default:
		if n.job == nil {
			w.begin(n, a)
		}
	}
}

// begin begins a job.
func (w *world) begin(n *node, a Action) {
	n.job = &running{action: a, ends: w.now.Add(duration(a.Kind))}
	if n.lingers && a.Kind == ActStop {
		n.job.ends = w.now.Add(cluster.Second)
		n.shutDown()
	}
	if n.slow != 0 && a.Kind != ActApply && a.Kind != ActFollow && a.Kind != ActDetach {
		n.job.ends = w.now.Add(n.slow)
	}
}

// routed writes new routes to the transcript.
func (w *world) routed(n *node, r Routes) {
	primary := "none"
	if r.Primary != nil {
		primary = r.Primary.Name
	}
	var replicas []string
	for _, e := range r.Replicas {
		replicas = append(replicas, e.Name)
	}
	told := fmt.Sprintf("primary %s, replicas %v", primary, replicas)
	if told != n.routes {
		n.routes = told
		w.say("%s: routers are told: %s", n.name, told)
	}
}

func duration(k ActionKind) cluster.Span {
	switch k {
	case ActPromote:
		return 50 * cluster.Millisecond
	case ActStart:
		return 200 * cluster.Millisecond
	case ActBootstrap, ActClone, ActRewind:
		return cluster.Second
	}
	return 100 * cluster.Millisecond
}

// commit applies a transaction at once. The node gets the answer at its next tick, unless answers
// are lost.
func (w *world) commit(n *node, c *Commit) {
	done := Committed{Purpose: c.Purpose, Leader: c.Leader(), Cohort: c.Cohort(), Outcome: OutcomeRefused}
	switch {
	case !w.reaches(n):
	case !w.dcs.holds(c.Compares), takesOver(c) && w.patroni.Leader != "":
		done.Conflict = true
	default:
		if takesOver(c) {
			w.patroni = cluster.Patroni{} // the transaction takes Patroni's leader key
		}
		done.Outcome, done.Revision = OutcomeDone, w.dcs.apply(c.Writes)
		if n.loseAnswers {
			done.Outcome, done.Revision = OutcomeUnknown, 0
		}
	}
	n.o.Committed = append(n.o.Committed, done)
}

// takesOver reports whether a transaction begins a new epoch.
func takesOver(c *Commit) bool {
	return slices.ContainsFunc(c.Writes, func(w cluster.Write) bool { return w.Key == cluster.KeyEpoch })
}

func (r *register) holds(cs []cluster.Compare) bool {
	return !slices.ContainsFunc(cs, func(c cluster.Compare) bool { return r.keys[c.Key].rev != c.Rev })
}

// lastHistory returns the history record of the highest epoch.
func (r *register) lastHistory() (last cluster.History) {
	for _, e := range r.keys {
		if h, ok := e.record.(cluster.History); ok && h.Epoch > last.Epoch {
			last = h
		}
	}
	return last
}

func (r *register) apply(ws []cluster.Write) cluster.Revision {
	r.rev++
	for _, x := range ws {
		r.keys[x.Key] = entry{x.Record, r.rev}
	}
	return r.rev
}

// forget deletes every key.
func (r *register) forget() {
	r.rev++
	r.keys = map[string]entry{}
}

func fetch[T any](r register, key string) cluster.Versioned[T] {
	e := r.keys[key]
	v, _ := e.record.(T)
	return cluster.Versioned[T]{Value: v, Rev: e.rev}
}

func (w *world) view() *cluster.View {
	r := w.dcs
	v := &cluster.View{
		Revision: r.rev, AskedAt: w.now, SeenAt: w.now, Patroni: w.patroni,
		Identity: fetch[cluster.Identity](
			r,
			cluster.KeyIdentity,
		), Config: fetch[cluster.Config](r, cluster.KeyConfig), Epoch: fetch[cluster.EpochRecord](r, cluster.KeyEpoch),
		Leader: fetch[cluster.Leader](
			r,
			cluster.KeyLeader,
		), Cohort: fetch[cluster.Cohort](r, cluster.KeyCohort), Operation: fetch[cluster.Operation](r, cluster.KeyOperation),
		Reinits: fetch[cluster.Reinits](r, cluster.KeyReinits), Restart: fetch[cluster.RollingRestart](r, cluster.KeyRestart),
		Schedule: fetch[cluster.Schedule](r, cluster.KeySchedule), Past: fetch[cluster.PastOperations](r, cluster.KeyPast),
		Procedure: fetch[cluster.Procedure](r, cluster.KeyProcedure),
		Settings:  fetch[cluster.ClusterSettings](r, cluster.KeySettings),
	}
	for _, k := range slices.Sorted(maps.Keys(r.keys)) {
		switch {
		case strings.HasPrefix(k, cluster.KeyMembers):
			v.Members = append(v.Members, fetch[cluster.Member](r, k))
		case strings.HasPrefix(k, cluster.KeyBallots):
			v.Ballots = append(v.Ballots, fetch[cluster.Ballot](r, k))
		case strings.HasPrefix(k, cluster.KeyHistory):
			v.History = append(v.History, fetch[cluster.History](r, k))
		}
	}
	return v
}

// report returns what the PostgreSQL plugin would report.
func (w *world) report(n *node) *Postgres {
	session := n.pg.AcceptsSessions()
	pg := n.plugin.Report(&n.pg, session)
	pg.At, pg.Stalled = w.now, n.pg.DiskHangs && n.pg.Running && (n.pg.Primary || n.job != nil)
	if n.slow != 0 && n.job != nil && !n.dull {
		n.workDone++
	}
	pg.WorkDone = n.workDone
	if n.defects.backlog && n.pg.Upstream == "a" && w.source(n) != nil {
		pg.LSN += 1 << 30
	}
	switch up := n.pg.Upstream; {
	case !session:
	case n.pg.Primary:
		pg.Senders = w.senders(n)
	case w.source(n) != nil && !w.node(up).starved:
		pg.Receiver = &Receiver{Status: "streaming", Host: up, End: n.pg.WAL.End}
		n.streamed = w.now
	case up != "" && (w.node(up).deaf || w.node(up).mute || w.node(up).starved) && w.now.Sub(n.streamed) < 5*cluster.Second:
		pg.Receiver = &Receiver{Status: "streaming", Host: up, End: n.pg.WAL.End, Silence: w.now.Sub(n.streamed)}
	}
	return pg
}

func (w *world) senders(n *node) []Sender {
	var out []Sender
	for _, m := range w.nodes {
		if w.source(m) == n {
			out = append(out, Sender{Member: m.name, State: "streaming", Flush: m.pg.WAL.End})
		}
	}
	return out
}

// source returns the node from which a standby really streams. It returns nil if the standby cannot
// stream.
func (w *world) source(n *node) *node {
	if n.refused || !n.up || !n.pg.Running || n.pg.Primary || n.pg.Upstream == "" {
		return nil
	}
	up := w.node(n.pg.Upstream)
	if !w.linked(n, up) || !up.pg.Running || !up.pg.Primary || up.pg.FellShort || !up.pg.WAL.Contains(n.pg.WAL) {
		return nil
	}
	return up
}

// stream copies WAL from the primaries to their standbys.
func (w *world) stream() {
	for _, n := range w.nodes {
		if up := w.source(n); up != nil {
			n.pg.WAL, n.pg.Streamed, n.pg.UnreadableFrom = up.pg.WAL, true, 0
		}
	}
}

// finish applies the effect of a job that has ended.
func (w *world) finish(n *node) {
	a := n.job.action
	n.job = nil
	done := Finished{Kind: a.Kind, Epoch: a.Epoch, At: w.now, Outcome: OutcomeDone}
	if why := w.do(n, a); why != "" {
		done.Outcome, done.Message = OutcomeRefused, why
	}
	n.o.Finished = append(n.o.Finished, done)
}

// keepsRunning returns why a standby is not stopped for a rewind or copy. It is empty if the
// standby is stopped.
func (w *world) keepsRunning(n *node, a Action) string {
	switch {
	case a.Peer == nil:
		return ""
	case n.refused || !w.linked(n, w.node(a.Peer.Name)):
		return a.Peer.Name + " refuses replication"
	case !a.Replace && n.pg.Upstream == a.Peer.Name && w.node(a.Peer.Name).pg.WAL.Contains(n.pg.WAL):
		return "can stream again"
	}
	return ""
}

func (w *world) do(n *node, a Action) string {
	pg := &n.pg
	if n.refused && (a.Kind == ActClone || a.Kind == ActRewind) {
		return a.Peer.Name + " refuses replication"
	}
	switch a.Kind {
	case ActBootstrap:
		*pg = pgmodel.NewServer(pg.PID, uint64(7000+len(n.name)), w.newHistory())
	case ActClone:
		from := w.node(a.Peer.Name)
		if n.uncopyable {
			return "directory /srv/ts exists but is not empty"
		}
		if !w.linked(n, from) || !from.pg.Running {
			return "connection refused"
		}
		w.say("%s: copied from %s", n.name, from.name)
		*pg = pgmodel.CopyOf(&from.pg, pg.PID)
	case ActStart:
		if n.unstartable {
			return "invalid value for parameter"
		}
		n.start(a)
	case ActStop:
		if why := w.keepsRunning(n, a); why != "" {
			return why
		}
		n.shutDown()
	case ActPromote:
		if !pg.Running {
			return "not running"
		}
		if pg.CheckClaim(a.Elected, pg.AcceptsSessions()) {
			pg.Promote(a.Timeline, w.newHistory())
			n.setSyncNames(a)
		}
		if pg.FellShort {
			return "replayed less than claimed"
		}
	case ActApply:
		if n.stubborn {
			return "settings did not come into force"
		}
		n.setSyncNames(a)
		if n.slotless {
			return "all replication slots are in use"
		}
	case ActDetach:
		pg.Upstream = ""
		if !pg.AcceptsSessions() && n.plugin.StandaloneStartOf(pg) == nil {
			n.kill() // PostgreSQL cannot be detached while it runs
		}
	case ActRewind:
		return w.rewind(n, w.node(a.Peer.Name))
	case ActFollow:
		if n.stubborn {
			return "settings did not come into force"
		}
		pg.Follow(a.Peer.Name)
	}
	return ""
}

// start starts PostgreSQL as a standby.
func (n *node) start(a Action) {
	n.pg.Start(peerName(a.Peer), a.Sync.String(), a.Leads)
	n.pg.SyncProven = true
	n.stubborn, n.locked = false, n.locked && a.Peer == nil
	if a.Peer == nil {
		n.plugin.Standalone = &pgmodel.StandaloneStart{PID: n.pg.PID, SyncNames: n.pg.SyncNames}
	}
	if !n.locked {
		n.pg.BecomeReady()
	}
}

// setSyncNames tells PostgreSQL which standbys commits wait for. This is in force at once.
func (n *node) setSyncNames(a Action) {
	n.pg.SyncNames, n.pg.SyncProven, n.pg.SyncBarrier = a.Sync.String(), true, n.pg.WAL.End
}

func (w *world) rewind(n, source *node) string {
	if !w.linked(n, source) || !source.pg.Primary {
		return "connection refused"
	}
	if !source.pg.WAL.Contains(n.pg.WAL) {
		w.say("%s: WAL that diverged is kept and undone", n.name)
	}
	n.pg.Rewind(source.pg.WAL, 0)
	return ""
}

func peerName(p *Peer) string {
	if p == nil {
		return ""
	}
	return p.Name
}

// write adds some WAL to every writable primary.
func (w *world) write() {
	for _, n := range w.nodes {
		if n.up && n.pg.Running && n.pg.Primary && !n.pg.DiskHangs {
			n.pg.WAL.End += 1000
		}
	}
}

// check checks the invariant that at most one PostgreSQL of a database system is writable.
func (w *world) check() {
	if w.nodes[0].policy.Quorum {
		w.checkQuorum()
		return
	}
	open := map[uint64][]string{} // by system identifier
	for _, n := range w.nodes {
		if n.up && n.pg.Running && n.pg.Primary {
			open[n.pg.SystemID] = append(open[n.pg.SystemID], n.name)
		}
		if names := open[n.pg.SystemID]; len(names) > 1 {
			w.violations = append(w.violations, fmt.Sprintf("%s two writable primaries: %v", w.now.Sub(0), names))
		}
	}
}

func (w *world) say(format string, args ...any) {
	fmt.Fprintf(&w.out, "%9s  %s\n", w.now.Sub(0), fmt.Sprintf(format, args...))
}

// primary returns the name of the writable node. With quorum durability, it returns the node that
// acknowledges commits. It is empty when there is none.
func (w *world) primary() string {
	for _, n := range w.nodes {
		if n.up && n.pg.Running && n.pg.Primary && (!n.policy.Quorum || w.acknowledges(n)) {
			return n.name
		}
	}
	return ""
}

// healthy reports whether there is one primary and all other nodes stream from it.
func (w *world) healthy() bool {
	p := w.primary()
	for _, n := range w.nodes {
		if p == "" || n.name != p && (w.source(n) == nil || n.pg.Upstream != p) {
			return false
		}
	}
	return !w.nodes[0].policy.Quorum || w.settledQuorum()
}
