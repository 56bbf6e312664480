// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcsmodel"
)

// A leader with asynchronous durability that goes on without the DCS (core.Policy.Failsafe) depends
// on time. So this search is separate from the others: time passes in steps, on clocks that run at
// different speeds. Between two steps, one event may happen. The search tries every event at every
// step, up to a number of events.

const (
	outageStep  = 500 * cluster.Millisecond
	outageNodes = 3
)

// clockRates are by how many millionths each clock is fast. The leader has the slowest clock. Two
// clocks differ by as much as the configuration allows.
var clockRates = [outageNodes]int64{-5_000, 5_000, 0}

// member is a member in an outage. Its fields are exported so that fmt prints them without calling
// their methods.
type member struct {
	State core.State
	// View is the DCS as the member last read it. The revision is 0 if this process has not read it.
	View      cluster.View
	Heard     []core.Heard
	Finished  []core.Finished
	Committed []core.Committed
	// Started says that the supervisor runs. Asleep says that it does not run during this step.
	Started, Asleep bool
	// NoDCS says that the member does not reach the DCS. Late is the last change of the leader record
	// that the member sent since then. The DCS may still apply it.
	NoDCS bool
	Late  []core.Commit
	// Cut says that the member does not reach the other members.
	Cut   bool
	Boots int

	Running, Primary, WasOpen bool
	PID                       int
	Upstream                  string
	Timeline                  cluster.Timeline
	Armed                     cluster.Instant
}

// outage is a world of this search.
type outage struct {
	Step    int
	Store   cluster.View
	Members [outageNodes]member
	// Left is how many events may still happen.
	Left int
}

// outageSearch is a search for a broken promise. Its worlds are those of one step.
type outageSearch struct {
	mutant Mutant
	broken string
}

// clock returns the time that the clock of a member shows.
func (w *outage) clock(i int) cluster.Instant {
	passed := int64(w.Step) * int64(outageStep) / 1_000_000 * (1_000_000 + clockRates[i])
	return cluster.Instant(100*cluster.Second) + cluster.Instant(passed)
}

// clone returns a copy that shares nothing that changes.
func (w *outage) clone() *outage {
	c := *w
	for i := range c.Members {
		c.Members[i].Heard = slices.Clone(c.Members[i].Heard)
	}
	return &c
}

// pass lets one step of time pass. Then all members act until nothing changes.
func (s *outageSearch) pass(w *outage) {
	w.Step++
	for i := range w.Members {
		if m := &w.Members[i]; m.Armed != 0 && w.clock(i) >= m.Armed {
			m.kill()
		}
	}
	for range 40 {
		busy := false
		for i := range w.Members {
			if m := &w.Members[i]; m.Started && !m.Asleep && s.tick(w, i) {
				busy = true
			}
		}
		if !busy {
			for i := range w.Members {
				w.Members[i].Asleep = false
			}
			return
		}
	}
	panic("the members do not come to rest")
}

// tick lets a supervisor decide once. It reports whether another tick is necessary.
func (s *outageSearch) tick(w *outage, i int) (busy bool) {
	m := &w.Members[i]
	now := w.clock(i)
	if !m.NoDCS {
		m.View = w.Store
		m.View.AskedAt, m.View.SeenAt = now, now
	}
	o := core.Observation{
		Now: now, WatchdogReady: true, Postgres: w.report(i), Heard: m.Heard, Finished: m.Finished, Committed: m.Committed,
		Deadman: core.Deadman{Present: m.Running, ArmedUntil: m.Armed},
	}
	if m.View.Revision != 0 {
		v := m.View
		o.View = &v
	}
	m.Finished, m.Committed = nil, nil
	if s.mutant.Observe != nil {
		s.mutant.Observe(nil, &o)
	}
	p := outagePolicy(i, m.Boots)
	state, plan, _ := core.Decide(m.State, o, p)
	if s.mutant.Decided != nil {
		plan = s.mutant.Decided(m.State, o, &state, plan)
	}
	m.State = state
	for _, a := range plan {
		busy = s.execute(w, i, a) || busy
	}
	return w.speak(i, o, p) || busy
}

// execute carries out an action. It reports whether the action changed anything.
func (s *outageSearch) execute(w *outage, i int, a core.Action) bool {
	m := &w.Members[i]
	switch a.Kind {
	case core.ActCommit:
		return s.commit(w, i, *a.Commit)
	case core.ActPromise:
		to := indexOf(a.Promise.To)
		if w.linked(i, to) {
			w.Members[to].heardFrom(names[i]).Promise = *a.Promise
		}
		return true
	case core.ActArm:
		m.Armed = a.Until
		return true
	case core.ActDisarm:
		m.Armed = 0
		return true
	case core.ActFence:
		m.kill()
		return true
	case core.ActStop:
		m.kill()
	case core.ActStart:
		m.Running, m.WasOpen, m.Upstream = true, false, ""
		m.PID++
		if a.Peer != nil {
			m.Upstream = a.Peer.Name
		}
	case core.ActFollow:
		m.Upstream = a.Peer.Name
	case core.ActPromote:
		m.Primary, m.Upstream, m.Timeline = true, "", a.Timeline+1
	case core.ActRewind, core.ActClone:
		m.WasOpen, m.Timeline = false, w.Members[indexOf(a.Peer.Name)].Timeline
	case core.ActApply, core.ActCheckpoint:
	default:
		panic("action " + string(a.Kind))
	}
	m.Finished = append(m.Finished, core.Finished{Kind: a.Kind, Epoch: a.Epoch, At: w.clock(i), Outcome: core.OutcomeDone})
	return true
}

// commit sends a transaction to the DCS.
func (s *outageSearch) commit(w *outage, i int, c core.Commit) bool {
	m := &w.Members[i]
	if m.NoDCS {
		if c.Purpose == core.CommitLeader {
			m.Late = []core.Commit{c}
		}
		return false
	}
	done := core.Committed{Purpose: c.Purpose, Leader: c.Leader(), Cohort: c.Cohort(), Outcome: core.OutcomeDone}
	if !s.apply(w, i, c) {
		done.Outcome, done.Conflict = core.OutcomeRefused, true
	}
	done.Revision = w.Store.Revision
	m.Committed = append(m.Committed, done)
	return true
}

// apply applies a transaction if its compares hold. If the transaction begins a new epoch, no other
// member may count on its leadership any more.
func (s *outageSearch) apply(w *outage, by int, c core.Commit) bool {
	for _, x := range c.Compares {
		if dcsmodel.RevisionOf(&w.Store, x.Key) != x.Rev {
			return false
		}
	}
	before := w.Store.Epoch.Value.Epoch
	w.Store.Revision++
	for _, x := range c.Writes {
		dcsmodel.PutRecord(&w.Store, x.Record)
	}
	if w.Store.Epoch.Value.Epoch == before {
		return true
	}
	for j := range w.Members {
		if m := &w.Members[j]; j != by && m.Primary && m.State.Hold.Valid(w.clock(j)) {
			s.broken = fmt.Sprintf("%s takes over while the primary of %s counts on its leadership", names[by], names[j])
		}
	}
	return true
}

// speak delivers the heartbeat of a leader that asks for promises. The leader sends the heartbeat
// to the members that it knows.
func (w *outage) speak(i int, o core.Observation, p core.Policy) (busy bool) {
	b, ok := core.HeartbeatToSend(w.Members[i].State, o, p)
	if !ok || b.Ask == 0 {
		return false
	}
	b.SentAt = o.Now
	for j := range w.Members {
		knows := slices.Contains(w.Members[i].State.Memory.Members, names[j])
		if j == i || !knows || !w.linked(i, j) || !w.Members[j].Started {
			continue
		}
		if h := w.Members[j].heardFrom(names[i]); h.Heartbeat != b {
			h.At, h.Heartbeat, busy = w.clock(j), b, true
		}
	}
	return busy
}

func (w *outage) linked(i, j int) bool { return !w.Members[i].Cut && !w.Members[j].Cut }

// heardFrom returns the entry of another member. It adds the entry if there is none.
func (m *member) heardFrom(name string) *core.Heard {
	i, found := slices.BinarySearchFunc(m.Heard, name, func(h core.Heard, n string) int { return strings.Compare(h.Name, n) })
	if !found {
		m.Heard = slices.Insert(m.Heard, i, core.Heard{Name: name})
	}
	return &m.Heard[i]
}

func (m *member) kill() {
	m.WasOpen = m.WasOpen || m.Primary
	m.Running, m.Primary, m.Armed = false, false, 0
}

// report returns what the PostgreSQL plugin reports. All members have the same WAL.
func (w *outage) report(i int) *core.Postgres {
	m := &w.Members[i]
	pg := &core.Postgres{
		At: w.clock(i), Status: cluster.StatusRunning, Role: cluster.RoleStandby, Empty: !m.Running, SystemID: systemID,
		Timeline: m.Timeline, LSN: 100, Replayed: 100, PostmasterPID: m.PID, Launched: m.Running, Upstream: m.Upstream,
		Checkpointed: true, SyncSettled: true,
	}
	if m.Primary || m.WasOpen {
		pg.Role = cluster.RolePrimary
	}
	if !m.Running {
		pg.Status = cluster.StatusStopped
		return pg
	}
	if up := indexOf(m.Upstream); up >= 0 && w.Members[up].Primary && w.linked(i, up) {
		m.Timeline = w.Members[up].Timeline
		pg.Timeline, pg.Receiver = m.Timeline, &core.Receiver{Status: "streaming", Host: m.Upstream, End: 100}
	}
	return pg
}

func outagePolicy(i, boots int) core.Policy {
	return core.Policy{
		Self: core.Self{
			Name: names[i], Instance: "i-" + names[i], Token: fmt.Sprintf("t-%s%d", names[i], boots), Host: names[i],
			Port: 5432, Priority: 1,
		},
		TTL: ttl, DriftPPM: 10_000, Failsafe: true, MaximumLag: 1 << 20, StopPatience: 2 * cluster.Second,
		StartTimeout: 60 * cluster.Second, Reclone: true,
	}
}

// key identifies a world. Equal worlds have equal keys.
func (w *outage) key() [sha256.Size]byte { return sha256.Sum256(fmt.Appendf(nil, "%v", *w)) }
