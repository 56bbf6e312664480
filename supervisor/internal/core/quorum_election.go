// SPDX-License-Identifier: Apache-2.0

package core

import (
	"cmp"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// compareBallots sorts better ballots first. All members get the same order, so they agree on the
// best one. A greater timeline number means newer WAL, because every takeover reserves a number
// greater than all before.
func compareBallots(a, b cluster.Ballot) int {
	lag := func(x cluster.Ballot) cluster.LSN { return (max(x.LSN, x.Replayed) - x.Replayed) / replayedSoon }
	return cmp.Or(
		cmp.Compare(b.Timeline, a.Timeline),
		cmp.Compare(b.LSN, a.LSN),
		cmp.Compare(lag(a), lag(b)),
		cmp.Compare(b.Priority, a.Priority),
		cmp.Compare(a.Name, b.Name),
	)
}

// hasVote reports whether this member has a vote. It must be in the cohort, and it must have all
// WAL that it ever acknowledged.
func (f *facts) hasVote() bool {
	inCohort := slices.Contains(f.view.Cohort.Value.Members, f.p.Self.Name)
	if !hasQuorumDurability(f.o.View) || !inCohort || f.s.MayLackWAL {
		return false
	}
	return dataKnown.holds(f) && f.pg.Timeline <= f.view.Epoch.Value.Timeline
}

// boundByPromise reports whether a promise not to vote is in force. After a restart of the host,
// this member only knows that it promised in this epoch, but not until when. So it waits until
// every promise from before the restart must be over. If the DCS has lost the epoch, the promise
// remains in force.
func (f *facts) boundByPromise() bool {
	if f.s.PromisedIn == 0 || f.s.PromisedIn < f.view.Epoch.Value.Epoch {
		return false
	}
	if f.s.Promised.Epoch == f.s.PromisedIn && f.o.Now < f.s.Promised.Until {
		return true
	}
	return f.o.Now < f.promisesOverAt()
}

// promisesOverAt returns the instant at which all promises from before the last restart of the host
// are over.
func (f *facts) promisesOverAt() cluster.Instant {
	return f.s.Awake.Add(max(f.p.TTL, f.leader.TTL).LongerByDrift(f.p.DriftPPM))
}

// votesAgainstLeader reports whether this member has voted against the leader of this epoch, or is
// about to. It is also true if this member takes over without a vote, because an operator accepted
// a loss.
func (f *facts) votesAgainstLeader() bool {
	if f.hasVoted() {
		return true
	}
	mayAct := f.hasVote() || namedByOperator.holds(f) && lossAccepted.holds(f)
	return mayAct && f.leaderSuspected() && !f.boundByPromise()
}

// hasVoted reports whether a ballot of this member may be in the DCS for this epoch.
func (f *facts) hasVoted() bool {
	return f.view.Epoch.Exists() && f.s.Voted == f.view.Epoch.Value.Epoch
}

// isDetached reports whether PostgreSQL receives no WAL and will not receive any.
func (f *facts) isDetached() bool {
	if f.s.Detached == 0 || f.s.Detached != f.view.Epoch.Value.Epoch {
		return false
	}
	return pgStandby.holds(f) && f.pg.Upstream == "" && f.pg.Receiver == nil
}

// walPosition returns the end of the WAL of the local PostgreSQL.
func (f *facts) walPosition() cluster.Position {
	return cluster.Position{Timeline: f.pg.Timeline, LSN: f.pg.LSN}
}

// validBallots returns the ballots of this epoch that count, the best first.
func (f *facts) validBallots() []cluster.Versioned[cluster.Ballot] {
	var out []cluster.Versioned[cluster.Ballot]
	for _, b := range f.view.Ballots {
		if f.isValidBallot(b.Value) {
			out = append(out, b)
		}
	}
	slices.SortFunc(out, func(a, b cluster.Versioned[cluster.Ballot]) int { return compareBallots(a.Value, b.Value) })
	return out
}

// isValidBallot reports whether a ballot counts in this epoch.
func (f *facts) isValidBallot(b cluster.Ballot) bool {
	epoch := f.view.Epoch.Value
	if b.Epoch != epoch.Epoch || b.Withdrawn || b.LSN == 0 {
		return false
	}
	return b.Timeline <= epoch.Timeline && slices.Contains(f.view.Cohort.Value.Members, b.Name)
}

// ownBallot reports whether this member's ballot counts, and still says whether this member can
// take over.
func (f *facts) ownBallot() bool {
	b := f.view.Ballot(f.p.Self.Name).Value
	return f.isValidBallot(b) && b.Witness == f.isWitness()
}

// ballotsNoBetter returns this member's ballot and all ballots that are no better. With these, this
// member could become the leader.
func (f *facts) ballotsNoBetter() []cluster.Versioned[cluster.Ballot] {
	all := f.validBallots()
	own := slices.IndexFunc(all, func(b cluster.Versioned[cluster.Ballot]) bool { return b.Value.Name == f.p.Self.Name })
	if own < 0 {
		return nil
	}
	return all[own:]
}

// hasElectionQuorum reports whether there are enough ballots for this member to take over without
// losing an acknowledged commit. Every acknowledged commit is on one of the members that voted, and
// this member has all that they have. The old leader has everything, so its ballot alone suffices.
func (f *facts) hasElectionQuorum() bool {
	c, recruits := f.view.Cohort.Value, f.ballotsNoBetter()
	leader := slices.ContainsFunc(recruits, func(b cluster.Versioned[cluster.Ballot]) bool { return b.Value.Name == f.leader.Holder })
	return leader || len(recruits) > 0 && len(recruits) >= len(c.Members)-c.K
}

// operatorPrefersAnother reports whether an operator named another member that has a vote and still
// has time to take over.
func (f *facts) operatorPrefersAnother() bool {
	to := f.op.To
	m := f.view.Member(to).Value
	intact := !m.MayLackWAL && !m.Witness
	fit := f.memberAlive(to) && intact && slices.Contains(f.view.Cohort.Value.Members, to)
	switch {
	case !fit || to == f.p.Self.Name:
		return false
	case f.op.Kind == cluster.Failover:
		return f.o.Now.Sub(f.s.Operation.At) < f.p.ReturnGrace()
	}
	return f.switchoverCandidateMayWin()
}

// switchoverCandidateMayWin reports whether the candidate of a switchover that has begun may still
// win by ballots. Ballots decide if the shutdown was not clean, or if the members notice it before
// the leader has released its leadership.
func (f *facts) switchoverCandidateMayWin() bool {
	to := f.op.To
	awaited := f.leader.Holder != to // see leaderRestartsInPlace
	if f.leader.Released {
		awaited = f.leader.Successor == to && !f.leader.FinalLSN
	}
	if !f.op.Begun || !awaited || f.hasLasted(f.s.VotedAt, f.p.ReturnGrace()) {
		return false
	}
	b := f.view.Ballot(to).Value
	return !f.isValidBallot(b) || !(cluster.Position{Timeline: b.Timeline, LSN: b.LSN}).Before(f.walPosition())
}

// waitsForBetter reports whether this member should wait for a better candidate: a member that has
// voted and still has time to take over, or a member whose ballot may still arrive. It does not
// wait for the old leader, because no commit was acknowledged that only the old leader has.
func (f *facts) waitsForBetter() bool {
	waited := f.o.Now.Sub(f.s.VotedAt)
	counted := f.validBallots()
	if len(counted) > len(f.ballotsNoBetter()) {
		return waited < 4*f.p.BallotGrace()
	}
	if waited >= f.p.BallotGrace() {
		return false
	}
	for _, n := range f.view.Cohort.Value.Members {
		voted := slices.ContainsFunc(counted, func(b cluster.Versioned[cluster.Ballot]) bool { return b.Value.Name == n })
		if !voted && n != f.leader.Holder && f.memberAlive(n) {
			return true
		}
	}
	return false
}

// othersGoFirst reports whether this member gave up its leadership and enough other members are
// there to elect one of them. They get some time for that.
func (f *facts) othersGoFirst() bool {
	gaveUp := f.leader.Released && f.leader.Holder == f.p.Self.Name
	if f.leader.Successor == f.p.Self.Name {
		return false
	}
	if !gaveUp || f.o.Now.Sub(f.s.LeaderlessSince) >= f.p.RestartGrace() {
		return false
	}
	c, others := f.view.Cohort.Value, 0
	for _, n := range c.Members {
		if n != f.p.Self.Name && f.memberAlive(n) && !f.view.Member(n).Value.MayLackWAL {
			others++
		}
	}
	return others >= len(c.Members)-c.K
}

// castBallot returns the commit of this member's ballot. The caller has made sure that PostgreSQL
// is detached. Among members with the same WAL, the one that an operator named wins.
func (f *facts) castBallot() Action {
	at := f.ballotPosition()
	b := cluster.Ballot{
		Name: f.p.Self.Name, Epoch: f.view.Epoch.Value.Epoch, Timeline: at.Timeline, LSN: at.LSN,
		Replayed: f.pg.Replayed, Priority: electionPriority(f.p.Self.Priority, f.ownDefect()), FromFiles: f.pg.Received < at.LSN,
	}
	switch {
	case f.isWitness(): // these values make every release rank the ballot last
		b.Witness, b.Replayed, b.Priority, b.FromFiles = true, 0, -highestPriority, false
	case f.p.Self.CannotFence: // a member with the same WAL can then count this ballot
		b.Replayed, b.Priority = 0, -highestPriority
	case f.handoverAsked() && f.op.To == b.Name:
		b.Priority = highestPriority
	}
	return f.writeBallot(b)
}

const highestPriority = 1 << 30

// withdrawBallot returns the commit that takes this member's ballot back. It also takes back a
// ballot whose answer was lost.
func (f *facts) withdrawBallot() Action {
	return f.writeBallot(cluster.Ballot{Name: f.p.Self.Name, Epoch: f.view.Epoch.Value.Epoch, Withdrawn: true})
}

func (f *facts) writeBallot(b cluster.Ballot) Action {
	key := cluster.KeyBallot(b.Name)
	return Action{Kind: ActCommit, Epoch: b.Epoch, Commit: &Commit{
		Purpose:  CommitBallot,
		Compares: []cluster.Compare{{Key: cluster.KeyEpoch, Rev: f.view.Epoch.Rev}, {Key: key, Rev: f.view.Ballot(b.Name).Rev}},
		Writes:   []cluster.Write{{Key: key, Record: b}},
	}}
}
