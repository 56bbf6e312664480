// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

func TestHostAndNetworkFaults(t *testing.T) {
	everyVersion(t, func(t *testing.T, pgBin string) {
		c := start(t, lab.Options{PGBin: pgBin})
		for _, f := range part(t, pgBin, hostFaults()) {
			if !t.Run(f.name, func(t *testing.T) { live(t, c, f) }) {
				t.Fatal("the cluster is not fit for the next fault")
			}
		}
	})
}

func hostFaults() []fault {
	return []fault{
		{name: "standby cut off", play: cutStandby, stays: true, lossless: true},
		{name: "host killed", play: killHost},
		{
			name: "host cut off and healed",
			play: isolate(func(n *lab.Node) error { return n.DropTraffic(lab.Traffic{}) }),
		},
		{name: "host unplugged and healed", play: isolate((*lab.Node).UnplugNetwork)},
		{
			name: "host hears nothing",
			play: isolate(func(n *lab.Node) error { return n.DropTraffic(lab.Traffic{Direction: lab.Inbound}) }),
		},
		{name: "host cut off from the dcs only", play: isolate((*lab.Node).CutFromDCS)},
		{name: "primary cut off from one standby", play: cutOneStandby, stays: true, lossless: true},
		{name: "etcd leader killed", play: killEtcdLeader, stays: true, lossless: true},
		{name: "etcd quorum lost and back", play: loseEtcdQuorum},
		{name: "host frozen and thawed", play: freezeHost},
	}
}

func killHost(s *story) {
	s.do(s.primary.KillHost())
	s.moved()
	s.do(s.primary.StartHost())
}

// isolate returns a fault that cuts the primary off until another node leads, and then heals the
// network.
func isolate(cut func(*lab.Node) error) func(*story) {
	return func(s *story) {
		s.do(cut(s.primary))
		s.complete()
		s.moved()
		s.fenced(s.primary)
		s.moreAcks(50)
		s.do(s.primary.HealNetwork())
	}
}

func cutStandby(s *story) {
	s.do(s.standbys[0].DropTraffic(lab.Traffic{}))
	s.pass(ttl + 2*time.Second)
	s.do(s.standbys[0].HealNetwork())
}

// cutOneStandby cuts the connection between the primary and one standby. Both still reach the DCS
// and the third host, so the leader must not change.
func cutOneStandby(s *story) {
	s.do(s.primary.DropTraffic(lab.Traffic{Peers: s.standbys[:1], Ports: []int{5432, 8008}}))
	s.pass(ttl + 2*time.Second)
	s.do(s.primary.HealNetwork())
}

func killEtcdLeader(s *story) {
	var leader *lab.Node
	s.eventually("etcd has a leader", func() (ok bool) {
		found, err := s.EtcdLeader(s.Context())
		leader = found
		return err == nil
	})
	s.do(leader.KillEtcd())
	s.etcdElects()
	s.pass(ttl)
	s.do(leader.StartEtcd())
}

// etcdElects waits until etcd has a leader again. If several members become candidates at the same
// time, etcd needs several rounds. If this takes more than half a TTL, the cluster may rightly lose
// its leadership.
func (s *story) etcdElects() {
	began := boottime.Now()
	for s.Context().Err() == nil {
		if _, err := s.EtcdLeader(s.Context()); err == nil {
			break
		}
		s.pass(20 * time.Millisecond)
	}
	if took := boottime.Now().Sub(began); took > ttl/2 {
		s.late = fmt.Sprintf("etcd was without a leader for %s", took)
	}
}

// loseEtcdQuorum kills all etcd members but one. No node may be writable longer than one TTL after
// that. No acknowledged write may be lost.
func loseEtcdQuorum(s *story) {
	for _, n := range s.Nodes[:2] {
		s.do(n.KillEtcd())
	}
	s.complete()
	s.pass(ttl + 2*time.Second)
	for _, n := range s.Nodes {
		s.fenced(n)
	}
	for _, n := range s.Nodes[:2] {
		s.do(n.StartEtcd())
	}
}

// freezeHost stops every process on the primary's host for longer than the TTL. In the meantime the
// kernel's timer has killed the launcher. So PostgreSQL must end before it executes anything after
// the freeze.
func freezeHost(s *story) {
	s.primary.FreezeHost()
	s.moved()
	s.moreAcks(50)
	s.primary.ThawHost()
}
