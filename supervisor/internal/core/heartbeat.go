// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Heartbeat is what the supervisor of a leader tells the others several times a second, by
// datagram. A heartbeat may be lost, late, repeated or out of order, so no safety rule relies on
// it.
type Heartbeat struct {
	Name  string        `json:"name"`
	Epoch cluster.Epoch `json:"epoch"`
	// Open says that PostgreSQL is open for writes in Epoch. Gone says that PostgreSQL was open and
	// has ended.
	Open bool `json:"open,omitempty"`
	Gone bool `json:"gone,omitempty"`
	// Alone says that the other members no longer answer the sender's heartbeats.
	Alone bool `json:"alone,omitempty"`
	// Stalled says that PostgreSQL waits for its disk, so that the sender cannot serve its clients.
	Stalled bool `json:"stalled,omitempty"`
	// SentAt is the instant of sending, on the sender's clock. HeartbeatToSend leaves it 0, and the
	// loop sets it.
	SentAt cluster.Instant `json:"sent_at"`
	// Ask asks the receivers to promise that they will not vote in Epoch for this long. 0 asks for
	// nothing.
	Ask cluster.Span `json:"ask,omitempty"`
}

// Promise answers a heartbeat that asked for one. The sender will not vote in Epoch for the span
// For, counted from when it received the heartbeat that was sent at SentAt.
type Promise struct {
	From  string        `json:"from"`
	To    string        `json:"to"`
	Epoch cluster.Epoch `json:"epoch"`
	// SentAt is copied from the heartbeat. It is an instant on the clock of To, and earlier than
	// the moment when the promise was given.
	SentAt cluster.Instant `json:"sent_at"`
	For    cluster.Span    `json:"for"`
}

// Heard is the last message from another supervisor.
type Heard struct {
	Name string
	// At is when Heartbeat arrived. It is 0 if no heartbeat has arrived.
	At        cluster.Instant
	Heartbeat Heartbeat
	// Answered is when this process sent the last heartbeat that the other supervisor has received.
	// It is 0 if the other supervisor has received none.
	Answered cluster.Instant
	// Promise is the longest promise for the newest epoch.
	Promise Promise
}

// Probe is the state of the repeated probe of another host. The probe checks whether PostgreSQL
// answers there and whether the supervisor accepts connections.
type Probe struct {
	// Name is the member that is probed. It is empty when no member is probed. Since is when the
	// first probe was sent. AnsweredAt is when the last answer arrived, or 0.
	Name       string
	Since      cluster.Instant
	AnsweredAt cluster.Instant
	// HostAnsweredAt is when the kernel of the host last accepted or refused a connection, or 0.
	HostAnsweredAt cluster.Instant
	// RefusedSince is the time since which the host has refused every connection to its
	// supervisor's REST interface; 0 while it accepts them.
	RefusedSince cluster.Instant
}

// HeartbeatToSend returns the heartbeat to send until the next tick. It returns false when there is
// nothing to say. The argument s is the state that Decide returned for o.
func HeartbeatToSend(s State, o Observation, p Policy) (Heartbeat, bool) {
	if s.Hold.Epoch == 0 {
		return Heartbeat{}, false
	}
	f := gatherFacts(s, o, p)
	_, promises := promisesNeeded(f.ownCohort(), p.Self.Name)
	if len(f.ownCohort().Members) == 0 && promises == 0 {
		return Heartbeat{}, false
	}
	b := Heartbeat{Name: p.Self.Name, Epoch: s.Hold.Epoch, Open: f.holdsLeadership() && pgPrimary.holds(f)}
	b.Gone = s.Promoted == s.Hold.Epoch && !s.Writable
	b.Alone, b.Stalled = s.AloneSince != 0, f.waitsForDisk()
	needsPromises := s.Writable && promises > 0 && o.Now.Sub(s.Hold.RenewedAt) >= p.AskAfter()
	if needsPromises && !b.Stalled { // a promise would delay the replacement of a leader that cannot serve
		b.Ask = p.PromiseSpan()
	}
	return b, true
}

// heartbeatsUnansweredFor returns how long ago this leader sent the last heartbeat that a member of
// the cohort has answered. It returns 0 if no member ever answered.
func (f *facts) heartbeatsUnansweredFor() cluster.Span {
	var last cluster.Instant
	for _, h := range f.o.Heard {
		if slices.Contains(f.ownCohort().Members, h.Name) {
			last = max(last, h.Answered)
		}
	}
	if last == 0 {
		return 0
	}
	return f.o.Now.Sub(last)
}

// isCutOff reports whether this leader reaches nobody: the other members no longer answer, and the
// DCS has not answered since then either.
func (f *facts) isCutOff() bool {
	return f.isAloneWithoutDCS() && f.o.Now.Sub(f.s.AloneSince) >= f.p.ProbeGrace()
}

func (f *facts) isAloneWithoutDCS() bool {
	return f.s.AloneSince != 0 && (f.o.View == nil || f.o.View.SeenAt < f.s.AloneSince)
}

// answerWithPromise answers a leader that cannot reach the DCS. This member can promise not to vote
// and not to take over for a while.
func (f *facts) answerWithPromise() Plan {
	h := f.lastHeartbeat()
	if h.Heartbeat.Ask <= 0 || f.alreadyAnswered(h.Heartbeat) || !f.mayPromise() {
		return nil
	}
	return Plan{{Kind: ActPromise, Epoch: h.Heartbeat.Epoch, Promise: &Promise{
		From: f.p.Self.Name, To: h.Name, Epoch: h.Heartbeat.Epoch, SentAt: h.Heartbeat.SentAt, For: min(h.Heartbeat.Ask, f.p.TTL),
	}}}
}

// mayPromise reports whether this member can give up its part in the next election for a while.
// With quorum durability, it must also receive WAL from the leader.
func (f *facts) mayPromise() bool {
	if f.hasVoted() || f.isDetaching() || failoverAsked.holds(f) { // an operator wants another leader
		return false
	}
	return !hasQuorumDurability(f.o.View) || f.hasVote() && f.streamsFromLeader()
}

// alreadyAnswered reports whether this member has answered a heartbeat or a later one.
func (f *facts) alreadyAnswered(b Heartbeat) bool {
	return f.s.Answered.Epoch == b.Epoch && b.SentAt <= f.s.Answered.SentAt
}

// isDetaching reports whether PostgreSQL is being detached or was detached in this epoch.
func (f *facts) isDetaching() bool {
	return f.s.Detached == f.view.Epoch.Value.Epoch || f.o.Job != nil && f.o.Job.Kind == ActDetach
}

// streamsFromLeader reports whether WAL streams from the leader.
func (f *facts) streamsFromLeader() bool {
	return receivesWAL(&f.pg) && f.pg.Upstream == f.leader.Holder
}

// promisedUntil returns the instant on this member's clock until which promises prevent an election
// in cohort c. After a restart of its host, a member has forgotten how long its promise lasts, and
// does not vote for a TTL. So a promise counts for one TTL at most.
func promisedUntil(c cluster.Cohort, heard []Heard, ttl cluster.Span, p Policy) cluster.Instant {
	voters, needed := promisesNeeded(c, p.Self.Name)
	var ends []cluster.Instant
	for _, h := range heard {
		pr := h.Promise
		toUs := pr.From == h.Name && pr.To == p.Self.Name
		if toUs && pr.Epoch == c.Epoch && slices.Contains(voters, h.Name) {
			ends = append(ends, pr.SentAt.Add(min(pr.For, ttl).ShorterByDrift(p.DriftPPM)))
		}
	}
	slices.Sort(ends)
	if needed == 0 || len(ends) < needed {
		return 0
	}
	return ends[len(ends)-needed]
}
