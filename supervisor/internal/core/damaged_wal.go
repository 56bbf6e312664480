// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// The position with which a member votes is a claim. A damaged disk can make it wrong in two ways:
//
//   - PostgreSQL replays less than the member claims. So each promotion names the position that the
//     member was elected with, and PostgreSQL must confirm it (electedWith). A member that falls
//     short steps down. From then on it is a witness: its ballot says what the next leader must
//     have, but it does not lead itself.
//   - The member claims less than it has acknowledged, because its files lost WAL while PostgreSQL
//     was down. A member that notices this has no vote (observedReach). Since it may not notice,
//     an election that relies on positions from files waits for every live member
//     (awaitsOtherBallots). If a member with more WAL still comes too late, it keeps its data
//     (mayHoldOnlyCopy).

// observedReach notices that the local WAL ends earlier than it did, although nobody has rewound or
// replaced the data.
func (s State) observedReach(o Observation) State {
	pg := o.Postgres
	if s.MayLackWAL || pg == nil || pg.SystemID != s.SystemID {
		s.Reached = cluster.Position{}
		return s
	}
	switch now := (cluster.Position{Timeline: pg.Timeline, LSN: pg.LSN}); {
	case now.LSN == 0 || pg.FellShort:
	case now.Lacks(s.Reached):
		s.MustReach = furthestPosition(s.MustReach, s.Reached)
	default:
		s.Reached = now
	}
	return s
}

// isWitness reports whether PostgreSQL cannot replay all WAL that this member has held.
func (f *facts) isWitness() bool { return f.pg.FellShort || f.walPosition().Lacks(f.s.Held) }

// ballotPosition returns the end of all WAL that this member may have acknowledged. It is never on
// a timeline that PostgreSQL began too early, because such a ballot would beat all others.
func (f *facts) ballotPosition() cluster.Position {
	if f.isWitness() {
		return f.s.Held
	}
	return f.walPosition()
}

// isOlderCopy reports whether this member once had WAL whose end it does not know any more.
func (f *facts) isOlderCopy() bool {
	return furthestPosition(f.walPosition(), f.s.Held).Before(f.s.MustReach)
}

// electedWith returns the position that PostgreSQL must confirm if this member takes over now. It
// is zero if PostgreSQL is open already, and if a loss is accepted. A witness takes over only when
// an operator forces it, or with asynchronous durability.
func (f *facts) electedWith() cluster.Position {
	forced := namedByOperator.holds(f) && lossAccepted.holds(f)
	unchecked := forced || f.isWitness()
	if unchecked || f.pg.LSN == 0 || pgPrimary.holds(f) {
		return cluster.Position{}
	}
	return f.walPosition()
}

// hasShutDownCleanly reports whether the primary of this epoch wrote a shutdown checkpoint, which
// is the last record of its WAL. After a crash, only the files say where the WAL ends.
func (f *facts) hasShutDownCleanly() bool {
	stopped := f.pg.Status == cluster.StatusStopped && f.pg.Role == cluster.RolePrimary && f.pg.LSN != 0
	return stopped && f.hasOpened() && !f.walPosition().Lacks(f.s.Reached)
}

// knowsEndOfWAL reports whether another member may take over without an election if it has the WAL
// of this leader. Asynchronous durability trusts the files after a crash.
func (f *facts) knowsEndOfWAL() bool {
	if f.p.Quorum || hasQuorumDurability(f.o.View) {
		return f.hasShutDownCleanly()
	}
	return f.pg.LSN != 0 && !f.isWitness() && !f.walPosition().Lacks(f.s.Reached)
}

// awaitsOtherBallots reports whether this member should wait for a live member although it has
// enough ballots, because too many of these ballots were read from files. The wait outlasts the
// lease of a leader whose host was restarted.
func (f *facts) awaitsOtherBallots() bool {
	c, counted := f.view.Cohort.Value, f.ballotsNoBetter()
	if !f.needsBallotsFromFiles() || f.hasLasted(f.s.VotedAt, 2*f.p.ReturnGrace()) {
		return false
	}
	return slices.ContainsFunc(c.Members, func(name string) bool {
		isCounted := slices.ContainsFunc(counted, func(b cluster.Versioned[cluster.Ballot]) bool { return b.Value.Name == name })
		return !isCounted && f.mayLeadWithMoreWAL(name)
	})
}

// needsBallotsFromFiles reports whether too few voters know their position from streaming.
func (f *facts) needsBallotsFromFiles() bool {
	c := f.view.Cohort.Value
	streamed := slices.DeleteFunc(f.ballotsNoBetter(), func(b cluster.Versioned[cluster.Ballot]) bool { return b.Value.FromFiles })
	return len(streamed) < len(c.Members)-c.K
}

// trustsOneDisk reports whether one voter's disk could hide an acknowledged commit from this
// election, because the other members that have the commit did not vote.
func (f *facts) trustsOneDisk() bool {
	c := f.view.Cohort.Value
	if c.K == 0 || !f.electedByBallots() {
		return false
	}
	return f.needsBallotsFromFiles() && len(f.ballotsNoBetter()) <= len(c.Members)-c.K
}

// mayLeadWithMoreWAL reports whether another member may still take over with more WAL than this
// member has.
func (f *facts) mayLeadWithMoreWAL(name string) bool {
	m, b := f.view.Member(name).Value, f.view.Ballot(name).Value
	mayHaveMore := m.LSN == 0 || f.walPosition().Before(cluster.Position{Timeline: m.Timeline, LSN: m.LSN})
	switch {
	case !f.memberAlive(name) || m.MayLackWAL || m.Witness:
		return false
	case m.NoFailover || m.Status == cluster.StatusAbsent || m.Status == cluster.StatusUnusable:
		return false
	case name == f.leader.Holder && f.hasWALOfFailedPromotion():
		return false
	case f.isValidBallot(b):
		return !b.Witness
	case clusterPaused.holds(f) && m.ElectionEpoch == f.leader.Epoch: // it may not vote at all
		return mayHaveMore
	case name != f.leader.Holder || f.leader.Released:
		return true
	case leaderHostRestarted(f.o.View):
		return mayHaveMore
	}
	return f.lastHeartbeat().At == 0 // otherwise this member has seen the leader fail
}

// hasWALOfFailedPromotion reports whether the last leader gave up before it opened, and this member
// has the WAL that it was elected with. Waiting for that member would only elect it again.
func (f *facts) hasWALOfFailedPromotion() bool {
	l := f.leader
	neverOpened := l.Released && l.Cause == cluster.CauseGaveUp
	return neverOpened && l.Elected.LSN != 0 && !f.walPosition().Lacks(l.Elected)
}

// hasWholeTimeline reports whether the member that wrote this member's timeline has said that it
// wrote no more than this member has.
func (f *facts) hasWholeTimeline() bool {
	if f.hasReleasedWAL() {
		return f.leader.Clean
	}
	writer := f.historyOf(f.pg.Timeline).Leader
	return f.electedByBallots() && slices.ContainsFunc(f.ballotsNoBetter(), func(b cluster.Versioned[cluster.Ballot]) bool {
		return b.Value.Name == writer && b.Value.Timeline == f.pg.Timeline
	})
}

// mayHoldOnlyCopy reports whether this standby has received WAL that its primary did not find on
// its own disk afterwards, and that the cluster went on without. This WAL may be acknowledged.
func (f *facts) mayHoldOnlyCopy() bool {
	if !hasQuorumDurability(f.o.View) || f.s.MayLackWAL || f.pg.Role != cluster.RoleStandby {
		return false
	}
	wroteIt := f.historyOf(f.pg.Timeline).Leader == f.p.Self.Name
	return !wroteIt && slices.ContainsFunc(f.view.History, func(h cluster.Versioned[cluster.History]) bool {
		return h.Value.WholeParent && h.Value.Parent == f.pg.Timeline && mayHaveCommitAfter(h.Value.SwitchLSN, f.pg.LSN)
	})
}

// mayHaveCommitAfter reports whether WAL that ends at end may have a commit after the fork. The last
// eight bytes of a page hold no record, and old bytes there can look like the beginning of one.
func mayHaveCommitAfter(fork, end cluster.LSN) bool {
	const pageSize, alignment = 8192, 8
	return end > fork && (end%pageSize != 0 || end-fork > alignment)
}

// namesakeToSay returns Leader.Namesake for the next write of the leader record. The value of the
// former leader stays until the history has it.
func (f *facts) namesakeToSay() cluster.LSN {
	if !f.historyRecorded() || !pgPrimary.holds(f) {
		return f.s.Hold.Record.Namesake
	}
	return f.pg.Namesake
}
