// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// TestSummary checks what the summary says in states that an administrator has to tell apart.
func TestSummary(t *testing.T) {
	standby := func(s *status.Snapshot) *cluster.Member { return &s.View.Members[1].Value }
	for _, c := range []struct {
		name   string
		change func(*status.Snapshot)
		grade  api.Grade
		// redundancy and loss are parts of the answers. loss is about the leader's host. next is a part
		// of the first step, or empty if there is nothing to do.
		redundancy, loss, next string
	}{
		{"all is well", func(*status.Snapshot) {}, api.Good,
			"Yes. All standbys stream, and standby or standby1 could replace mdw", "No acknowledged commit would be lost", ""},
		{"asynchronous", func(s *status.Snapshot) { s.View.Cohort.Value = cluster.Cohort{Epoch: 7} }, api.Good,
			"Yes.", "after about 30 s. Commits that no standby has received by then would be lost", ""},
		{"a standby is silent", func(s *status.Snapshot) { s.Stale = []string{"standby"} }, api.Attention,
			"No. No standby is ready to replace mdw: an election needs 2 ballots", "only standby1 can vote (standby is silent)",
			"Start the host of standby"},
		{"a standby is stopped", func(s *status.Snapshot) { standby(s).Status = cluster.StatusStopped }, api.Attention,
			"standby runs no standby", "no standby is ready", "Find out why standby does not stream"},
		{"a standby is silent, and commits no longer wait for it", func(s *status.Snapshot) {
			s.Stale = []string{"standby"}
			s.View.Cohort.Value.Members = []string{"mdw", "standby1"}
		}, api.Attention, "Not everything: standby is silent. standby1 could still replace mdw.", "standby1 would take over", "Start the host of standby"},
		{"a standby does not stream", func(s *status.Snapshot) { standby(s).Streaming = false }, api.Attention,
			"does not stream", "no standby is ready", "Find out why standby does not stream"},
		{"a standby accepts no connections", func(s *status.Snapshot) { standby(s).Closed = true }, api.Attention,
			"standby or standby1 could still replace mdw.", "standby or standby1 would take over", "standby"},
		{"paused", func(s *status.Snapshot) { s.View.Config.Value.Paused = true }, api.Attention,
			"No. No member would replace mdw: the cluster is paused.", "while the cluster is paused", "End the pause"},
		{"nobody leads", func(s *status.Snapshot) { s.LeaderLive = false }, api.Bad, "No. Nobody leads.", "Nobody leads", "Find out why"},
		{"the leader's PostgreSQL is down", func(s *status.Snapshot) { s.View.Members[0].Value.Status = cluster.StatusStopped },
			api.Bad, "mdw is stopped", "would take over", "Find out why PostgreSQL of mdw is stopped"},
		{"one server of etcd is down", func(s *status.Snapshot) { s.Plugins[0].Servers, s.Plugins[0].ServersAnswering = 3, 2 },
			api.Attention, "only 2 of 3 servers of etcd answer", "only if the DCS keeps its majority", "Repair etcd"},
	} {
		t.Run(c.name, func(t *testing.T) {
			snap := apitest.Healthy()
			c.change(snap)
			var got api.Summary
			if err := json.Unmarshal(ask(serving(snap), "GET", "/v1/summary").Body.Bytes(), &got); err != nil {
				t.Fatal(err)
			}
			if got.Grade != c.grade || !strings.Contains(got.Redundancy.Text, c.redundancy) ||
				!strings.Contains(got.Losses[0].Text, c.loss) || (c.next == "") != (len(got.Next) == 0) {
				t.Errorf("got %+v", got)
			}
			if c.next != "" && !strings.Contains(got.Next[0].Text, c.next) {
				t.Errorf("the first step is %q", got.Next[0].Text)
			}
		})
	}
}
