// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// wroteCohort records that a cohort record of this member is in the DCS. Without a positive answer
// the record may still be applied later. A conflict proves nothing either, since an earlier copy of
// the same record may have caused it.
func (s State) wroteCohort(c Committed) State {
	if c.Outcome == OutcomeDone {
		s.Cohort, s.CohortSent = *c.Cohort, cluster.Cohort{}
	}
	return s
}

// observedOwn reads this member's own records in the DCS. The argument first is true once, when
// this process has just made sure that the records are its own.
func (s State) observedOwn(v *cluster.View, p Policy, first bool) State {
	if first {
		s = s.recallProgress(v, p)
	}
	if v.Revision < s.LastCommit {
		return s // the view is older than this member's own last write
	}
	own := v.Ballot(p.Self.Name)
	return s.adoptVote(v, own).followVote(v, own)
}

// recallProgress reads from the DCS how far the WAL of this member once was. The disk may be an
// older copy. Then this member may lack WAL, and may have voted without knowing it.
func (s State) recallProgress(v *cluster.View, p Policy) State {
	m, own := v.Member(p.Self.Name).Value, v.Ballot(p.Self.Name)
	s.MustReach = furthestPosition(
		s.MustReach,
		m.MustReach,
		cluster.Position{Timeline: m.Timeline, LSN: m.LSN},
		cluster.Position{Timeline: own.Value.Timeline, LSN: own.Value.LSN},
	)
	if l := v.Leader.Value; l.Holder == p.Self.Name {
		s.MustReach = furthestPosition(s.MustReach, cluster.Position{Timeline: l.Timeline, LSN: l.LSN})
	}
	// With asynchronous durability, an older disk does not matter: the members compare their WAL.
	olderDisk := m.Beat > s.Beat && hasQuorumDurability(v)
	s.MayLackWAL = s.MayLackWAL || m.MayLackWAL || olderDisk
	if !olderDisk {
		return s
	}
	s.PromisedIn = v.Epoch.Value.Epoch // this disk may not know of a promise
	if s.Voted != s.PromisedIn {
		s.Voted, s.VotedRev = s.PromisedIn, own.Rev // the DCS may still apply a vote that this disk does not know of
	}
	return s
}

// adoptVote records a vote of this member that is in the DCS but not on this disk.
func (s State) adoptVote(v *cluster.View, own cluster.Versioned[cluster.Ballot]) State {
	b := own.Value
	counts := b.Epoch != 0 && b.Epoch == v.Epoch.Value.Epoch && !b.Withdrawn
	if counts && s.Voted != b.Epoch {
		s.Voted, s.VotedRev = b.Epoch, own.Rev
	}
	return s
}

// followVote forgets the vote when the epoch is over or the ballot is withdrawn. Until then, it
// records when this member first saw its ballot in the DCS.
func (s State) followVote(v *cluster.View, own cluster.Versioned[cluster.Ballot]) State {
	b := own.Value
	withdrawn := b.Epoch == s.Voted && b.Withdrawn && own.Rev > s.VotedRev
	over := s.Voted < v.Epoch.Value.Epoch || withdrawn
	switch {
	case s.Voted != 0 && over:
		s.Voted, s.VotedRev, s.Detached, s.VotedAt = 0, 0, 0, 0
	case b.Epoch != v.Epoch.Value.Epoch || b.Withdrawn:
		s.VotedAt = 0
	case s.VotedAt == 0:
		s.VotedAt = v.SeenAt
	}
	return s
}

// observedComplete records that this member no longer lacks acknowledged WAL, because it has all
// the WAL of a leader that gave up.
func (s State) observedComplete(o Observation, p Policy) State {
	if !s.MayLackWAL {
		return s
	}
	f := gatherFacts(s, o, p)
	if !pgKnown.holds(f) || !pgStandby.holds(f) || !f.hasReleasedWAL() {
		return s
	}
	if !f.walPosition().Before(s.MustReach) {
		return s.lackingNothing()
	}
	return s
}

// furthestPosition returns the position that is furthest ahead.
func furthestPosition(first cluster.Position, more ...cluster.Position) cluster.Position {
	for _, p := range more {
		if first.Before(p) {
			first = p
		}
	}
	return first
}

// observedCohort updates what a leader knows about its cohort: its members, the standbys that are
// fit to be synchronous, and their promises.
func (s State) observedCohort(o Observation, p Policy) State {
	if s.Hold.Epoch == 0 {
		s.LedSince, s.Synced, s.AloneSince, s.Unflushed = 0, nil, 0, Unflushed{}
		s.Cohort, s.CohortSent, s.SyncRequested, s.SyncProven = cluster.Cohort{}, cluster.Cohort{}, SyncSet{}, SyncSet{}
		return s
	}
	if s.LedSince == 0 {
		s.LedSince = o.Now
	}
	v := o.View
	if v != nil && v.Revision >= s.LastCommit && v.Cohort.Value.Epoch == s.Hold.Epoch {
		s.Cohort = v.Cohort.Value
		if sameCohort(s.Cohort, s.CohortSent) {
			s.CohortSent = cluster.Cohort{}
		}
	}
	s.Synced = s.stillSynced(o, p)
	if unheard := gatherFacts(s, o, p).heartbeatsUnansweredFor(); unheard == 0 || unheard < p.AloneAfter() {
		s.AloneSince = 0
	} else if s.AloneSince == 0 {
		s.AloneSince = o.Now
	}
	return s.observedUnflushed(o).observedSettled(o)
}

// observedSettled records that every process of the open primary uses the synchronous standbys that
// it was last told.
func (s State) observedSettled(o Observation) State {
	pg := o.Postgres
	telling := o.Job != nil && (o.Job.Kind == ActApply || o.Job.Kind == ActPromote)
	if pg == nil || telling || pg.At < s.LastJobEnd {
		return s
	}
	openPrimary := pg.Status == cluster.StatusRunning && pg.Role == cluster.RolePrimary
	if openPrimary && pg.SyncSettled && pg.SyncNames == s.SyncRequested.String() {
		s.SyncProven = s.SyncRequested
	}
	return s
}

// stillSynced keeps for each member the instant when it was last fit to be a synchronous standby.
func (s State) stillSynced(o Observation, p Policy) []MemberAt {
	f := gatherFacts(s, o, p)
	var out []MemberAt
	for _, m := range f.view.Members {
		at := f.lastEligibleAt(m.Value.Name)
		lately := at != 0 && f.o.Now.Sub(at) < p.SyncGrace()
		if f.isEligibleStandby(m.Value.Name) || f.pg.Closed && lately {
			at = o.Now
		}
		out = append(out, MemberAt{m.Value.Name, at})
	}
	slices.SortFunc(out, func(a, b MemberAt) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// promisedLonger postpones the deadline of the leadership as far as the promises of the cohort
// allow. If two cohort records may be in force, the promises must suffice for both.
func (s State) promisedLonger(o Observation, p Policy) State {
	if s.Hold.Epoch == 0 || s.Cohort.Epoch != s.Hold.Epoch {
		return s
	}
	ttl := min(s.Hold.Record.TTL, p.TTL) // the DCS may already contain a shorter TTL
	until := promisedUntil(s.Cohort, o.Heard, ttl, p)
	if s.CohortSent.Epoch == s.Hold.Epoch {
		until = min(until, promisedUntil(s.CohortSent, o.Heard, ttl, p))
	}
	s.Hold.Deadline = max(s.Hold.Deadline, until)
	return s
}
