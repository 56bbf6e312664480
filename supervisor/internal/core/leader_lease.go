// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// leaderLive reports whether the leadership in the DCS is in force by this member's clock. The
// leader must not have released it, and its record must have changed within the last TTL, unless
// the leadership does not expire. With asynchronous durability, a promise of this member extends
// the leadership.
func leaderLive(s State, o Observation, p Policy) bool {
	if o.View == nil || !o.View.Leader.Exists() || o.View.Leader.Value.Released {
		return false
	}
	l := o.View.Leader.Value
	if o.Now < leaseExpiry(s, l, p) || !hasQuorumDurability(o.View) && gatherFacts(s, o, p).boundByPromise() {
		return true
	}
	return l.Paused && !operatorOverrulesLease(s, o, p) && !leaderHostRestarted(o.View)
}

// leaderHostRestarted reports whether the leader's host was restarted and says that no PostgreSQL
// is open there. That ends a leadership which does not expire.
func leaderHostRestarted(v *cluster.View) bool {
	m := v.Member(v.Leader.Value.Holder).Value
	if m.Token == v.Leader.Value.Token {
		return false
	}
	switch m.Status {
	case cluster.StatusStopped, cluster.StatusCrashed, cluster.StatusAbsent:
		return true
	}
	return isStandby(m.Status, m.Role)
}

// operatorOverrulesLease reports whether an operator asked for a failover while the supervisor of
// the paused cluster's leader is silent. With this request the operator confirms that the leader's
// PostgreSQL is not writable any more.
func operatorOverrulesLease(s State, o Observation, p Policy) bool {
	op := o.View.Operation.Value
	return op.State == cluster.Pending && op.Kind == cluster.Failover &&
		slices.Contains(StaleMembers(s, o.Now, p), o.View.Leader.Value.Holder)
}

// leaseExpiry returns the instant, on this member's clock, at which the leader's own deadline has
// passed for certain. The leader's lease begins before the leader writes its record. For this
// member, the lease begins when this member first sees the record.
func leaseExpiry(s State, l cluster.Leader, p Policy) cluster.Instant {
	return s.LeaderSeen.At.Add(l.TTL.LongerByDrift(p.DriftPPM))
}

// leaderOpen reports whether the leader said lately that it is open for writes in this epoch.
func leaderOpen(s State, o Observation, p Policy) bool {
	if o.View == nil || !s.LeaderMoved {
		return false
	}
	l := o.View.Leader
	if !l.Exists() || l.Value.Released {
		return false
	}
	m := o.View.Member(l.Value.Holder).Value
	saysOpen := m.Role == cluster.RolePrimary && m.Status == cluster.StatusRunning && m.WalEpoch == l.Value.Epoch
	return saysOpen && !slices.Contains(StaleMembers(s, o.Now, p), m.Name)
}
