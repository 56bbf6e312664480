// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// leisurely contains the timeouts and a longer pause between writes, for clusters that share the
// machine for a long time.
var leisurely = pace{connect: usual.connect, sample: usual.sample, pause: 20 * time.Millisecond}

// The tests in this file take long but use little CPU time, so they run in parallel.

func TestDCSFrozen(t *testing.T) {
	t.Parallel()
	outage(t, lab.Options{Durability: "quorum"}, time.Minute, (*lab.Node).FreezeEtcd, (*lab.Node).ThawEtcd)
}

func TestDCSKilled(t *testing.T) {
	t.Parallel()
	outage(t, lab.Options{Durability: "quorum"}, time.Minute, (*lab.Node).KillEtcd, (*lab.Node).StartEtcd)
}

// TestFailsafeMode ensures that a primary with asynchronous durability goes on without the DCS.
func TestFailsafeMode(t *testing.T) {
	t.Parallel()
	o := lab.Options{Cluster: "  failsafe_mode = true\n", CertificateLifetime: time.Hour}
	outage(t, o, 5*ttl, (*lab.Node).FreezeEtcd, (*lab.Node).ThawEtcd)
}

// outage makes the whole DCS unavailable for a while. No client may notice this.
func outage(t *testing.T, o lab.Options, last time.Duration, begin, end func(*lab.Node) error) {
	o.PGBin = newest(t)
	c := start(t, o)
	s := beginAt(t, c, leisurely)
	for _, n := range c.Nodes {
		s.do(begin(n))
	}
	s.pass(last)
	for _, n := range c.Nodes {
		s.do(end(n))
	}
	s.end()
	s.unnoticed()
}

// TestDCSSlow delays every answer of the DCS by 0.5 s to 2 s for a minute. This must not cause an
// election.
func TestDCSSlow(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum", Proxy: true})
	s := beginAt(t, c, leisurely)
	before := s.epoch()
	c.DelayDCS(500*time.Millisecond, 2*time.Second)
	s.pass(time.Minute)
	c.DelayDCS(0, 0)
	s.end()
	s.unnoticed()
	s.noElection(before)
}

// TestLoad puts the machine under full load for a minute. This must not cause an election.
func TestLoad(t *testing.T) {
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum"})
	s := beginAt(t, c, leisurely)
	before := s.epoch()
	report, err := c.RunPgbench(s.Context(), s.primary, 16, time.Minute)
	s.do(err)
	s.Log(report)
	s.end()
	s.noElection(before)
}

// epoch returns the number of the present leadership.
func (s *story) epoch() uint64 {
	s.Helper()
	epoch, err := s.ReadEpoch(s.Context())
	s.do(err)
	return epoch
}

func (s *story) noElection(before uint64) {
	s.Helper()
	if now := s.epoch(); now != before {
		s.Errorf("%d elections without a fault", now-before)
	}
}
