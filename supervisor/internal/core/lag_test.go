// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure the lag of a replica is computed from the leader's position at the time of the replica's
// record, however much WAL the leader has written since.
func TestLagIsOfOneMoment(t *testing.T) {
	s, v := leading(cluster.Leader{SentAt: cluster.Instant(10 * cluster.Second), LSN: 1000})
	replica := cluster.Member{Name: "b", Status: cluster.StatusRunning, Role: cluster.RoleStandby, LSN: 900, Replayed: 700}
	for _, look := range []struct {
		at     cluster.Span
		leader cluster.LSN
		record cluster.Revision
		lag    uint64
	}{
		{11 * cluster.Second, 1000, 41, 300},
		{13 * cluster.Second, 1000, 43, 300},
		{17 * cluster.Second, 9000, 43, 300}, // the routers were updated
		{19 * cluster.Second, 9000, 49, 300}, // the routers were not updated yet
		{23 * cluster.Second, 9000, 49, 8300},
	} {
		now := *v
		now.Revision, now.SeenAt = 50+cluster.Revision(look.at), cluster.Instant(look.at)
		now.Leader.Rev, now.Leader.Value.LSN = now.Revision, look.leader
		now.Members = []cluster.Versioned[cluster.Member]{{Value: replica, Rev: look.record}}
		s, _, _ = Decide(s, Observation{Now: now.SeenAt, WatchdogReady: true, View: &now}, genPolicy())
		if s.Routed == nil || len(s.Routed.Replicas) != 1 || s.Routed.Replicas[0].LagBytes != look.lag {
			t.Errorf("at %s routers were told %+v, want a lag of %d", look.at, s.Routed, look.lag)
		}
	}
}
