// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure a leader whose supervisor has ended is replaced at once, even if a slow DCS shows its last
// renewal after its last heartbeat. A renewal that was sent after the last heartbeat proves that
// the supervisor was still running.
func TestAbandonedInSpiteOfALateRenewal(t *testing.T) {
	const at = cluster.Instant(cluster.Second)
	for _, c := range []struct {
		sent cluster.Instant
		want bool
	}{{at.Add(-50 * cluster.Millisecond), true}, {at.Add(cluster.Second), false}} {
		v := &cluster.View{
			Revision: 9,
			SeenAt:   at.Add(2 * cluster.Second),
			Epoch:    cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 1, Timeline: 2}, Rev: 2},
		}
		v.Leader = cluster.Versioned[cluster.Leader]{Value: cluster.Leader{Holder: "b", Epoch: 1, TTL: 30 * cluster.Second, SentAt: c.sent}, Rev: 3}
		v.Cohort = cluster.Versioned[cluster.Cohort]{Value: cluster.Cohort{Epoch: 1, Members: []string{"a", "b", "c"}, K: 1}, Rev: 2}
		o := Observation{Now: at.Add(5 * cluster.Second), View: v}
		o.Heard = []Heard{{Name: "b", At: at, Heartbeat: Heartbeat{Name: "b", Epoch: 1, Open: true, SentAt: at}}}
		o.Probe = Probe{Name: "b", Since: at.Add(cluster.Second), AnsweredAt: o.Now, RefusedSince: at.Add(cluster.Second)}
		p := genPolicy()
		p.SuspectAfter = 800 * cluster.Millisecond
		s := State{LeaderSeen: Seen{Rev: 3, At: at.Add(2 * cluster.Second)}}
		if f := gatherFacts(s, o, p); f.supervisorIsGone() != c.want {
			t.Errorf("renewal sent at %d: abandoned %t", c.sent, f.supervisorIsGone())
		}
	}
}

// Ensure the probes begin when the timer of the heartbeats fires, also if a renewal came after the last
// heartbeat. Nothing else would wake the loop.
func TestRenewalDoesNotDelayProbes(t *testing.T) {
	at, p := cluster.Instant(10*cluster.Second), genPolicy()
	v := &cluster.View{
		Epoch:  cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 1}, Rev: 1},
		Leader: cluster.Versioned[cluster.Leader]{Value: cluster.Leader{Holder: "b", Epoch: 1, TTL: 30 * cluster.Second}, Rev: 3},
	}
	o := Observation{Now: at.Add(p.ProbeAfter()), View: v}
	o.Heard = []Heard{{Name: "b", At: at, Heartbeat: Heartbeat{Name: "b", Epoch: 1, Open: true}}}
	s := State{LeaderSeen: Seen{Rev: 3, At: at.Add(150 * cluster.Millisecond)}}
	if !gatherFacts(s, o, p).leaderInDoubt() {
		t.Error("the leader is not in doubt")
	}
}
