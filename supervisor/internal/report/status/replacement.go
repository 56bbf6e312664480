// SPDX-License-Identifier: Apache-2.0

package status

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// CanReplaceLeader reports whether a member could take over automatically if the leader were lost
// now.
func (s *Snapshot) CanReplaceLeader(m cluster.Member) bool { return s.WhyNoReplacement(m) == "" }

// WhyNoReplacement returns why a member could not replace the leader if the leader were lost now,
// such as "is silent". It is empty if the member could. A member that accepts no connections can
// replace the leader, because a failover needs no login. The function does not judge by the lag:
// the record of a member is some seconds old, so under load every standby seems to be behind.
func (s *Snapshot) WhyNoReplacement(m cluster.Member) string {
	cohort := s.Cohort()
	switch {
	case slices.Contains(s.Stale, m.Name):
		return "is silent"
	case s.IsForeign(m):
		return "has the data of another cluster"
	case m.Status != cluster.StatusRunning || m.Role != cluster.RoleStandby:
		return "runs no standby"
	case !m.Streaming:
		return "does not stream from the leader"
	case m.NoFailover:
		return "has the tag nofailover"
	case m.MayLackWAL && len(cohort.Members) > 0:
		return "may lack acknowledged commits"
	case len(cohort.Members) > 0 && !slices.Contains(cohort.Members, m.Name):
		return "does not confirm commits"
	case len(cohort.Candidates) > 0 && !slices.Contains(cohort.Candidates, m.Name):
		return "is no candidate of the leader"
	}
	return ""
}

// IsForeign reports whether a member has the data of another cluster.
func (s *Snapshot) IsForeign(m cluster.Member) bool {
	return m.SystemID != 0 && s.View.Identity.Exists() && m.SystemID != s.View.Identity.Value.SystemID
}

// BytesBehind returns how many bytes a position is behind the leader.
func (s *Snapshot) BytesBehind(at cluster.LSN) uint64 {
	end := s.LeaderEnd()
	if at >= end {
		return 0
	}
	return uint64(end - at)
}
