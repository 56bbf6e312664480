// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// quorum gives the cluster of a node quorum durability.
func (n *node) quorum() {
	n.Policy.Quorum, n.Policy.SyncStandbys, n.Policy.SuspectAfter = true, 1, 800*cluster.Millisecond
	n.policy = n.Policy
}

// Ensure a received message wakes the loop and reaches the core. Ensure a leader updates its
// heartbeat at every tick.
func TestHeardAndTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.quorum()
		n.start()
		n.primary()
		await(t, "heartbeat", 5*time.Second, func() bool {
			b := look(&n.peers.mu, &n.peers.beat)
			return b != nil && *b == core.Heartbeat{Name: "a", Epoch: 1, Open: true}
		})
		if met := look(&n.peers.mu, &n.peers.met); !slices.Contains(met, "a:8008") {
			t.Errorf("met %v", met)
		}
		heard := []core.Heard{{Name: "b", At: n.clock(), Heartbeat: core.Heartbeat{Name: "b", Epoch: 7}}}
		probe := core.Probe{Name: "b", Since: 5}
		tick, tells := n.Snapshot().Tick, look(&n.peers.mu, &n.peers.tells)
		n.peers.change(func(p *peers) { p.heard, p.probe = heard, probe })
		synctest.Wait()
		if n.Snapshot().Tick != tick+1 || look(&n.peers.mu, &n.peers.tells) != tells+1 {
			t.Errorf(
				"tick %d was %d, told %d times was %d",
				n.Snapshot().Tick,
				tick,
				look(&n.peers.mu, &n.peers.tells),
				tells,
			)
		}
		if o := look(&n.lastInput.Mutex, &n.lastInput.o); cmp.Diff(heard, o.Heard) != "" || o.Probe != probe {
			t.Errorf("heard %+v, probed %+v", o.Heard, o.Probe)
		}
	})
}

// Ensure a new policy takes effect while the loop runs, except for the identity of the member.
// Ensure the leader record contains the new TTL.
func TestSetPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.start()
		n.primary()
		if c := dcstest.Record[cluster.Cohort](n.dcs, cluster.KeyCohort); len(c.Members) != 0 {
			t.Fatalf("cohort %+v", c)
		}
		p := n.Policy
		p.Self, p.TTL, p.Quorum, p.SyncStandbys, p.MinSync = core.Self{}, 2*n.Policy.TTL, true, 1, 0
		n.SetPolicy(p)
		await(
			t,
			"cohort",
			5*time.Second,
			func() bool { return len(dcstest.Record[cluster.Cohort](n.dcs, cluster.KeyCohort).Members) == 1 },
		)
		await(t, "ttl", 5*time.Second, func() bool { return dcstest.Record[cluster.Leader](n.dcs, cluster.KeyLeader).TTL == p.TTL })
		if p := look(&n.lastInput.Mutex, &n.lastInput.p); p.Self.Name != "a" || n.Snapshot().TTL != p.TTL {
			t.Errorf("policy %+v, shown a TTL of %s", p, n.Snapshot().TTL)
		}
	})
}

// reports returns the number of reports about PostgreSQL within two seconds.
func (n *node) reports() int {
	at := map[cluster.Instant]bool{}
	for end := time.Now().Add(2 * time.Second); time.Now().Before(end); pass(10 * time.Millisecond) {
		at[n.observation().Postgres.At] = true
	}
	return len(at)
}

// Ensure a standby that suspects its leader probes the leader's PostgreSQL. Ensure the standby asks
// for frequent reports about its own PostgreSQL only while it probes.
func TestFreshReportsWhileProbing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		n := newNode(t, "a", dcs)
		n.quorum()
		n.pg.pg = core.Postgres{
			Status: cluster.StatusRunning, Role: cluster.RoleStandby, SystemID: 7001, Timeline: 2,
			LSN: 100, Launched: true, PostmasterPID: 100,
			Upstream: "b", Receiver: &core.Receiver{Status: "streaming"},
		}
		dcs.Put(cluster.KeyIdentity, cluster.Identity{SystemID: 7001})
		dcs.Put(cluster.KeyEpoch, cluster.EpochRecord{Epoch: 1, Timeline: 2})
		dcs.Put(cluster.KeyCohort, cluster.Cohort{Epoch: 1, Members: []string{"a", "b"}, K: 1})
		dcs.Put(
			cluster.KeyMember("b"),
			cluster.Member{
				Name:   "b",
				API:    "b:8008",
				Host:   "b",
				Port:   5432,
				Status: cluster.StatusRunning,
				Role:   cluster.RolePrimary,
			},
		)
		leads := func() {
			dcs.Put(
				cluster.KeyLeader,
				cluster.Leader{Holder: "b", Token: "x", Epoch: 1, TTL: 3 * cluster.Second, Timeline: 2, LSN: 100},
			)
			n.peers.change(func(p *peers) {
				p.heard = []core.Heard{
					{Name: "b", At: n.clock(), Heartbeat: core.Heartbeat{Name: "b", Epoch: 1, Open: true}},
				}
			})
		}
		leads()
		n.start()
		await(t, "leader watched", 5*time.Second, func() bool { return look(&n.peers.mu, &n.peers.watched) == "b" })
		if after := look(&n.peers.mu, &n.peers.after); after != n.Policy.ProbeAfter() {
			t.Errorf("watched for a silence of %s", after)
		}
		await(t, "probe", 5*time.Second, func() bool { return look(&n.peers.mu, &n.peers.probed) != nil })
		if p := look(&n.peers.mu, &n.peers.probed); *p != (core.Peer{Name: "b", Host: "b", Port: 5432, StreamOnly: true}) {
			t.Errorf("probed %+v", p)
		}
		if got := n.reports(); got < 9 || got > 13 {
			t.Errorf("%d reports in 2s", got)
		}
		stop := make(chan struct{})
		defer close(stop)
		go func() {
			for {
				select {
				case <-stop:
					return
				case <-time.After(200 * time.Millisecond):
					leads()
				}
			}
		}()
		await(t, "end of the probe", 5*time.Second, func() bool { return look(&n.peers.mu, &n.peers.probed) == nil })
		if got := n.reports(); got > 4 {
			t.Errorf("%d reports in 2s without a probe", got)
		}
	})
}

// Ensure a standby watches the leader of its cohort, and a member without such a leader watches
// nobody.
func TestWatchedLeader(t *testing.T) {
	for _, c := range []struct {
		leader cluster.Leader
		cohort []string
		want   string
	}{
		{cluster.Leader{Holder: "b"}, []string{"a", "b"}, "b"},
		{cluster.Leader{Holder: "b"}, nil, ""},
		{cluster.Leader{Holder: "a"}, []string{"a", "b"}, "a"},
		{cluster.Leader{Holder: "b", Released: true}, []string{"a", "b"}, ""},
		{cluster.Leader{}, []string{"a", "b"}, ""},
	} {
		v := &cluster.View{
			Leader: cluster.Versioned[cluster.Leader]{Value: c.leader},
			Cohort: cluster.Versioned[cluster.Cohort]{Value: cluster.Cohort{Members: c.cohort}},
		}
		if got, _ := leaderToWatch(v, core.Policy{Self: core.Self{Name: "a"}}); got != c.want {
			t.Errorf("%+v: watched %q", c, got)
		}
	}
}

// Ensure a promise is sent once for each decision.
func TestPromiseExecuted(t *testing.T) {
	n := newNode(t, "a", dcstest.New())
	promise := core.Promise{From: "a", To: "b", Epoch: 3, SentAt: 4, For: cluster.Second}
	n.startAction(t.Context(), core.Action{Kind: core.ActPromise, Epoch: 3, Promise: &promise})
	if got := look(&n.peers.mu, &n.peers.promises); cmp.Diff([]core.Promise{promise}, got) != "" {
		t.Errorf("sent %+v", got)
	}
}

// Ensure the view contains the ballots and follows their changes.
func TestBallotsInView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		dcs.Put(cluster.KeyBallot("b"), cluster.Ballot{Name: "other", Epoch: 3, LSN: 10})
		n := newNode(t, "a", dcs)
		n.start()
		ballots := func() []cluster.Versioned[cluster.Ballot] { return n.Snapshot().View.Ballots }
		await(t, "ballot read", 5*time.Second, func() bool {
			s := n.Snapshot()
			return s != nil && s.View != nil && s.View.Ballot("b").Value.LSN == 10
		})
		dcs.Put(cluster.KeyBallot("a"), cluster.Ballot{Epoch: 3, LSN: 11})
		await(t, "ballot heard of", time.Second, func() bool { return len(ballots()) == 2 })
		if b := ballots(); b[0].Value.Name != "a" || b[1].Value.Name != "b" {
			t.Errorf("ballots %+v", b)
		}
		dcs.Put(cluster.KeyBallot("a"), nil)
		await(t, "ballot gone", time.Second, func() bool { return len(ballots()) == 1 })
	})
}

// Ensure the core learns which cohort record a commit wrote.
func TestCohortComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		cohort := cluster.Cohort{Epoch: 2, Members: []string{"a", "b"}, K: 1}
		n.startCommit(
			t.Context(),
			&core.Commit{Purpose: core.CommitCohort, Writes: []cluster.Write{{Key: cluster.KeyCohort, Record: cohort}}},
		)
		n.lanes.wait()
		o := n.inbox.takeObservation(n.clock(), n.dog, n.peers)
		if len(o.Committed) != 1 || cmp.Diff(&cohort, o.Committed[0].Cohort) != "" {
			t.Errorf("committed %+v", o.Committed)
		}
	})
}

// Ensure the state that a vote relies on survives a reboot, and a file that cannot be written
// causes an error.
func TestVoteSurvivesReboot(t *testing.T) {
	d := newDirs(t)
	s := d.open(t, "boot-1")
	unblock := blockFile(t, filepath.Join(d.state, "member.json"))
	if err := s.Save(core.Durable{OfDisk: core.OfDisk{Voted: 5}}); err == nil {
		t.Error("a vote that was not stored counts as stored")
	}
	unblock()
	if err := s.Save(core.Durable{OfDisk: core.OfDisk{Voted: 5}}); err != nil {
		t.Fatal(err)
	}
	s.Close()
	if got := d.open(t, "boot-2").Durable.Voted; got != 5 {
		t.Errorf("voted in %d", got)
	}
}
