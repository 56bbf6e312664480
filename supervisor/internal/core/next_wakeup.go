// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// NextWakeup returns when the next decision may differ even if nothing happens. It returns the
// earliest future instant at which a condition may change, but at most one second from now.
func NextWakeup(s State, o Observation, p Policy) cluster.Instant {
	next := o.Now.Add(cluster.Second)
	at := func(i cluster.Instant) {
		if i > o.Now && i < next {
			next = i
		}
	}
	if h := s.Hold; h.Epoch != 0 {
		at(h.RenewedAt.Add(p.RenewEvery()))
		at(h.Deadline.Add(-p.FenceMargin()))
		at(h.RenewedAt.Add(p.AskAfter()))
	}
	if s.AloneSince != 0 {
		at(s.AloneSince.Add(p.ProbeGrace()))
	}
	if s.LeaderDefectSince != 0 {
		at(s.LeaderDefectSince.Add(selfTestPatience))
	}
	if o.View != nil {
		at(leaseExpiry(s, o.View.Leader.Value, p))
		at(s.Promised.Until)
		wakeToElect(s, o, p, at)
	}
	for _, m := range s.Members {
		at(m.At.Add(p.MemberTTL()))
		if m.Name == p.Self.Name {
			at(recordDueAt(m, o, p))
		}
	}
	if s.LeftoversSince != 0 {
		at(s.LeftoversSince.Add(p.ReapGrace()))
		at(s.LeftoversSince.Add(p.EndGrace()))
	}
	if s.PositionUnknownSince != 0 {
		at(s.PositionUnknownSince.Add(p.PositionGrace()))
		at(s.PositionUnknownSince.Add(p.TTL))
		at(s.PositionUnknownSince.Add(p.StreamGrace()))
	}
	for _, r := range s.Retries {
		at(r.NotBefore)
	}
	for _, m := range s.Synced {
		at(m.At.Add(p.SyncGrace()))
	}
	if s.LeaderlessSince != 0 {
		at(s.LeaderlessSince.Add(p.RaceGrace()))
		at(s.SuccessorAwaited.Add(p.RaceGrace()))
		at(s.LeaderlessSince.Add(4 * p.RaceGrace()))
		at(s.LeaderlessSince.Add(p.ReturnGrace()))
		at(s.LeaderlessSince.Add(p.RestartGrace()))
	}
	if s.VotedAt != 0 {
		at(s.VotedAt.Add(p.BallotGrace()))
		at(s.VotedAt.Add(4 * p.BallotGrace()))
		at(s.VotedAt.Add(cluster.Second))
		at(s.VotedAt.Add(p.ReturnGrace()))
		at(s.VotedAt.Add(2 * p.ReturnGrace()))
	}
	return next
}

// recordDueAt returns when this member must write its own record again, if no other tick has done
// that before.
func recordDueAt(own MemberSeen, o Observation, p Policy) cluster.Instant {
	if o.View != nil && len(o.View.Cohort.Value.Members) > 0 {
		return own.At.Add(p.MemberRecordInterval())
	}
	return own.At.Add(p.MemberRecordInterval() * 5 / 4)
}

// wakeToElect adds the instants that matter for an election. It ignores a silence of the leader
// that has just begun. If the silence lasts, the loop runs a tick anyway.
func wakeToElect(s State, o Observation, p Policy, at func(cluster.Instant)) {
	f := gatherFacts(s, o, p)
	if !hasQuorumDurability(o.View) || f.leader.Holder == p.Self.Name {
		return
	}
	if since, patience := f.supervisorSilence(); f.supervisorIsLate() {
		at(since.Add(patience))
	}
	if pr := o.Probe; pr.Since != 0 {
		at(max(pr.Since, pr.AnsweredAt).Add(p.ProbeGrace()))
		at(max(pr.Since, pr.AnsweredAt).Add(p.TTL))
		at(pr.HostAnsweredAt.Add(p.ProbeGrace()))
		if pr.RefusedSince != 0 {
			at(pr.RefusedSince.Add(p.AbsenceGrace()))
		}
	}
	if receivesWAL(&f.pg) {
		at(f.pg.At.Add(f.allowedSilence() - f.pg.Receiver.Silence))
	}
	at(f.promisesOverAt())
	if s.Operation.At != 0 {
		at(s.Operation.At.Add(p.ReturnGrace()))
	}
}
