// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// There is no time. It is always the same instant, and a state remembers only a few different
// instants. Events take the place of the clock. An event can make recent things old, or end a
// period, on one node at any moment. So everything that depends on time may go wrong at any point.
const (
	now   = cluster.Instant(1000 * cluster.Second)
	fresh = now - 1
	due   = now - cluster.Instant(ttl/4) - 1
	past  = cluster.Instant(cluster.Second)
	later = now + cluster.Instant(1000*cluster.Second)

	ttl = 3 * cluster.Second
)

// instantClass returns the one instant that stands for all similar instants.
func instantClass(i cluster.Instant) cluster.Instant {
	switch {
	case i == 0 || i == due:
		return i
	case i > now:
		return later
	case i >= now-cluster.Instant(cluster.Second/2):
		return fresh
	}
	return past
}

// stateInstants returns the instants of a state of which only the class matters.
func stateInstants(s *core.State) []*cluster.Instant {
	out := []*cluster.Instant{
		&s.Hold.RenewedAt, &s.Hold.Deadline, &s.Awake, &s.Promised.Until, &s.LeaderSeen.At,
		&s.LedSince, &s.VotedAt, &s.Claim.Since,
		&s.Ladder.Since, &s.LeaderlessSince, &s.SuccessorAwaited, &s.Operation.At, &s.HungSince, &s.PositionUnknownSince,
		&s.LeftoversSince, &s.EndUnknownSince, &s.LeaderDefectSince, &s.Remedies.Handover, &s.Remedies.Restart,
	}
	for i := range s.Members {
		out = append(out, &s.Members[i].At)
	}
	for i := range s.Synced {
		out = append(out, &s.Synced[i].At)
	}
	return out
}

// canonicalState removes counters, texts and pauses after failures from a state, because they do
// not affect any invariant. It replaces each instant by the instant of its class. Otherwise the
// search would meet the same state in many forms.
func canonicalState(s core.State) core.State {
	s.Members, s.Synced = slices.Clone(s.Members), slices.Clone(s.Synced)
	for i := range s.Members {
		s.Members[i].Excused = 0
	}
	after := s.LeaderSeen.At > s.LastJobEnd
	for _, i := range stateInstants(&s) {
		*i = instantClass(*i)
	}
	// The core compares these two instants if the data of a member was replaced. So their order
	// must not change.
	s.LastJobEnd = s.LeaderSeen.At
	if after || !s.MayLackWAL {
		s.LastJobEnd--
	}
	// After a vote, a member waits for better ballots or for the return of the leader. Safety does
	// not depend on this time.
	if s.VotedAt != 0 {
		s.VotedAt = past
	}
	s.Ladder.Streamed = 0
	s.Retries, s.Routed, s.RoutedAt, s.TakenBy, s.TakenWhy, s.TakenFor, s.Answered, s.LastPosition = nil, nil, 0, "", "", "", core.Answered{}, cluster.Position{}
	return s
}

// ageState returns a state after a long time in which the node heard and read nothing new. A
// leadership does not change.
func ageState(s core.State) core.State {
	hold := s.Hold
	s = canonicalState(s)
	after := s.LeaderSeen.At > s.LastJobEnd
	for _, i := range stateInstants(&s) {
		if *i != 0 {
			*i = past
		}
	}
	s.LastJobEnd = s.LeaderSeen.At
	if after {
		s.LastJobEnd--
	}
	s.Hold = hold
	return s
}
