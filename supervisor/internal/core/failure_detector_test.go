// SPDX-License-Identifier: Apache-2.0

package core

import "testing"

// Ensure a leader whose supervisor has ended is replaced at once, even if a slow DCS shows its last
// renewal after its last heartbeat. A renewal that was sent after the last heartbeat proves that
// the supervisor was still running.
func TestAbandonedInSpiteOfALateRenewal(t *testing.T) {
	const at = Instant(Second)
	for _, c := range []struct {
		sent Instant
		want bool
	}{{at.Add(-50 * Millisecond), true}, {at.Add(Second), false}} {
		v := &View{
			Revision: 9,
			SeenAt:   at.Add(2 * Second),
			Epoch:    Versioned[EpochRecord]{EpochRecord{Epoch: 1, Timeline: 2}, 2},
		}
		v.Leader = Versioned[Leader]{Leader{Holder: "b", Epoch: 1, TTL: 30 * Second, SentAt: c.sent}, 3}
		v.Cohort = Versioned[Cohort]{Cohort{Epoch: 1, Members: []string{"a", "b", "c"}, K: 1}, 2}
		o := Observation{Now: at.Add(5 * Second), View: v}
		o.Heard = []Heard{{Name: "b", At: at, Heartbeat: Heartbeat{Name: "b", Epoch: 1, Open: true, SentAt: at}}}
		o.Probe = Probe{Name: "b", Since: at.Add(Second), AnsweredAt: o.Now, RefusedSince: at.Add(Second)}
		p := genPolicy()
		p.SuspectAfter = 800 * Millisecond
		s := State{LeaderSeen: Seen{Rev: 3, At: at.Add(2 * Second)}}
		if f := gatherFacts(s, o, p); f.supervisorIsGone() != c.want {
			t.Errorf("renewal sent at %d: abandoned %t", c.sent, f.supervisorIsGone())
		}
	}
}

// Ensure the probes begin when the timer of the heartbeats fires, also if a renewal came after the last
// heartbeat. Nothing else would wake the loop.
func TestRenewalDoesNotDelayProbes(t *testing.T) {
	at, p := Instant(10*Second), genPolicy()
	v := &View{
		Epoch:  Versioned[EpochRecord]{EpochRecord{Epoch: 1}, 1},
		Leader: Versioned[Leader]{Leader{Holder: "b", Epoch: 1, TTL: 30 * Second}, 3},
	}
	o := Observation{Now: at.Add(p.ProbeAfter()), View: v}
	o.Heard = []Heard{{Name: "b", At: at, Heartbeat: Heartbeat{Name: "b", Epoch: 1, Open: true}}}
	s := State{LeaderSeen: Seen{Rev: 3, At: at.Add(150 * Millisecond)}}
	if !gatherFacts(s, o, p).leaderInDoubt() {
		t.Error("the leader is not in doubt")
	}
}
