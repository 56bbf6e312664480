// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// pair returns a leader and a standby with supervisors of their own.
func pair(t *testing.T) (a, b *node) {
	t.Helper()
	a = newNode(t, "a", dcstest.New())
	a.start()
	a.primary()
	b = newNode(t, "b", a.dcs)
	b.pg.change(func(s *server) {
		s.pg = core.Postgres{
			Status: cluster.StatusStopped, Role: cluster.RoleStandby, Empty: true, SystemID: 7001, Timeline: 2, LSN: 100,
		}
	})
	b.start()
	await(t, "standby", 20*time.Second, func() bool {
		return dcstest.Record[cluster.Member](a.dcs, cluster.KeyMember("b")).Status == cluster.StatusRunning
	})
	pass(2 * time.Second) // b has seen that the leader renews its leadership
	return a, b
}

// result waits for the end of Run and returns its error.
func (n *node) result() error {
	err := <-n.ended
	n.ended <- err
	return err
}

// Ensure the standby leaves first, and the leader removes all records and keeps PostgreSQL running.
// The history has more records than the DCS accepts in one transaction, and answers are lost.
func TestDismantle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(t)
		for e := range cluster.Epoch(250) {
			a.dcs.Put(cluster.KeyOfHistory(1000+e), cluster.History{Epoch: 1000 + e})
		}
		if _, err := b.Submit(t.Context(), operation.Request{Kind: operation.Dismantle, DryRun: true}); err != nil {
			t.Fatal(err)
		}
		if dcstest.Record[cluster.Config](a.dcs, cluster.KeyConfig).Dismantling {
			t.Error("a dry run changed something")
		}
		submit(t, b, operation.Dismantle)
		submit(t, b, operation.Dismantle) // the second request changes nothing
		if err := b.result(); !errors.Is(err, ErrDeparts) {
			t.Fatalf("standby: %v", err)
		}
		if pg, _ := b.pg.state(); pg.Status != cluster.StatusStopped {
			t.Errorf("PostgreSQL of the standby is %s", pg.Status)
		}
		pass(10 * time.Second)
		if a.Snapshot().Hold.Epoch == 0 || len(a.ended) > 0 {
			t.Fatal("the leader has left before the standby")
		}
		a.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Loses })
		if err := b.Depart(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := a.result(); !errors.Is(err, ErrDeparts) {
			t.Fatalf("leader: %v", err)
		}
		if err := a.Depart(t.Context()); err != nil {
			t.Fatal(err)
		}
		a.dcs.Set(func(r *dcstest.Register) { // b has published its events at the last moment
			r.Apply(dcsdata.KeyValue{Key: prefix + cluster.KeyEvents + "b", Value: []byte("{}")})
		})
		if err := a.Depart(t.Context()); err != nil {
			t.Fatal(err)
		}
		if left := a.dcs.Picture(prefix).Keys; len(left) > 0 || !a.Snapshot().Dismantled || b.Snapshot().Dismantled {
			t.Errorf("%d records are left", len(left))
		}
		pass(time.Minute)
		if pg, _ := a.pg.state(); pg.Status != cluster.StatusRunning || pg.Role != cluster.RolePrimary || a.pg.armed != 0 {
			t.Errorf("PostgreSQL of the leader: %+v", pg)
		}
		a.beginAgain()
	})
}

// beginAgain takes the primary of a dismantled cluster over for a new cluster. PostgreSQL must keep
// running.
func (n *node) beginAgain() {
	n.t.Helper()
	before, _ := n.pg.state()
	_ = n.crash()
	if err := errors.Join(ForgetLeadership(n.run), os.RemoveAll(n.state), os.Mkdir(n.state, 0o700)); err != nil {
		n.t.Fatal(err)
	}
	n.renew()
	n.start()
	n.primary()
	pass(10 * time.Second)
	if pg, _ := n.pg.state(); pg.PostmasterPID != before.PostmasterPID || dcstest.Record[cluster.Leader](n.dcs, cluster.KeyLeader).Epoch != 1 {
		n.t.Errorf("the new cluster has %+v, rule %s", pg, n.rule())
	}
}

// Ensure the cluster goes on if an operator cancels the dismantling. A standby that was about to
// leave keeps its record.
func TestDismantlingCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(t)
		submit(t, a, operation.Dismantle)
		if err := b.result(); !errors.Is(err, ErrDeparts) {
			t.Fatalf("standby: %v", err)
		}
		submit(t, a, operation.Resume)
		if err := b.Depart(t.Context()); !errors.Is(err, dcs.ErrStays) {
			t.Errorf("the standby leaves: %v", err)
		}
		b.restart()
		pass(10 * time.Second)
		if a.rule() != "P-100" || dcstest.Record[cluster.Member](a.dcs, cluster.KeyMember("b")).Status != cluster.StatusRunning {
			t.Errorf("the leader follows %s, the standby %s", a.rule(), b.rule())
		}
	})
}

// Ensure a standby does not stay in the way if the DCS does not answer when it leaves.
func TestDepartWithoutDCS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(t)
		submit(t, a, operation.Dismantle)
		if err := b.result(); !errors.Is(err, ErrDeparts) {
			t.Fatalf("standby: %v", err)
		}
		a.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Down })
		if err := b.Depart(t.Context()); err == nil {
			t.Error("left without the DCS")
		}
		a.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works })
		if err := b.Depart(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
