// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure the status message does not mention a failure that no longer matters. A failed rewind does
// not matter to a standby that streams, but it matters to a standby that does not.
func TestPastFailureIsNotMentioned(t *testing.T) {
	v := &cluster.View{
		Revision: 9,
		SeenAt:   cluster.Instant(cluster.Second),
		Epoch:    cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 1, Timeline: 2}, Rev: 2},
	}
	v.Leader = cluster.Versioned[cluster.Leader]{Value: cluster.Leader{Holder: "b", Epoch: 1, TTL: 3 * cluster.Second}, Rev: 3}
	v.Cohort = cluster.Versioned[cluster.Cohort]{Value: cluster.Cohort{Epoch: 1, Members: []string{"a", "b"}, K: 1}, Rev: 2}
	o := Observation{Now: cluster.Instant(cluster.Second), WatchdogReady: true, View: v}
	o.Postgres = &Postgres{
		At: cluster.Instant(
			cluster.Second,
		), Status: cluster.StatusRunning, Role: cluster.RoleStandby, Timeline: 2, LSN: 5, Upstream: "b", Launched: true,
		Receiver: &Receiver{Status: "streaming"},
	}
	s := State{Retries: []Retry{{Kind: ActRewind, Failures: 1, Message: "password"}}}
	if got := gatherFacts(s, o, genPolicy()).statusMessage(); got != "" {
		t.Errorf("told: %q", got)
	}
	o.Postgres.Receiver = nil
	if got := gatherFacts(s, o, genPolicy()).statusMessage(); got != "rewind: password" {
		t.Errorf("told of a standby that does not stream: %q", got)
	}
}

// Ensure the status message mentions a failed stop only while PostgreSQL should stop, and not when
// the leader continues to lead.
func TestFailedStopOfLeader(t *testing.T) {
	v := &cluster.View{
		Revision: 9,
		SeenAt:   cluster.Instant(cluster.Second),
		Epoch:    cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 1, Timeline: 2}, Rev: 2},
	}
	o := Observation{Now: cluster.Instant(cluster.Second), View: v}
	o.Postgres = &Postgres{At: cluster.Instant(cluster.Second), Status: cluster.StatusRunning, Role: cluster.RolePrimary, Timeline: 2, Launched: true}
	s := State{Retries: []Retry{{Kind: ActStop, Failures: 1, Message: "context canceled"}}}
	s.Hold = Hold{Epoch: 1, Deadline: cluster.Instant(60 * cluster.Second)}
	if got := gatherFacts(s, o, genPolicy()).statusMessage(); got != "" {
		t.Errorf("told: %q", got)
	}
	v.Operation.Value = cluster.Operation{ID: "op1", Kind: cluster.Switchover, State: cluster.Pending}
	if got := gatherFacts(s, o, genPolicy()).statusMessage(); got != "stop: context canceled" {
		t.Errorf("told during the switchover: %q", got)
	}
}
