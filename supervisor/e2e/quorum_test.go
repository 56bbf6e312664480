// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// TestQuorumFaults plays faults with quorum durability. No acknowledged write may be lost, and a
// replaced primary must acknowledge nothing more.
func TestQuorumFaults(t *testing.T) {
	everyVersion(t, func(t *testing.T, pgBin string) {
		c := start(t, lab.Options{PGBin: pgBin, Durability: "quorum"})
		for _, f := range part(t, pgBin, quorumFaults()) {
			if !t.Run(f.name, func(t *testing.T) { live(t, c, f) }) {
				t.Fatal("the cluster is not fit for the next fault")
			}
		}
		if pgBin != newest(t) {
			return
		}
		t.Run("a primary that acknowledges alone is noticed", func(t *testing.T) {
			// On a busy machine, the lease of the primary can expire before another node replaces
			// it. Then the ledger has nothing to find.
			for attempt := 1; !noticed(t, c); attempt++ {
				if attempt == 5 {
					t.Fatal("the ledger did not notice that a replaced primary acknowledged writes")
				}
			}
		})
	})
}

// noticed checks that the ledger can find lost writes and acknowledgements of a replaced primary,
// because the other tests rely on the ledger. It starts guests whose commits do not wait for
// standbys, and cuts the primary off. The ledger must then find lost writes. noticed returns
// whether it also found acknowledgements of a replaced primary.
func noticed(t *testing.T, c *lab.Cluster) bool {
	s := begin(t, c)
	config, err := s.primary.LocalConfig()
	s.do(err)
	config.RuntimeParams["synchronous_commit"] = "local"
	s.letIn(config)
	s.do(s.primary.DropTraffic(lab.Traffic{}))
	s.do(s.primary.FreezeSupervisor()) // it would kill PostgreSQL too early for this test
	s.moved()
	s.moreAcks(100)
	s.do(s.primary.ThawSupervisor())
	s.do(s.primary.HealNetwork())
	s.healthy()
	s.inStep()
	s.stopWriting()
	if s.verify(nil).LostWrites() == 0 {
		s.Error("the ledger did not notice that acknowledged writes are lost")
	}
	return len(s.book.StaleAcks()) > 0
}

func quorumFaults() []fault {
	everything := func(n *lab.Node) error { return n.DropTraffic(lab.Traffic{}) }
	return []fault{
		{name: "postmaster killed", play: func(s *story) { s.do(s.primary.KillPostmaster()) }, within: ttl},
		{name: "host killed", play: killHostWithoutEtcdLeader, within: ttl, registers: true},
		{name: "host killed that ran the etcd leader", play: killHostWithEtcdLeader, within: ttl},
		{
			name:      "primary unplugged and healed at once",
			play:      replaced((*lab.Node).UnplugNetwork, 0),
			within:    ttl,
			registers: true,
		},
		{
			name:      "primary cut off and healed when it is ended",
			play:      replaced(everything, ttl),
			within:    ttl,
			registers: true,
		},
		{
			name:   "primary cut off from its standbys only",
			play:   replaced((*lab.Node).CutFromStandbys, 0),
			within: 2*ttl + 2*time.Second,
		},
		{name: "primary cut off from the dcs only", play: cutPrimaryFromDCS, stays: true},
		{name: "standby cut off", play: loseStandby, stays: true},
		{name: "supervisor frozen for long", play: freezeSupervisorWithGuests, within: 2*ttl + 2*time.Second},
		{name: "switchover", play: switchover, within: ttl},
		{name: "every host loses power", play: powerCycle},
	}
}

func killHostWithoutEtcdLeader(s *story) {
	s.do(s.MoveEtcdLeader(s.Context(), s.standbys[1]))
	s.do(s.primary.KillHost())
	s.explained(s.moved())
	s.do(s.primary.StartHost())
}

// explained waits until a standby can tell why the primary was replaced, although the host of the
// old primary is gone. It compares the explanation with what the clients noticed.
func (s *story) explained(leader *lab.Node) {
	s.Helper()
	s.moreAcks(50)
	witness := s.standbys[0]
	if witness == leader {
		witness = s.standbys[1]
	}
	var e api.Explanation
	s.eventually(witness.Name+" knows the records of all members but the lost one", func() bool {
		e = s.explanation(witness)
		return e.GapSeconds != nil && slices.Equal(e.Missing, []string{s.primary.Name})
	})
	if e.From != s.primary.Name || e.Leader != leader.Name || e.Cause != cluster.CauseLost || e.Planned || e.Lost != "nothing" {
		s.Errorf("%s replaced %s, and the explanation is wrong: %+v", leader.Name, s.primary.Name, e)
	}
	noticed, told := s.book.LongestGap(s.mark), time.Duration(*e.GapSeconds*float64(time.Second))
	if difference := (noticed - told).Abs(); difference > machine.StretchLimit(500*time.Millisecond, s.mark) {
		s.Errorf("clients could not write for %s, and the explanation says %s", noticed, told)
	}
}

func killHostWithEtcdLeader(s *story) {
	s.do(s.MoveEtcdLeader(s.Context(), s.primary))
	killHost(s)
}

// explanation returns what a node tells about the last change of the leader. It is zero if the node
// does not answer.
func (s *story) explanation(n *lab.Node) (e api.Explanation) {
	s.Helper()
	code, body, err := n.Get(s.Context(), "/v1/explain")
	if err == nil && code == http.StatusOK {
		s.do(json.Unmarshal(body, &e))
	}
	return e
}

// replaced returns a fault that cuts the primary off until another node leads, while clients on the
// old primary's host continue to write. It heals the network not earlier than the given time after
// the cut. No client of the new primary may notice that.
func replaced(cut func(*lab.Node) error, after time.Duration) func(*story) {
	return func(s *story) {
		timeline := s.guestsOnPrimary()
		s.do(cut(s.primary))
		s.complete()
		s.moved()
		s.moreAcks(50)
		s.passed(after)
		if after >= ttl {
			s.fenced(s.primary)
		}
		s.do(s.primary.HealNetwork())
		s.unnoticedSince(boottime.Now())
		s.staleReads(timeline)
	}
}

// guestsOnPrimary starts guests on the primary's host. It returns the timeline on which they write.
func (s *story) guestsOnPrimary() uint32 {
	s.Helper()
	s.useGuests(s.primary)
	s.mark = boottime.Now()
	return s.book.NewestTimeline()
}

// unnoticedSince waits until the cluster is healthy. It fails the test if a client had to wait
// since mark.
func (s *story) unnoticedSince(mark boottime.Instant) {
	s.Helper()
	s.healthy()
	s.inStep()
	s.moreAcks(50)
	s.waited(time.Second, mark)
}

func cutPrimaryFromDCS(s *story) {
	s.do(s.primary.CutFromDCS())
	s.pass(ttl + 2*time.Second)
	s.do(s.primary.HealNetwork())
}

// loseStandby cuts a standby off until the leader has removed it from the cohort.
func loseStandby(s *story) {
	s.do(s.standbys[0].DropTraffic(lab.Traffic{}))
	s.cohort(1, s.primary, s.standbys[1])
	s.do(s.standbys[0].HealNetwork())
}

// freezeSupervisorWithGuests freezes the supervisor, so that only the deadman can end PostgreSQL.
func freezeSupervisorWithGuests(s *story) {
	timeline := s.guestsOnPrimary()
	freezeSupervisorForLong(s)
	s.staleReads(timeline)
}

// powerCycle switches all hosts off at about the same time, and then on again.
func powerCycle(s *story) {
	for _, n := range s.Nodes {
		s.do(n.KillHost())
	}
	for _, n := range s.Nodes {
		s.do(n.StartHost())
	}
}
