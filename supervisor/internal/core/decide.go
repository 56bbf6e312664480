// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Decide is Situation.Decide after an observation, for a member of which no operation wants anything.
func Decide(s State, o Observation, p Policy) (State, Plan, Reason) {
	return Observe(s, o, p).Decide(Intent{})
}

// Decide returns what to remember, what to do now, and why. It gives an answer for every input, and
// always the same answer for the same input. The caller stores the durable part of the state before
// it executes the plan. From now on, the situation includes the intent.
func (x Situation) Decide(in Intent) (State, Plan, Reason) {
	f := x.f
	f.s = f.s.withIntent(in, f.p.Self.Name)
	sec, r := matchRule(rules, f)
	plan := r.then(f)
	if f.s.Claim.Done {
		plan = append(plan, f.giveUpHandover(plan, r.why)...)
		plan = append(plan, f.reportAndRoute(plan)...)
		plan = append(plan, f.answerWithPromise()...)
	}
	return f.s.recordPlan(plan, r, f), plan, explainRule(sec, r, f)
}

// recordPlan records what the plan is about to change, before the plan is executed.
func (s State) recordPlan(plan Plan, r rule, f *facts) State {
	for _, a := range plan {
		if a.Routes != nil {
			s.Routed, s.RoutedAt = a.Routes, f.o.Now
		}
		switch a.Kind {
		case ActApply:
			s.Applied = f.applyKey()
			if f.changesSyncSet(a.Sync) {
				s.Retries = retryAtOnce(s.Retries, ActApply) // earlier failures say nothing about these standbys
			}
			if pgPrimary.holds(f) {
				s.SyncRequested = a.Sync
			}
		case ActPromote:
			s.SyncRequested, s.SyncProven = a.Sync, a.Sync // in force before PostgreSQL opens
			s.Writable, s.Promoted, s.PromotedPID = true, a.Epoch, f.pg.PostmasterPID
			s.Switch, s.Held = f.walPosition(), a.Elected
			if a.Elected.LSN == 0 {
				s.Reached = cluster.Position{} // a loss is accepted
			}
		case ActRewind:
			s.LackedNothing = s.LackedNothing || !s.MayLackWAL
			s.MayLackWAL, s.Detached = true, 0
		case ActClone:
			s.LackedNothing, s.MayLackWAL, s.Detached = false, true, 0
			s.CopiedFrom = a.Peer.Name
		case ActFollow, ActStart:
			s.Detached = 0
		case ActDetach, ActStop, ActFence:
			s = s.recordEndIntent(f)
		case ActHoldBack:
			s.HeldBack = a.Operation
		case ActLetGo:
			s.HeldBack = ""
		case ActExit:
			if patroniDecides.holds(f) {
				s.Hold = Hold{} // the next process must not continue this leadership
			}
		case ActPromise:
			s = s.recordPromise(*a.Promise, f)
		case ActCommit:
			s = s.recordCommitIntent(a.Commit)
			if l := a.Commit.Leader(); l != nil {
				s = s.recordLeaderIntent(*l, r, f)
			}
		}
	}
	if r.climbs {
		s.Ladder = s.Ladder.nextStep()
	}
	return s
}

// recordEndIntent records that this member is about to end PostgreSQL. If PostgreSQL is down
// already, this member only ends the processes that are left, and somebody else has ended
// PostgreSQL.
func (s State) recordEndIntent(f *facts) State {
	s.StartedAt = 0 // if PostgreSQL ends now, it did not crash
	if f.postgresDown() {
		return s
	}
	s.EndedInPause = clusterPaused.holds(f) && !f.o.Stopping
	if s.Writable {
		s.EndedPrimary = s.EndedInPause
	}
	return s
}

// recordLeaderIntent records that this member is about to take over, or to give up its leadership.
func (s State) recordLeaderIntent(l cluster.Leader, r rule, f *facts) State {
	switch {
	case l.Released:
		s.GivenUp = l.Epoch
	case l.Renewal == 1: // a takeover
		s.TakenBy, s.TakenWhy, s.TakenFor = r.id, r.why, f.takeCause()
		s.Held = furthestPosition(s.Held, l.Elected)
		if pgPrimary.holds(f) && s.Hold.Epoch == 0 {
			s.Promoted = l.Epoch // PostgreSQL is already open, so the epoch has no other timeline
		}
	}
	return s
}

// recordCommitIntent records what may be in the DCS from now on.
func (s State) recordCommitIntent(c *Commit) State {
	if k := c.Cohort(); k != nil && k.Epoch == s.Hold.Epoch {
		s.CohortSent = *k
	}
	for _, w := range c.Writes {
		switch r := w.Record.(type) {
		case cluster.Ballot:
			if !r.Withdrawn {
				s.Voted, s.VotedRev = r.Epoch, c.comparedRevision(cluster.KeyBallot(r.Name))
				s.Held = cluster.Position{Timeline: r.Timeline, LSN: r.LSN}
			}
		case cluster.Member:
			s.Beat = r.Beat
		}
	}
	return s
}

// recordPromise records a promise that is about to be given.
func (s State) recordPromise(p Promise, f *facts) State {
	s.Answered = Answered{p.Epoch, p.SentAt}
	received := max(f.o.Now, f.lastHeartbeat().At) // the heartbeat may have arrived during this tick
	until := received.Add(p.For.LongerByDrift(f.p.DriftPPM))
	if s.Promised.Epoch == p.Epoch {
		until = max(until, s.Promised.Until)
	}
	s.Promised, s.PromisedIn = Promised{p.Epoch, until}, p.Epoch
	return s
}

// nextStep moves to the next way of getting back to the leader. Following comes first, then
// rewinding, then a fresh copy.
func (l Ladder) nextStep() Ladder {
	switch {
	case l.Rung != RungFollow:
	case l.Rewound:
		l.Rung = RungClone
	default:
		l.Rung = RungRewind
	}
	return l
}

// WithoutUnstoredEffects returns the plan without the actions that must not happen before the state
// is stored. The loop uses it when it could not store the state. The argument o is the observation
// that the plan was decided on.
func WithoutUnstoredEffects(plan Plan, o Observation) Plan {
	return slices.DeleteFunc(slices.Clone(plan), func(a Action) bool {
		switch a.Kind {
		case ActPromote, ActPromise, ActApply, ActClone, ActRewind:
			return true
		case ActCommit:
			switch a.Commit.Purpose {
			case CommitBallot, CommitCohort:
				return true
			case CommitLeader:
				return a.Commit.Cohort() != nil && a.Commit.Leader().Renewal > 1 // see CohortSent
			case CommitMember:
				return !o.Unstored
			}
		}
		return false
	})
}

// Reason explains a decision: the rule and the conditions that led to it.
type Reason struct {
	Rule     cluster.RuleID `json:"rule"`
	Section  string         `json:"section"`
	Sentence string         `json:"sentence"`
	// Conditions are the conditions that were checked until the rule matched, in order, with their
	// values.
	Conditions []ConditionValue `json:"conditions"`
}

// ConditionValue is a named condition and whether it held.
type ConditionValue struct {
	Name  string `json:"name"`
	Holds bool   `json:"holds"`
}

// explainRule lists the conditions that were checked until the rule matched.
func explainRule(sec section, matched rule, f *facts) Reason {
	out := Reason{Rule: matched.id, Section: sec.name, Sentence: matched.why}
	out.Conditions = make([]ConditionValue, 0, 32) // enough for most rules
	ask := func(ls []literal) {
		for _, l := range ls {
			listed := func(c ConditionValue) bool { return c.Name == l.name }
			if !slices.ContainsFunc(out.Conditions, listed) {
				out.Conditions = append(out.Conditions, ConditionValue{l.name, l.holds(f)})
			}
		}
	}
	ask(sec.enter)
	for _, r := range sec.rules {
		ask(r.when)
		if r.id == matched.id {
			break
		}
	}
	return out
}

// LeadershipInForce reports whether the leadership in the DCS is in force as far as this member can
// tell. Use it only to show the state, and not for decisions.
func LeadershipInForce(s State, o Observation, p Policy) bool {
	// The first check is also part of inForce. Here it usually saves the copy of the facts.
	return leaderLive(s, o, p) || gatherFacts(s, o, p).inForce()
}

// LeaderSuspected reports whether this member has a reason to replace the leader before the
// leadership expires. Use it only to show the state, and not for decisions.
func LeaderSuspected(s State, o Observation, p Policy) bool {
	return hasQuorumDurability(o.View) && gatherFacts(s, o, p).leaderSuspected()
}

// StaleMembers returns the names of the members whose records have not changed for a member TTL.
func StaleMembers(s State, now cluster.Instant, p Policy) []string {
	var out []string
	for _, m := range s.Members {
		if now.Sub(m.At) >= p.MemberTTL() {
			out = append(out, m.Name)
		}
	}
	return out
}
