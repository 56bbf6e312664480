// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

const patroniTestPrefix = "/patroni/demo/"

// patroniSays writes keys of Patroni. An empty value removes the key.
func (r *register) patroniSays(namesAndValues ...string) {
	r.set(func(r *register) {
		for i := 0; i < len(namesAndValues); i += 2 {
			kv := dcsdata.KeyValue{Key: patroniTestPrefix + namesAndValues[i]}
			if value := namesAndValues[i+1]; value != "" {
				kv.Value = []byte(value)
			}
			r.apply(kv)
		}
	})
}

func (r *register) patroniKey(name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return string(r.keys[patroniTestPrefix+name].Value)
}

// besidePatroni returns a node whose PostgreSQL is the primary of a paused Patroni. runs says
// whether this Patroni runs.
func besidePatroni(t *testing.T, dcs *register, runs *atomic.Bool) *node {
	t.Helper()
	runs.Store(true)
	dcs.patroniSays("initialize", "7001", "leader", "Node1", "config", `{"ttl": 30, "pause": true}`,
		"members/Node1", `{"conn_url": "postgres://a:5432/postgres", "api_url": "http://a:8008/patroni"}`)
	n := newNode(t, "a", dcs)
	n.reader.patroni.prefix = patroniTestPrefix
	n.PatroniRuns = func(address string) bool { return address != "a:8008" || runs.Load() }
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
		dcs, runs := newRegister(), &atomic.Bool{}
		n := besidePatroni(t, dcs, runs)
		n.start()
		pass(10 * time.Second)
		if n.rule() != "T-030" || dcs.value(cluster.KeyEpoch) != nil {
			t.Fatalf("%s, epoch %s", n.rule(), dcs.value(cluster.KeyEpoch))
		}
		runs.Store(false)
		await(t, "takeover", time.Second, func() bool { return n.rule() == "P-100" })
		if holder := dcs.patroniKey("leader"); holder != PatroniLockHolder {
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
		dcs, runs := newRegister(), &atomic.Bool{}
		n := besidePatroni(t, dcs, runs)
		runs.Store(false)
		dcs.patroniSays("leader", "Node2", "config", "{}")
		n.start()
		pass(5 * time.Second)
		dcs.patroniSays("leader", "")
		pass(5 * time.Second)
		if n.rule() != "T-030" || dcs.value(cluster.KeyEpoch) != nil {
			t.Fatalf("%s, epoch %s", n.rule(), dcs.value(cluster.KeyEpoch))
		}
		dcs.patroniSays("members/Node1", "")
		await(t, "takeover", 5*time.Second, func() bool { return n.rule() == "P-100" })
	})
}

// Ensure PostgreSQL is left alone while Patroni runs on this host, although pgvigil holds the
// leader key.
func TestPatroniStillHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs, runs := newRegister(), &atomic.Bool{}
		n := besidePatroni(t, dcs, runs)
		dcs.patroniSays("leader", PatroniLockHolder)
		n.start()
		pass(10 * time.Second)
		if n.rule() != "T-030" || dcs.value(cluster.KeyEpoch) != nil {
			t.Fatalf("%s, epoch %s", n.rule(), dcs.value(cluster.KeyEpoch))
		}
		runs.Store(false)
		await(t, "takeover", time.Second, func() bool { return n.rule() == "P-100" })
	})
}

// Ensure a takeover fails if Patroni has elected a leader since the supervisor read Patroni's keys.
func TestPatroniWinsTheRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := newRegister()
		n := besidePatroni(t, dcs, &atomic.Bool{})
		dcs.patroniSays("leader", "")
		if _, err := n.reader.patroni.read(t.Context()); err != nil {
			t.Fatal(err)
		}
		dcs.patroniSays("leader", "Node2")
		a := n.sendTransaction(t.Context(), nil, []cluster.Write{{Key: cluster.KeyEpoch, Record: cluster.EpochRecord{Epoch: 1}}})
		if !a.Conflict || dcs.value(cluster.KeyEpoch) != nil || dcs.patroniKey("leader") != "Node2" {
			t.Errorf("%+v, Patroni's leader is %q", a, dcs.patroniKey("leader"))
		}
	})
}

// Ensure a supervisor lets go of PostgreSQL after the cluster was given back to Patroni in a pause.
func TestGivenBackToPatroni(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs, runs := newRegister(), &atomic.Bool{}
		n := besidePatroni(t, dcs, runs)
		runs.Store(false)
		n.start()
		n.primary()
		dcs.put(cluster.KeyConfig, cluster.Config{Paused: true})
		await(t, "pause", time.Second, func() bool { return record[cluster.Leader](dcs, cluster.KeyLeader).Paused })
		dcs.patroniSays("leader", "Node1", "members/Node1", "")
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

// Ensure a member of Patroni that still runs finds the primary after each takeover by pgvigil, and
// pgvigil alone does not look like a cluster of Patroni that elects a leader.
func TestPatroniFindsThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := newRegister()
		n := besidePatroni(t, dcs, &atomic.Bool{})
		dcs.patroniSays("leader", PatroniLockHolder, "members/"+PatroniLockHolder, `{"conn_url": "postgres://b:5432/postgres"}`)
		if _, err := n.reader.patroni.read(t.Context()); err != nil {
			t.Fatal(err)
		}
		a := n.sendTransaction(t.Context(), nil, []cluster.Write{{Key: cluster.KeyEpoch, Record: cluster.EpochRecord{Epoch: 2}}})
		if member := dcs.patroniKey("members/" + PatroniLockHolder); a.Outcome != core.OutcomeDone || !strings.Contains(member, "//a:5432/") {
			t.Errorf("%+v, Patroni finds %s", a, member)
		}
		dcs.patroniSays("leader", "", "members/Node1", "", "config", "{}")
		if _, err := n.reader.patroni.read(t.Context()); err != nil || n.reader.patroni.state().Leader != "" {
			t.Errorf("Patroni's leader is %q, %v", n.reader.patroni.state().Leader, err)
		}
	})
}
