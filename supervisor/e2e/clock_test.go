// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

// emulated contains the timeouts for a cluster in which one host is an emulated machine.
var emulated = pace{connect: 5 * time.Second, sample: 2 * time.Second, pause: usual.pause}

// emulatedTTL is long enough for the renewals of an emulated host on a busy machine.
const emulatedTTL = 10 * time.Second

// TestWallClockSteps sets the wall clock of one host an hour forward, two hours back, and right
// again, as a person or a faulty time server could. Nothing in the cluster may notice this, whether
// the host has a standby or the primary. The host is a virtual machine, because hosts that share a
// kernel share their wall clock.
func TestWallClockSteps(t *testing.T) {
	c := start(t, oneVirtual(t, emulatedTTL, vm.Config{}))
	host := c.Nodes[len(c.Nodes)-1]
	t.Run("of a standby", func(t *testing.T) {
		if s := (&story{T: t, Cluster: c}); s.leader() == host {
			lead(t, c, c.Nodes[0])
		}
		stepClock(t, c, host)
	})
	t.Run("of the primary", func(t *testing.T) {
		lead(t, c, host)
		stepClock(t, c, host)
	})
}

// small limits the WAL of a host whose disk is in memory.
var small = map[string]string{"wal_keep_size": "32MB", "max_wal_size": "64MB"}

// lead makes a node the leader. It stops the other supervisors, because a switchover to a slow host
// may not succeed: the leader prefers a candidate that receives the WAL faster.
func lead(t *testing.T, c *lab.Cluster, n *lab.Node) {
	t.Helper()
	s := &story{T: t, Cluster: c}
	s.healthy()
	primary := s.leader()
	if primary == n {
		return
	}
	for _, other := range c.OtherNodes(n) {
		if other != primary {
			s.do(other.TerminateSupervisor(patience))
		}
	}
	s.do(primary.TerminateSupervisor(patience))
	s.eventually(n.Name+" leads", func() bool { return s.primaryIs(n) })
	for _, other := range c.OtherNodes(n) {
		s.do(other.StartSupervisor())
	}
	s.healthy()
}

// stepClock changes a host's wall clock while clients write. It fails the test if this had any
// effect.
func stepClock(t *testing.T, c *lab.Cluster, host *lab.Node) {
	t.Helper()
	s := beginAt(t, c, emulated)
	before, leads := s.primary.LeadingEpoch(t.Context())
	if !leads {
		t.Fatalf("%s does not say under which epoch it leads", s.primary.Name)
	}
	rate := s.clockRate(host)
	for _, by := range []time.Duration{time.Hour, -2 * time.Hour, time.Hour} {
		s.step(host, by)
		s.always(s.primary.Name+" leads", emulatedTTL+2*time.Second, func() bool { return s.primaryIs(s.primary) })
		s.moreAcks(50)
	}
	rate()
	report := s.end()
	if report.LostWrites() > 0 {
		t.Errorf("%d acknowledged writes lost", report.LostWrites())
	}
	if now, leads := s.primary.LeadingEpoch(t.Context()); !leads || now != before {
		t.Errorf("%s led in epoch %d, and now: %t, in epoch %d", s.primary.Name, before, leads, now)
	}
	if gap := s.book.LongestGap(s.mark); gap >= emulatedTTL/2 {
		t.Errorf("clients had to wait for %s", gap)
	}
}

// clockRate measures how fast time passes on the host. The returned function logs the result.
// pgvigil assumes that all clocks run at about the same rate. If a leadership was lost in this
// test, the log shows whether that was true.
func (s *story) clockRate(host *lab.Node) (tell func()) {
	s.Helper()
	then, err := host.Machine().(virtualHost).ReadClocks()
	s.do(err)
	began := boottime.Now()
	return func() {
		s.Helper()
		now, err := host.Machine().(virtualHost).ReadClocks()
		s.do(err)
		s.Logf(
			"time passed on %s at a rate of %.4f",
			host.Name,
			float64(now.Uptime-then.Uptime)/float64(boottime.Now().Sub(began)),
		)
	}
}

// step changes a host's wall clock and checks that it has changed.
func (s *story) step(host *lab.Node, by time.Duration) {
	s.Helper()
	before, err := host.Machine().(virtualHost).ReadClocks()
	s.do(err)
	after, err := host.Machine().(virtualHost).StepClock(by)
	s.do(err)
	moved := after.Wall.Sub(before.Wall) - (after.Uptime - before.Uptime)
	if (moved - by).Abs() > time.Minute {
		s.Fatalf("the wall clock of %s moved by %s, not by %s", host.Name, moved, by)
	}
	s.Logf(
		"wall clock of %s: %s, %s ahead of here",
		host.Name,
		after.Wall.UTC().Format(time.DateTime),
		time.Until(after.Wall).Round(time.Second),
	)
}
