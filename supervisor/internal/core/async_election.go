// SPDX-License-Identifier: Apache-2.0

package core

import (
	"cmp"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// standing contains the values by which candidates are ranked. Timeline numbers are not part of it,
// because two histories may have used the same number.
type standing struct {
	epoch    cluster.Epoch // of the last WAL
	lsn      cluster.LSN
	lag      cluster.LSN // received but not yet replayed
	priority int
	name     string
	witness  bool
}

// replayedSoon is how much WAL PostgreSQL replays in a moment. If two candidates differ by less,
// the one with the higher priority is better.
const replayedSoon = 16 << 20

// compareStandings sorts better candidates first. Every member gets the same order, so all agree on
// one winner.
func compareStandings(a, b standing) int {
	if a.witness != b.witness {
		if a.witness {
			return 1
		}
		return -1
	}
	return cmp.Or(
		cmp.Compare(b.epoch, a.epoch),
		cmp.Compare(b.lsn, a.lsn),
		cmp.Compare(a.lag/replayedSoon, b.lag/replayedSoon),
		cmp.Compare(b.priority, a.priority),
		cmp.Compare(a.name, b.name),
	)
}

func standingOf(m cluster.Member) standing {
	s := standing{epoch: m.WalEpoch, lsn: m.LSN, name: m.Name, witness: m.Witness}
	s.priority = electionPriority(m.Priority, m.CannotServe)
	if m.LSN > m.Replayed {
		s.lag = m.LSN - m.Replayed
	}
	return s
}

// otherCandidates returns the other live members that may lead.
func (f *facts) otherCandidates() []cluster.Member {
	var out []cluster.Member
	for _, m := range f.view.Members {
		if f.mayStand(m.Value) {
			out = append(out, m.Value)
		}
	}
	return out
}

// mayStand reports whether another member may take part in an election.
func (f *facts) mayStand(m cluster.Member) bool {
	if m.Name == f.p.Self.Name || m.Name == f.deadLeader() {
		return false
	}
	if m.NoFailover || m.Stalled || m.CannotFence {
		return false
	}
	return f.memberAlive(m.Name) && isStandby(m.Status, m.Role)
}

// isStandby reports whether PostgreSQL is a standby, including one that accepts no sessions yet.
// Only such a standby reports its role while it is starting.
func isStandby(s cluster.Status, r cluster.Role) bool {
	return r == cluster.RoleStandby && (s == cluster.StatusRunning || s == cluster.StatusStarting)
}

// deadLeader returns the leader whose leadership ran out. A leader that released its leadership may
// be elected again, so it is not returned.
func (f *facts) deadLeader() string {
	if f.leader.Released {
		return ""
	}
	return f.leader.Holder
}

// raceOpen reports whether this member should still wait for other candidates to publish their
// position for this election.
func (f *facts) raceOpen() bool {
	if f.o.Now.Sub(f.s.LeaderlessSince) >= f.p.RaceGrace() {
		return false
	}
	if !f.view.Epoch.Exists() {
		return false
	}
	for _, r := range f.otherCandidates() {
		if r.ElectionEpoch != f.view.Epoch.Value.Epoch {
			return true
		}
	}
	return false
}

// isBestCandidate reports whether no other candidate of this election is better than this member.
func (f *facts) isBestCandidate() bool {
	own := standingOf(f.memberRecord())
	for _, r := range f.otherCandidates() {
		if r.ElectionEpoch == f.view.Epoch.Value.Epoch && compareStandings(standingOf(r), own) < 0 {
			return false
		}
	}
	return true
}

// hasReleasedWAL reports whether this member has all the WAL of a leader that released its
// leadership and said where its WAL ends.
func (f *facts) hasReleasedWAL() bool {
	return releasedWithEndOfWAL.holds(f) && f.containsLeaderWAL(f.walPosition()) && !f.pg.FellShort
}

// containsLeaderWAL reports whether WAL that ends at p contains all the WAL of the leader that
// released. The timeline must be the same: only one epoch writes on a timeline.
func (f *facts) containsLeaderWAL(p cluster.Position) bool {
	return p.Timeline == f.leader.Timeline && p.LSN >= f.leader.LSN
}

// preferredMayTakeOver reports whether a member with a higher priority may also have all the WAL of
// a leader that released its leadership, and still has time to take over. It is false if the leader
// or an operator named this member. If the leader named a successor that did not take over, the
// time begins when the members no longer wait for this successor.
func (f *facts) preferredMayTakeOver() bool {
	named := f.leader.Successor == f.p.Self.Name || f.op.To == f.p.Self.Name
	if named || f.o.Now.Sub(max(f.s.LeaderlessSince, f.s.SuccessorAwaited)) >= f.p.RaceGrace() {
		return false
	}
	own := electionPriority(f.p.Self.Priority, f.ownDefect())
	return slices.ContainsFunc(f.otherCandidates(), func(m cluster.Member) bool {
		return electionPriority(m.Priority, m.CannotServe) > own && f.mayContainLeaderWAL(m)
	})
}

// mayContainLeaderWAL reports whether another member may have all the WAL of the leader that
// released. The position in its record is exact as soon as this member has noticed the release.
func (f *facts) mayContainLeaderWAL(m cluster.Member) bool {
	if m.ElectionEpoch == f.view.Epoch.Value.Epoch {
		return f.containsLeaderWAL(cluster.Position{Timeline: m.Timeline, LSN: m.LSN})
	}
	return m.Timeline == f.leader.Timeline && !m.MayLackWAL
}

// inReturnGrace reports whether the leader that released is alive and still has time to be elected
// again. That leader has all of its WAL.
func (f *facts) inReturnGrace() bool {
	return f.leader.Holder != f.p.Self.Name && f.memberAlive(f.leader.Holder) &&
		f.o.Now.Sub(f.s.LeaderlessSince) < f.p.ReturnGrace()
}

// madeRoomForOther reports whether the leader released its leadership for another member that is
// alive and still has time to take over. It is false if that member says that it lacks some of the
// leader's WAL. A leader that released its leadership for itself does not know its position while
// its server starts. It says that the restart failed by ending the operation.
func (f *facts) madeRoomForOther() bool {
	to := f.leader.Successor
	if !f.leader.Released || to == "" || to == f.p.Self.Name {
		return false
	}
	if hasQuorumDurability(f.o.View) && !f.leader.FinalLSN {
		return false // the successor needs the ballot of this member
	}
	if to == f.leader.Holder && !f.op.IsInPlace() {
		return false
	}
	if !f.memberAlive(to) || f.o.Now.Sub(f.s.LeaderlessSince) >= f.p.ReturnGrace() {
		return false
	}
	m := f.view.Member(to).Value
	if !f.leader.FinalLSN || m.ElectionEpoch != f.view.Epoch.Value.Epoch {
		return true
	}
	if to == f.leader.Holder && m.LSN == 0 {
		return true
	}
	return f.containsLeaderWAL(cluster.Position{Timeline: m.Timeline, LSN: m.LSN})
}

// tooFarBehind reports whether this member lacks more WAL than the configuration allows.
func (f *facts) tooFarBehind() bool {
	return f.leader.LSN > f.pg.LSN && uint64(f.leader.LSN-f.pg.LSN) > f.p.MaximumLag
}

// rewindDue reports whether the data must be rewound: it was a primary's, or it is not part of the
// leader's history, and it has not been rewound yet.
func (f *facts) rewindDue() bool {
	if f.s.Ladder.Rewound {
		return false
	}
	if f.s.Ladder.Rung == RungRewind {
		return true
	}
	return f.postgresDown() && (f.pg.Role != cluster.RoleStandby || f.walPastFork())
}
