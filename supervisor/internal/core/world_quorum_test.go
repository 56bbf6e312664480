// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// arrived contains the messages that a node received from the others.
type arrived struct {
	heard map[string]Heard
	probe Probe
}

// makeQuorum gives every node quorum durability. Commits wait for k standbys. If fewer standbys are
// fit, commits wait for fewer, but never for fewer than least.
func (w *world) makeQuorum(k, least int) {
	for _, n := range w.nodes {
		n.policy.Quorum, n.policy.SyncStandbys, n.policy.MinSync, n.policy.SuspectAfter = true, k, least, 800*cluster.Millisecond
	}
}

// speak delivers the heartbeats of every supervisor and probes the PostgreSQL servers that the core
// wants to probe.
func (w *world) speak() {
	for _, n := range w.nodes {
		if !n.up || n.frozen {
			continue
		}
		n.probe(w)
		n.alone(w)
		n.noticeSilence(w)
		b, ok := HeartbeatToSend(n.state, n.o, n.policy)
		if !ok {
			continue
		}
		b.SentAt = w.now
		for _, m := range w.nodes {
			if m != n && w.passes(n, m) && (w.now/cluster.Instant(step))%20 == 0 {
				w.answer(m, n)
				h := m.ears.of(n.name)
				old := h.Heartbeat
				old.SentAt = b.SentAt
				if old != b || b.Ask > 0 {
					m.wake = w.now
				}
				h.At, h.Heartbeat = w.now, b
				m.ears.heard[n.name] = h
			}
		}
	}
}

// answer confirms to the sender of a heartbeat that the heartbeat arrived.
func (w *world) answer(m, n *node) {
	if w.passes(m, n) {
		h := n.ears.of(m.name)
		h.Answered = w.now
		n.ears.heard[m.name] = h
	}
}

// alone wakes a leader whose heartbeats have not been answered for a while.
func (n *node) alone(w *world) {
	var last cluster.Instant
	for _, h := range n.ears.heard {
		last = max(last, h.Answered)
	}
	if last != 0 && w.now == last.Add(n.policy.AloneAfter()/step*step+step) {
		n.wake = w.now
	}
}

// noticeSilence wakes a standby whose leader has missed a heartbeat.
func (n *node) noticeSilence(w *world) {
	if !n.policy.Quorum || n.o.View == nil {
		return
	}
	if last := n.ears.heard[n.o.View.Leader.Value.Holder].At; last != 0 && w.now == last.Add(n.policy.ProbeAfter()/step*step+step) {
		n.wake = w.now
	}
}

func (a *arrived) of(name string) Heard {
	if a.heard == nil {
		a.heard = map[string]Heard{}
	}
	h := a.heard[name]
	h.Name = name
	return h
}

// all returns the last messages, sorted by the name of the sender.
func (a *arrived) all() []Heard {
	var out []Heard
	for _, h := range a.heard {
		out = append(out, h)
	}
	slices.SortFunc(out, func(x, y Heard) int { return strings.Compare(x.Name, y.Name) })
	return out
}

// probe probes the PostgreSQL that the core wants to probe.
func (n *node) probe(w *world) {
	who := MemberToProbe(n.state, n.o, n.policy)
	if who == nil {
		n.ears.probe = Probe{}
		return
	}
	if n.ears.probe.Name != who.Name {
		n.ears.probe = Probe{Name: who.Name, Since: w.now}
	}
	if m := w.node(who.Name); w.linked(n, m) {
		n.ears.probe.HostAnsweredAt = w.now
		if m.pg.Running && !m.starved {
			n.ears.probe.AnsweredAt = w.now
		}
	}
	switch m := w.node(who.Name); {
	case !w.linked(n, m) || !m.gone:
		n.ears.probe.RefusedSince = 0
	case n.ears.probe.RefusedSince == 0:
		n.ears.probe.RefusedSince, n.wake = w.now, w.now
	}
}

// linked reports whether messages pass between two nodes in both directions.
func (w *world) linked(a, b *node) bool { return w.passes(a, b) && w.passes(b, a) }

func (w *world) passes(from, to *node) bool {
	return from.up && to.up && !from.cut && !to.cut && from.apart != to.name && to.apart != from.name && !from.mute &&
		!to.deaf
}

// promise delivers a promise to its leader.
func (w *world) promise(n *node, p *Promise) {
	if m := w.node(p.To); w.linked(n, m) {
		h := m.ears.of(n.name)
		h.Promise = *p
		m.ears.heard[n.name] = h
		m.wake = w.now
	}
}

// acknowledges reports whether a primary acknowledges commits now: enough of the standbys that it
// waits for stream from it.
func (w *world) acknowledges(n *node) bool {
	if !n.up || !n.pg.Running || !n.pg.Primary || n.pg.FellShort {
		return false
	}
	names := pgmodel.ParseSyncNames(n.pg.SyncNames)
	for _, m := range w.nodes {
		if w.source(m) == n && names.Lists(m.name) {
			names.K--
		}
	}
	return names.K <= 0
}

// checkQuorum checks the invariant of quorum durability: at most one primary acknowledges commits,
// and it has all commits that were acknowledged before.
func (w *world) checkQuorum() {
	var acking []string
	for _, n := range w.nodes {
		if !w.acknowledges(n) {
			continue
		}
		acking = append(acking, n.name)
		if !n.pg.WAL.Contains(w.acked) {
			w.violations = append(w.violations, fmt.Sprintf("%s %s lacks what was acknowledged", w.now.Sub(0), n.name))
		}
		w.acked = n.pg.WAL
	}
	if len(acking) > 1 {
		w.violations = append(w.violations, fmt.Sprintf("%s two primaries acknowledge: %v", w.now.Sub(0), acking))
	}
}

// settledQuorum reports whether both the cohort record and PostgreSQL ask for all standbys.
func (w *world) settledQuorum() bool {
	c := fetch[cluster.Cohort](w.dcs, cluster.KeyCohort).Value
	p := w.node(w.primary())
	names := pgmodel.ParseSyncNames(p.pg.SyncNames)
	return len(c.Members) == len(w.nodes) && c.K == p.policy.SyncStandbys && names.K == c.K && len(names.Names) == len(w.nodes)-1
}
