// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

const patroniLockHolder = dcs.PatroniLockHolder

// besidePatroni returns a node whose PostgreSQL is the primary of a paused Patroni. runs says
// whether this Patroni runs.
func besidePatroni(t *testing.T, dcs *dcstest.Register, runs *atomic.Bool) *node {
	t.Helper()
	runs.Store(true)
	dcs.PatroniSays("initialize", "7001", "leader", "Node1", "config", `{"ttl": 30, "pause": true}`,
		"members/Node1", `{"conn_url": "postgres://a:5432/postgres", "api_url": "http://a:8008/patroni"}`)
	n := newNode(t, "a", dcs)
	n.DCS.PatroniPrefix = dcstest.PatroniPrefix
	n.DCS.PatroniRuns = func(address string) bool { return address != "a:8008" || runs.Load() }
	n.pg.change(func(s *server) {
		s.pg = core.Postgres{
			Status: cluster.StatusRunning, Role: cluster.RolePrimary, SystemID: 7001, Timeline: 3, LSN: 100, PostmasterPID: 50,
		}
	})
	return n
}

// Ensure nothing is taken over while Patroni leads, and the takeover takes Patroni's leader key
// when the Patroni of this host has ended.
func TestPatroniEndsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs, runs := dcstest.New(), &atomic.Bool{}
		n := besidePatroni(t, dcs, runs)
		n.start()
		pass(10 * time.Second)
		if n.rule() != "T-030" || dcs.Value(cluster.KeyEpoch) != nil {
			t.Fatalf("%s, epoch %s", n.rule(), dcs.Value(cluster.KeyEpoch))
		}
		runs.Store(false)
		await(t, "takeover", time.Second, func() bool { return n.rule() == "P-100" })
		if holder := dcs.PatroniKey("leader"); holder != patroniLockHolder {
			t.Errorf("Patroni's leader is %q", holder)
		}
		if n.pg.killedIn > 0 {
			t.Error("PostgreSQL was killed")
		}
	})
}

// Ensure a supervisor does not take over on another host than that of Patroni's leader before the
// leader key has expired, and waits while Patroni elects a new leader.
func TestPatroniElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs, runs := dcstest.New(), &atomic.Bool{}
		n := besidePatroni(t, dcs, runs)
		runs.Store(false)
		dcs.PatroniSays("leader", "Node2", "config", "{}")
		n.start()
		pass(5 * time.Second)
		dcs.PatroniSays("leader", "")
		pass(5 * time.Second)
		if n.rule() != "T-030" || dcs.Value(cluster.KeyEpoch) != nil {
			t.Fatalf("%s, epoch %s", n.rule(), dcs.Value(cluster.KeyEpoch))
		}
		dcs.PatroniSays("members/Node1", "")
		await(t, "takeover", 5*time.Second, func() bool { return n.rule() == "P-100" })
	})
}

// Ensure PostgreSQL is left alone while Patroni runs on this host, although pgvigil holds the
// leader key.
func TestPatroniStillHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs, runs := dcstest.New(), &atomic.Bool{}
		n := besidePatroni(t, dcs, runs)
		dcs.PatroniSays("leader", patroniLockHolder)
		n.start()
		pass(10 * time.Second)
		if n.rule() != "T-030" || dcs.Value(cluster.KeyEpoch) != nil {
			t.Fatalf("%s, epoch %s", n.rule(), dcs.Value(cluster.KeyEpoch))
		}
		runs.Store(false)
		await(t, "takeover", time.Second, func() bool { return n.rule() == "P-100" })
	})
}

// Ensure a supervisor lets go of PostgreSQL after the cluster was given back to Patroni in a pause.
func TestGivenBackToPatroni(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs, runs := dcstest.New(), &atomic.Bool{}
		n := besidePatroni(t, dcs, runs)
		runs.Store(false)
		n.start()
		n.primary()
		dcs.Put(cluster.KeyConfig, cluster.Config{Paused: true})
		await(t, "pause", time.Second, func() bool { return dcstest.Record[cluster.Leader](dcs, cluster.KeyLeader).Paused })
		dcs.PatroniSays("leader", "Node1", "members/Node1", "")
		await(t, "given back", time.Second, func() bool { return n.rule() == "T-030" })
		n.Stop()
		if err := <-n.ended; err != nil {
			t.Error(err)
		}
		n.ended <- nil
		if pg, _ := n.pg.state(); pg.Status != cluster.StatusRunning || n.pg.armed != 0 {
			t.Errorf("PostgreSQL is %s, the deadman is armed until %d", pg.Status, n.pg.armed)
		}
	})
}
