// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// woken reports whether the loop was woken since the last call.
func (in *inbox) woken() bool {
	select {
	case <-in.wake:
		return true
	default:
		return false
	}
}

// Ensure an unimportant change waits for the next tick if the cluster is idle, and is not lost.
// Ensure every other change wakes the loop.
func TestUnimportantChangeWaits(t *testing.T) {
	in := inbox{wake: make(chan struct{}, 1), reserved: map[core.CommitPurpose]bool{}}
	beat := func(n uint64, s cluster.Status) *cluster.View {
		return &cluster.View{
			Members: []cluster.Versioned[cluster.Member]{{Rev: cluster.Revision(n), Value: cluster.Member{Beat: n, Status: s}}},
		}
	}
	pg := func(at cluster.Instant, role cluster.Role) core.Postgres {
		return core.Postgres{At: at, Status: cluster.StatusRunning, Role: role, LSN: cluster.LSN(at)}
	}
	in.receiveView(beat(1, cluster.StatusRunning), "a")
	in.receiveReport(pg(1, cluster.RoleStandby))
	in.woken()
	for _, step := range []struct {
		name  string
		calm  bool
		do    func()
		wakes bool
	}{
		{"beat", false, func() { in.receiveView(beat(2, cluster.StatusRunning), "a") }, true},
		{"beat, calm", true, func() { in.receiveView(beat(3, cluster.StatusRunning), "a") }, false},
		{"crash, calm", true, func() { in.receiveView(beat(4, cluster.StatusCrashed), "a") }, true},
		{"position", false, func() { in.receiveReport(pg(2, cluster.RoleStandby)) }, true},
		{"position, calm", true, func() { in.receiveReport(pg(3, cluster.RoleStandby)) }, false},
		{"role, calm", true, func() { in.receiveReport(pg(4, cluster.RolePrimary)) }, true},
	} {
		in.setCalm(step.calm)
		step.do()
		if woken := in.woken(); woken != step.wakes {
			t.Errorf("%s: woken %t", step.name, woken)
		}
	}
	in.setCalm(true)
	o := in.takeObservation(9, &dog{}, newPeers())
	if o.View.Members[0].Value.Beat != 4 || o.Postgres.At != 4 {
		t.Errorf("the tick sees beat %d and the report of %d", o.View.Members[0].Value.Beat, o.Postgres.At)
	}
	if in.receiveView(beat(5, cluster.StatusCrashed), "a"); !in.woken() {
		t.Error("a beat during a tick waits for the next but one")
	}
}
