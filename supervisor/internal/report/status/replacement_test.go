// SPDX-License-Identifier: Apache-2.0

package status

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure the console, the metrics and the notifications give the same reason why a member could not
// replace the leader. Each case changes one thing of a standby that could.
func TestWhyNoReplacement(t *testing.T) {
	type world struct {
		*Snapshot
		standby *cluster.Member
	}
	quorum := cluster.Cohort{Epoch: 3, K: 1, Members: []string{"m1", "m2"}}
	for name, c := range map[string]struct {
		change func(world)
		want   string
	}{
		"async":                  {func(world) {}, ""},
		"async, lag":             {func(w world) { w.standby.LSN = 10 }, ""},
		"quorum":                 {func(w world) { w.View.Cohort.Value = quorum }, ""},
		"quorum, lag":            {func(w world) { w.View.Cohort.Value, w.standby.LSN = quorum, 10 }, ""},
		"silent":                 {func(w world) { w.Stale = []string{"m2"} }, "is silent"},
		"data of another system": {func(w world) { w.standby.SystemID = 8 }, "has the data of another cluster"},
		"stopped":                {func(w world) { w.standby.Status = cluster.StatusStopped }, "runs no standby"},
		"primary":                {func(w world) { w.standby.Role = cluster.RolePrimary }, "runs no standby"},
		"not streaming":          {func(w world) { w.standby.Streaming = false }, "does not stream from the leader"},
		"nofailover":             {func(w world) { w.standby.NoFailover = true }, "has the tag nofailover"},
		"lacks WAL": {func(w world) { w.View.Cohort.Value, w.standby.MayLackWAL = quorum, true },
			"may lack acknowledged commits"},
		"outside of the cohort": {func(w world) {
			w.View.Cohort.Value = cluster.Cohort{Epoch: 3, K: 1, Members: []string{"m1", "m3"}}
		}, "does not confirm commits"},
		"no candidate": {func(w world) { w.View.Cohort.Value = cluster.Cohort{Epoch: 3, Candidates: []string{"m3"}} },
			"is no candidate of the leader"},
	} {
		t.Run(name, func(t *testing.T) {
			m := cluster.Member{Name: "m2", Status: cluster.StatusRunning, Role: cluster.RoleStandby, Streaming: true, LSN: 1000, SystemID: 7}
			view := &cluster.View{
				Epoch:    cluster.Versioned[cluster.EpochRecord]{Rev: 1, Value: cluster.EpochRecord{Epoch: 3}},
				Identity: cluster.Versioned[cluster.Identity]{Rev: 1, Value: cluster.Identity{SystemID: 7}},
				Leader:   cluster.Versioned[cluster.Leader]{Rev: 1, Value: cluster.Leader{Epoch: 3, Holder: "m1", LSN: 1000}},
			}
			s := &Snapshot{View: view}
			c.change(world{s, &m})
			if got := s.WhyNoReplacement(m); got != c.want || s.CanReplaceLeader(m) != (c.want == "") {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
