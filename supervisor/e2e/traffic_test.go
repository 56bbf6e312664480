// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// startTraffic starts a cluster on which every host also runs HAProxy, PgBouncer and Keepalived.
func startTraffic(t *testing.T) (*traffic, *lab.Cluster) {
	t.Helper()
	tr := &traffic{T: t}
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum"}, func(c *lab.Cluster) {
		d, err := deployment.DeployPgvigil(c)
		if err != nil {
			t.Fatal(err)
		}
		tr.Deployment = d
	})
	t.Cleanup(tr.Close)
	if err := tr.StartPrograms(); err != nil {
		t.Fatal(err)
	}
	return tr, c
}

// TestTraffic plays the usual faults on a complete deployment: every host runs etcd, PostgreSQL,
// HAProxy, PgBouncer, Keepalived and pgvigil. Clients know only one virtual address. Besides the
// writers of the story, which have timeouts, there are applications with default settings.
func TestTraffic(t *testing.T) {
	t.Parallel()
	tr, c := startTraffic(t)
	tr.well()
	tr.applications = startApplications(t, c, apps.Options{Clients: 3, Targets: []apps.Target{
		documentedTarget(t, c, "The virtual address", deployment.WriteTarget()),
		documentedTarget(t, c, "PgBouncer", deployment.PooledTarget()),
	}})
	for _, f := range []struct {
		name string
		play func(*traffic, *story)
		// within is the longest time that clients may have to wait.
		within  time.Duration
		promise promise
		// atAddress says that the primary must be on the host with the virtual address.
		atAddress bool
	}{
		{"switchover", (*traffic).switchover, 5 * time.Second, noErrorAtPooler, false},
		{"supervisor of the primary stopped", (*traffic).stopSupervisor, 5 * time.Second, noHang, false},
		{"postmaster killed", (*traffic).killPostmaster, 5 * time.Second, noHang, false},
		{"host with the address, the primary and etcd's leader lost", (*traffic).loseHost, 10 * time.Second, noHang, true},
		{"primary cut off, healed", (*traffic).cutOff, 10 * time.Second, noHang, true},
		{"etcd frozen for longer than its leader record counts", (*traffic).freezeEtcd, 5 * time.Second, noError, false},
		{"haproxy killed on the host with the address", (*traffic).killHAProxy, 5 * time.Second, noHang, false},
		{"standby behind the limit of the port for reads", (*traffic).fallBehind, 5 * time.Second, noError, false},
		{"web console", (*traffic).lookAtConsole, 10 * time.Second, noHang, false},
	} {
		ok := t.Run(f.name, func(t *testing.T) {
			tr.T, tr.promise = t, f.promise
			if f.atAddress {
				tr.movePrimaryToAddress()
			}
			tr.well()
			speed := usual
			speed.through = deployment.VIP
			s := beginAt(t, c, speed)
			tr.resetApplications()
			watch := tr.watchHolders()
			f.play(tr, s)
			tr.well()
			tr.checkApplications()
			s.end()
			if both := watch.stop(); both > machine.StretchLimit(time.Second, s.mark) {
				t.Errorf("two hosts that reach each other held the address for %s", both)
			}
			s.waited(f.within, s.mark)
		})
		if !ok {
			t.Fatal("the deployment is not fit for the next fault")
		}
	}
	tr.applications.verify(t)
}

// promise says what applications with default settings can rely on during a fault.
type promise int

const (
	// noHang means that no client hangs, and that no session is orphaned.
	noHang promise = iota
	// noErrorAtPooler and noError include noHang.
	noErrorAtPooler
	noError
)

func (tr *traffic) resetApplications() {
	tr.Helper()
	ctx, cancel := context.WithTimeout(tr.Context(), patience)
	defer cancel()
	if err := tr.applications.Reset(ctx); err != nil {
		tr.Fatal(err)
	}
}

// checkApplications fails the test if the promise is broken. A fault calls it before a lost host
// returns, because this host would end the connections that hang.
func (tr *traffic) checkApplications() {
	tr.Helper()
	for i, r := range tr.applications.resume(tr.T, tr.LostHosts()...) {
		spared := tr.promise == noError || tr.promise == noErrorAtPooler && tr.applications.Targets[i].Pooled
		if spared && r.FailedStatements+r.FailedConnects > 0 {
			tr.Errorf("applications got errors: %s", r)
		}
	}
}

// traffic is a deployment with its clients.
type traffic struct {
	*testing.T
	*deployment.Deployment
	// away is the host that is cut off from all others.
	away atomic.Pointer[lab.Node]
	// applications run only in TestTraffic. promise is that of the present fault.
	applications applications
	promise      promise
}

func (tr *traffic) well() {
	tr.Helper()
	ctx, cancel := context.WithTimeout(tr.Context(), patience)
	defer cancel()
	if err := tr.WaitReady(ctx); err != nil {
		tr.Fatal(err)
	}
}

// movePrimaryToAddress makes the host with the virtual address the primary.
func (tr *traffic) movePrimaryToAddress() {
	tr.Helper()
	ctx, cancel := context.WithTimeout(tr.Context(), 2*patience)
	defer cancel()
	if _, _, err := tr.PlacePrimary(ctx, deployment.WithAddress); err != nil {
		tr.Fatal(err)
	}
}

func (tr *traffic) switchover(s *story) {
	s.do(s.primary.RequestSwitchover(s.Context(), nil))
	s.moved()
	s.moreAcks(50)
}

func (tr *traffic) stopSupervisor(s *story) {
	s.do(s.primary.TerminateSupervisor(patience))
	s.moreAcks(50)
	s.do(s.primary.StartSupervisor())
}

func (tr *traffic) killPostmaster(s *story) {
	s.do(s.primary.KillPostmaster())
	s.moved()
	s.moreAcks(50)
}

func (tr *traffic) loseHost(s *story) {
	s.do(s.MoveEtcdLeader(s.Context(), s.primary))
	tr.away.Store(s.primary)
	s.do(tr.KillHost(s.primary))
	s.moved()
	s.moreAcks(50)
	tr.checkApplications()
	s.do(tr.StartHost(s.primary))
	tr.away.Store(nil)
}

// cutOff cuts the primary off and then heals the network. Healing must not cause a second
// interruption.
func (tr *traffic) cutOff(s *story) {
	tr.away.Store(s.primary)
	s.do(tr.CutOff(s.primary))
	s.moved()
	s.moreAcks(50)
	tr.checkApplications()
	s.passed(2 * ttl)
	healed := boottime.Now()
	s.do(tr.Reconnect(s.primary))
	tr.away.Store(nil)
	tr.well()
	s.moreAcks(50)
	s.waited(2*time.Second, healed)
}

// freezeEtcd makes the DCS unavailable while PostgreSQL runs. No open connection may be closed,
// neither then nor when the DCS is back.
func (tr *traffic) freezeEtcd(s *story) {
	config, err := s.ClientConfigTo(deployment.VIP, 5000, patience)
	s.do(err)
	session, err := pgx.ConnectConfig(s.Context(), config)
	s.do(err)
	defer session.Close(s.Context())
	for _, n := range s.Nodes {
		s.do(n.FreezeEtcd())
	}
	s.served(session, 3*ttl)
	for _, n := range s.Nodes {
		s.do(n.ThawEtcd())
	}
	s.served(session, ttl)
}

// served writes in one session for a while. During this time it also checks that every supervisor
// names the right leader.
func (s *story) served(session *pgx.Conn, during time.Duration) {
	s.Helper()
	s.always("the session goes on, and every supervisor says who leads", during, func() bool {
		ctx, cancel := context.WithTimeout(s.Context(), patience)
		defer cancel()
		if _, err := session.Exec(ctx, "create temp table if not exists still (here int)"); err != nil {
			s.Errorf("the session was cut: %v", err)
			return false
		}
		for _, n := range s.Nodes {
			members, err := n.Members(ctx)
			leads := slices.ContainsFunc(
				members,
				func(m lab.Member) bool { return m.Role == "leader" && m.Name == s.primary.Name },
			)
			if err != nil || !leads {
				s.Errorf("%s does not say that %s leads: %v (%v)", n.Name, s.primary.Name, members, err)
				return false
			}
		}
		return true
	})
}

func (tr *traffic) killHAProxy(s *story) {
	holder, err := tr.Holder()
	s.do(err)
	s.do(tr.KillProgram(holder, "haproxy"))
	s.moreAcks(50)
	tr.checkApplications()
	s.do(tr.RestartProgram(holder, "haproxy"))
}

// holders watches which hosts have the virtual address.
type holders struct {
	cancel  context.CancelFunc
	group   sync.WaitGroup
	longest time.Duration
}

func (tr *traffic) watchHolders() *holders {
	ctx, cancel := context.WithCancel(tr.Context())
	h := &holders{cancel: cancel}
	h.group.Go(func() {
		var since boottime.Instant
		for pause(ctx, 20*time.Millisecond) {
			n := 0
			for _, node := range tr.Nodes {
				if held, err := node.HasAddress(deployment.VIP); err == nil && held && node != tr.away.Load() {
					n++
				}
			}
			switch now := boottime.Now(); {
			case n < 2:
				since = 0
			case since == 0:
				since = now
			default:
				h.longest = max(h.longest, now.Sub(since))
			}
		}
	})
	return h
}

// stop returns the longest time for which two hosts had the virtual address.
func (h *holders) stop() time.Duration {
	h.cancel()
	h.group.Wait()
	return h.longest
}
