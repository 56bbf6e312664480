// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure a member reports which of its settings differ from the leader's, and the leader reports
// nothing.
func TestDifferingSettings(t *testing.T) {
	v := &cluster.View{Epoch: cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 1}, Rev: 2}}
	v.Leader = cluster.Versioned[cluster.Leader]{Value: cluster.Leader{Holder: "b", Epoch: 1, TTL: 10 * cluster.Second}, Rev: 3}
	pg := Postgres{Status: cluster.StatusRunning, Role: cluster.RoleStandby, Upstream: "b", Receiver: &Receiver{Status: "streaming"}}
	o := Observation{View: v, Postgres: &pg}
	for _, c := range []struct {
		name   string
		policy Policy
		cohort []string
		want   string
	}{
		{"a", Policy{TTL: 10 * cluster.Second}, nil, ""},
		{"a", Policy{TTL: 60 * cluster.Second}, nil, "ttl is 60s here and 10s at the leader"},
		{"a", Policy{TTL: 10 * cluster.Second, Quorum: true}, nil, `durability is "quorum" here and "async" at the leader`},
		{"a", Policy{TTL: 10 * cluster.Second}, []string{"a", "b"}, `durability is "async" here and "quorum" at the leader`},
		{"a", Policy{TTL: 10 * cluster.Second, Quorum: true}, []string{"a", "b"}, ""},
		{"b", Policy{TTL: 60 * cluster.Second}, nil, ""},
	} {
		c.policy.Self.Name = c.name
		v.Cohort.Value = cluster.Cohort{Epoch: 1, Members: c.cohort}
		want := c.want
		if want != "" {
			want = "settings that must be the same on every host differ: " + want
		}
		if got := DifferingSettings(State{}, o, c.policy); got != want {
			t.Errorf("%s, %+v: got %q, want %q", c.name, c.policy, got, want)
		}
	}
	pg.Receiver, v.Cohort.Value.Members = nil, nil
	if got := DifferingSettings(State{}, o, Policy{TTL: 10 * cluster.Second, Quorum: true}); got != "" {
		t.Errorf("told before the leader can have a cohort: %s", got)
	}
}
