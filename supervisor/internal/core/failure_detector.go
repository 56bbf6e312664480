// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// A leader is suspected when both its PostgreSQL and its supervisor show signs of death. PostgreSQL
// must neither deliver WAL nor answer. The supervisor must be silent, or say that its PostgreSQL is
// gone or that nobody answers it. A leader whose supervisor has ended permanently is suspected even
// if its PostgreSQL works, because load balancers no longer send clients there. A leader is also
// suspected if its supervisor says that PostgreSQL waits for its disk. A false alarm causes a short
// interruption and never loses data, so it may be raised early.
//
// A leader that restarts PostgreSQL in place also says that its PostgreSQL is gone. The other
// members wait for it as long as its heartbeats arrive, but for one TTL at most.

// lastHeartbeat returns the last heartbeat of the leader's supervisor in this epoch. It is zero if
// none has arrived.
func (f *facts) lastHeartbeat() Heard {
	for _, h := range f.o.Heard {
		if h.Name == f.leader.Holder && h.Heartbeat.Epoch == f.view.Epoch.Value.Epoch && h.At != 0 {
			return h
		}
	}
	return Heard{}
}

// supervisorSilence returns since which time the leader's supervisor has been silent, and how long
// it may be silent. A heartbeat or a renewal in the DCS ends the silence. If heartbeats never
// arrived, only renewals count.
func (f *facts) supervisorSilence() (since cluster.Instant, patience cluster.Span) {
	h := f.lastHeartbeat()
	if h.At == 0 {
		return f.s.LeaderSeen.At, max(f.p.TTL, f.leader.TTL)
	}
	return max(h.At, f.s.LeaderSeen.At), f.allowedSilence()
}

// allowedSilence returns how long the processes of the leader may be silent.
func (f *facts) allowedSilence() cluster.Span {
	pr := f.o.Probe
	if pr.Name == f.leader.Holder && pr.HostAnsweredAt != 0 && f.o.Now.Sub(pr.HostAnsweredAt) < f.p.ProbeGrace() {
		return f.p.SuspectBusyAfter()
	}
	return f.p.SuspectAfter
}

// supervisorIsLate reports whether the leader's supervisor has missed a sign of life. A renewal does
// not excuse a missing heartbeat, because only the heartbeat's timer wakes the loop.
func (f *facts) supervisorIsLate() bool {
	if h := f.lastHeartbeat(); h.At != 0 {
		return f.o.Now.Sub(h.At) >= f.p.ProbeAfter()
	}
	since, patience := f.supervisorSilence()
	return f.o.Now.Sub(since) >= patience/3
}

func (f *facts) supervisorSilent() bool {
	since, patience := f.supervisorSilence()
	return f.o.Now.Sub(since) >= patience
}

// leaderDelivers reports whether WAL or a sign of life came from the leader's PostgreSQL a moment
// ago.
func (f *facts) leaderDelivers() bool {
	return receivesWAL(&f.pg) && f.pg.Upstream == f.leader.Holder &&
		f.o.Now.Sub(f.pg.At.Add(-f.pg.Receiver.Silence)) < f.allowedSilence()
}

// probeUnansweredFor returns how long the leader's PostgreSQL has not answered the probes of this
// member. It returns 0 if this member does not probe it.
func (f *facts) probeUnansweredFor() cluster.Span {
	pr := f.o.Probe
	if pr.Name != f.leader.Holder || pr.Since == 0 {
		return 0
	}
	return f.o.Now.Sub(max(pr.Since, pr.AnsweredAt))
}

// supervisorIsGone reports whether the leader's supervisor has ended and nobody restarts it.
// Silence alone does not prove that, because heartbeats may get lost while everything else arrives.
// Its host must also refuse connections to the supervisor, and there must be no renewal that is
// newer than the last heartbeat.
func (f *facts) supervisorIsGone() bool {
	pr := f.o.Probe
	if pr.Name != f.leader.Holder || pr.RefusedSince == 0 {
		return false
	}
	refusedForLong := f.o.Now.Sub(pr.RefusedSince) >= f.p.AbsenceGrace()
	return refusedForLong && f.supervisorSilent() && !f.renewalIsNewest()
}

// renewalIsNewest reports whether the last sign of life of the leader's supervisor is a renewal and
// not a heartbeat. It compares the instants at which the supervisor sent them. A slow DCS may show
// a renewal long after its sender has ended.
func (f *facts) renewalIsNewest() bool {
	h := f.lastHeartbeat()
	return h.At == 0 || f.leader.SentAt.Sub(h.Heartbeat.SentAt) >= f.p.SuspectAfter
}

// leaderSuspected reports whether there is a reason to replace the leader before its leadership
// expires.
func (f *facts) leaderSuspected() bool {
	if !hasQuorumDurability(f.o.View) || !f.anotherHoldsRecord() {
		return false
	}
	if clusterPaused.holds(f) && f.op.Kind != cluster.Failover {
		return false
	}
	if leaderHostRestarted(f.o.View) || f.supervisorIsGone() || f.mustBeReplaced() {
		return true
	}
	if f.leaderDelivers() {
		return false
	}
	silent, said := f.supervisorSilent(), f.lastHeartbeat().Heartbeat
	if (silent || said.Gone) && f.o.Now >= leaseExpiry(f.s, f.leader, f.p) {
		return true // PostgreSQL may answer as a standby
	}
	unanswered := f.probeUnansweredFor()
	if unanswered < f.p.ProbeGrace() {
		return false // PostgreSQL answered lately, or the probes began only a moment ago
	}
	if silent || said.Alone || unanswered >= f.p.TTL {
		return true
	}
	return said.Gone && !f.leaderRestartsInPlace()
}

// mustBeReplaced reports whether another member should lead although the leader lives. Either its
// disk hangs, or an operator asked for a failover and the leader does not learn of this, because it
// has not reached the DCS for a whole lease.
func (f *facts) mustBeReplaced() bool {
	cannotHandOver := failoverAsked.holds(f) && f.o.Now >= leaseExpiry(f.s, f.leader, f.p)
	return cannotHandOver || f.leaderIsStalled()
}

// anotherHoldsRecord reports whether the leader record belongs to another member that has not
// released it.
func (f *facts) anotherHoldsRecord() bool {
	return f.view.Leader.Exists() && !f.leader.Released && f.leader.Holder != f.p.Self.Name
}

// leaderIsBack reports whether a leader works again after this member has voted against it. Both
// its supervisor and its PostgreSQL must respond, and its disk must work.
func (f *facts) leaderIsBack() bool {
	if !f.view.Leader.Exists() || f.leader.Released || f.o.Now.Sub(f.s.VotedAt) < cluster.Second {
		return false
	}
	return f.supervisorSpeaks() && f.postgresAnswers() && !f.mustBeReplaced()
}

// supervisorSpeaks reports whether the leader's supervisor gave a sign of life lately.
func (f *facts) supervisorSpeaks() bool {
	h := f.lastHeartbeat()
	recent := h.At != 0 && f.o.Now.Sub(h.At) < f.p.SuspectAfter
	if recent && h.Heartbeat.Open {
		return true
	}
	return f.renewalIsNewest() && f.o.Now.Sub(f.s.LeaderSeen.At) < f.p.TTL/2
}

// postgresAnswers reports whether the leader's PostgreSQL answered lately.
func (f *facts) postgresAnswers() bool {
	pr := f.o.Probe
	if pr.Name != f.leader.Holder || pr.AnsweredAt == 0 {
		return false
	}
	return f.o.Now.Sub(pr.AnsweredAt) < f.p.SuspectAfter
}

// MemberToProbe returns the member whose PostgreSQL this member should probe repeatedly. It returns
// nil if no probe is necessary. The argument s is the state that Decide returned for o.
func MemberToProbe(s State, o Observation, p Policy) *Peer {
	if !hasQuorumDurability(o.View) {
		return nil
	}
	f := gatherFacts(s, o, p)
	if !f.anotherHoldsRecord() || !f.leaderInDoubt() {
		return nil
	}
	return f.leaderAsSource()
}

// leaderInDoubt reports whether there is any sign that the leader may be dead.
func (f *facts) leaderInDoubt() bool {
	if f.hasVoted() || f.lastHeartbeat().Heartbeat.Alone {
		return true
	}
	if pgStandby.holds(f) && !receivesWAL(&f.pg) {
		return true
	}
	return f.supervisorIsLate()
}
