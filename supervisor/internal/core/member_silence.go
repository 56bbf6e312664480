// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// A silent member counts as dead only while other members write to the DCS. The DCS may accept no
// writes, because it is down, has no majority or has no space. Then the records of all members
// become old at the same time, and this says nothing about the members.

// memberAlive reports whether a member's record changed lately, as far as the DCS accepted writes.
func (f *facts) memberAlive(name string) bool {
	i := slices.IndexFunc(f.s.Members, func(m MemberSeen) bool { return m.Name == name })
	return i >= 0 && f.s.memberSilence(f.s.Members[i], f.o.Now, f.p) < f.p.MemberTTL()
}

// memberSilence returns how long a member's record has not changed while the DCS accepted writes.
// Between two writes of any member, at most half the interval of member records counts. The rest
// may be an outage of the DCS, and after an outage all members need a moment to write.
func (s State) memberSilence(m MemberSeen, now cluster.Instant, p Policy) cluster.Span {
	return min(now, s.lastWriteSeen().Add(p.MemberRecordInterval()/2)).Sub(m.At) - m.Excused
}

// lastWriteSeen returns when this member last saw a new write of any member in the DCS.
func (s State) lastWriteSeen() cluster.Instant {
	last := s.LeaderSeen.At
	for _, m := range s.Members {
		last = max(last, m.At)
	}
	return last
}

// excuseSilence is called when the view of the DCS contains a new write for the first time after a
// pause. before is the instant of the last earlier write. It excludes the time that does not count
// as silence for all members whose records did not change.
func (s State) excuseSilence(before cluster.Instant, p Policy) {
	now := s.lastWriteSeen()
	excess := now.Sub(before) - p.MemberRecordInterval()/2
	if before == 0 || excess <= 0 {
		return
	}
	for i := range s.Members {
		if s.Members[i].At <= before {
			s.Members[i].Excused += excess
		}
	}
}

// inForce reports whether the leadership in the DCS is in force as far as this member can tell. Use
// it only for routes and for display. With quorum durability a leadership does not expire, so it is
// in force until there is a reason to suspect the leader.
func (f *facts) inForce() bool {
	if !f.view.Leader.Exists() || f.leader.Released {
		return false
	}
	if leaderLive(f.s, f.o, f.p) {
		return true
	}
	if f.leader.Holder == f.p.Self.Name {
		return f.holdsLeadership()
	}
	if !hasQuorumDurability(f.o.View) || f.hasVoted() {
		return false
	}
	return !f.leaderSuspected() && !leaderHostRestarted(f.o.View)
}
