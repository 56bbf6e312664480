// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// peers is what a supervisor knows about the other supervisors. It also contains the probe of one
// member's PostgreSQL.
type peers struct {
	heard []core.Heard // sorted by name
	probe core.Probe
	// heartbeat is the heartbeat that the supervisor repeats. It is nil if the supervisor sends
	// none. heartbeatVersion counts the changes of the heartbeat. When it changes, the repetition
	// of the old heartbeat ends.
	heartbeat        *core.Heartbeat
	heartbeatVersion int
	// sentHeartbeats contains the heartbeats that this process has sent, by the time of sending. A
	// promise must answer one of them.
	sentHeartbeats map[cluster.Instant]bool
	// nextReport is when the supervisor asks for the next report of PostgreSQL while a probe is
	// under way. silenceNoted is the leader's last heartbeat before a silence that has already
	// caused a tick.
	nextReport   cluster.Instant
	silenceNoted cluster.Instant
}

const (
	probeEvery = 100 * cluster.Millisecond
	freshEvery = 200 * cluster.Millisecond
)

// talkToPeers sends heartbeats and promises to the other supervisors, as the last tick decided. It
// also begins or ends the probe of a member's PostgreSQL.
func (w *world) talkToPeers(h *host, o core.Observation) {
	l := h.supervisor
	w.updateHeartbeat(h, l, o)
	switch peer := core.MemberToProbe(l.state, o, h.policy); {
	case peer == nil:
		l.peers.probe = core.Probe{}
	case peer.Name != l.peers.probe.Name:
		l.peers.probe = core.Probe{Name: peer.Name, Since: w.hostClock(h)}
		w.probePostgres(h, l, peer.Name)
	case o.Now >= l.peers.nextReport:
		l.peers.nextReport = o.Now.Add(freshEvery)
		w.sendReport(h)
	}
}

// updateHeartbeat updates the heartbeat that is repeated. A changed heartbeat is sent at once.
func (w *world) updateHeartbeat(h *host, l *supervisor, o core.Observation) {
	b, ok := core.HeartbeatToSend(l.state, o, h.policy)
	switch {
	case !ok:
		l.peers.heartbeat = nil
		l.peers.heartbeatVersion++
	case l.peers.heartbeat == nil || *l.peers.heartbeat != b:
		l.peers.heartbeat = &b
		l.peers.heartbeatVersion++
		w.repeatHeartbeat(h, l, l.peers.heartbeatVersion)
	}
}

// repeatHeartbeat sends a heartbeat to all other members, and repeats this after the heartbeat
// interval.
func (w *world) repeatHeartbeat(h *host, l *supervisor, n int) {
	if h.supervisor != l || l.peers.heartbeatVersion != n || l.peers.heartbeat == nil {
		return
	}
	if h.frozen == 0 {
		b := *l.peers.heartbeat
		b.SentAt = w.hostClock(h)
		if l.peers.sentHeartbeats == nil {
			l.peers.sentHeartbeats = map[cluster.Instant]bool{}
		}
		l.peers.sentHeartbeats[b.SentAt] = true
		for _, m := range w.hosts {
			if m != h {
				w.sendDatagram(h, m, func() { w.receiveHeartbeat(m, b) })
			}
		}
	}
	w.after(h.policy.HeartbeatInterval(), func() { w.repeatHeartbeat(h, l, n) })
}

// receiveHeartbeat handles a heartbeat that arrives. A heartbeat that says nothing new does not
// cause a tick.
func (w *world) receiveHeartbeat(m *host, b core.Heartbeat) {
	l := m.supervisor
	if l == nil {
		return
	}
	note := func() {
		x := l.peers.memberEntry(b.Name)
		x.At, x.Heartbeat = w.hostClock(m), b
		w.answerHeartbeat(m, b)
	}
	old := l.peers.memberEntry(b.Name).Heartbeat
	old.SentAt = b.SentAt
	if old == b && b.Ask == 0 && m.frozen == 0 {
		note()
		return
	}
	w.deliver(m, l, note)
}

// answerHeartbeat tells the sender of a heartbeat that the heartbeat arrived.
func (w *world) answerHeartbeat(m *host, b core.Heartbeat) {
	from := w.host(b.Name)
	w.sendDatagram(m, from, func() {
		if l := from.supervisor; l != nil && l.peers.sentHeartbeats[b.SentAt] {
			x := l.peers.memberEntry(m.name)
			x.Answered = max(x.Answered, b.SentAt)
		}
	})
}

// sendPromise sends a promise to a leader. If a leader gets several promises of one member for the
// same epoch, the one that ends last counts.
func (w *world) sendPromise(h *host, p core.Promise) {
	to := w.host(p.To)
	if to == nil {
		return
	}
	if w.mutant.longPromises {
		p.For *= 3
	}
	w.sendDatagram(h, to, func() {
		l := to.supervisor
		if l == nil || !l.peers.sentHeartbeats[p.SentAt] {
			return
		}
		w.deliver(to, l, func() {
			x := l.peers.memberEntry(p.From)
			if old := x.Promise; p.Epoch > old.Epoch ||
				p.Epoch == old.Epoch && p.SentAt.Add(p.For) > old.SentAt.Add(old.For) {
				x.Promise = p
				w.judge.notePromise(w, p)
			}
		})
	})
}

// memberEntry returns the entry of a member. It adds the entry if there is none.
func (p *peers) memberEntry(name string) *core.Heard {
	i, found := slices.BinarySearchFunc(
		p.heard,
		name,
		func(x core.Heard, n string) int { return strings.Compare(x.Name, n) },
	)
	if !found {
		p.heard = slices.Insert(p.heard, i, core.Heard{Name: name})
	}
	return &p.heard[i]
}

// probePostgres probes a member's PostgreSQL again and again.
func (w *world) probePostgres(h *host, l *supervisor, name string) {
	if h.supervisor != l || l.peers.probe.Name != name {
		return
	}
	m := w.host(name)
	if h.frozen == 0 && w.packetsPass(h, m) {
		w.after(w.networkDelay(h, m), func() {
			if !m.up || m.paused > 0 || !w.packetsPass(m, h) {
				return
			}
			runs, gone := m.pg.Running, m.supervisor == nil
			w.after(w.networkDelay(m, h), func() {
				if h.supervisor == l && h.frozen == 0 && l.peers.probe.Name == name {
					l.peers.noteProbeResult(w.hostClock(h), runs, gone)
				}
			})
		})
	}
	w.after(probeEvery, func() { w.probePostgres(h, l, name) })
}

// noteProbeResult records the result of a probe: whether PostgreSQL runs there, and whether the
// supervisor there is gone.
func (p *peers) noteProbeResult(now cluster.Instant, runs, gone bool) {
	p.probe.HostAnsweredAt = now
	if runs {
		p.probe.AnsweredAt = now
	}
	switch {
	case !gone:
		p.probe.RefusedSince = 0
	case p.probe.RefusedSince == 0:
		p.probe.RefusedSince = now
	}
}

// watchLeader causes a tick when the leader has been silent for some time. While the leader's
// PostgreSQL is probed, it causes more ticks.
func (w *world) watchLeader(h *host) {
	l := h.supervisor
	if l == nil || h.frozen > 0 || l.o.View == nil {
		return
	}
	at := l.peers.memberEntry(l.o.View.Leader.Value.Holder).At
	now := w.hostClock(h)
	if l.peers.probe.Name != "" && now >= l.peers.nextReport ||
		at != 0 && at != l.peers.silenceNoted && now.Sub(at) >= h.policy.ProbeAfter() {
		l.peers.silenceNoted = at
		w.scheduleTick(h)
	}
}
