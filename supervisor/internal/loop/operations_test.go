// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// led returns a primary with a standby b that keeps writing its record.
func led(t *testing.T) *node {
	t.Helper()
	n := newNode(t, "a", dcstest.New())
	n.start()
	n.primary()
	b := cluster.Member{Instance: "b", Token: "b", Status: cluster.StatusRunning, Role: cluster.RoleStandby, SystemID: 7001}
	n.dcs.Put(cluster.KeyMember("b"), b)
	await(t, "b", time.Second, func() bool { return n.Snapshot().View.Member("b").Exists() })
	return n
}

// Ensure an operation is written to the DCS as the operator requested it.
func TestSubmitOperation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := led(t)
		op, err := n.Submit(t.Context(), operation.Request{Kind: "reinit", To: "b", By: "somebody"})
		if err != nil {
			t.Fatal(err)
		}
		got := dcstest.Record[cluster.Reinits](n.dcs, cluster.KeyReinits).Of("b")
		if got != op || got.ID == "" || got.Kind != cluster.Reinit || got.To != "b" || got.By != "somebody" ||
			got.State != cluster.Pending ||
			got.At != time.Now().Add(-latency).UnixNano() {
			t.Errorf("operation %+v, answered %+v", got, op)
		}
		_, err = n.Submit(t.Context(), operation.Request{Kind: "reinit", To: "b"})
		refused(t, err)
	})
}

// refused checks that an error is a refusal by the core and not a failure.
func refused(t *testing.T, err error) {
	t.Helper()
	if r := (*cluster.Refusal)(nil); !errors.As(err, &r) {
		t.Errorf("error %v, want a refusal", err)
	}
}

// Ensure a request that cannot succeed changes nothing.
func TestSubmitRefused(t *testing.T) {
	for name, r := range map[string]operation.Request{
		"no such member":  {Kind: "switchover", To: "z"},
		"leads already":   {Kind: "switchover", To: "a"},
		"no candidate":    {Kind: "failover"},
		"unknown kind":    {Kind: "upgrade", To: "b"},
		"wrong leader":    {Kind: "switchover", From: "b"},
		"copy the leader": {Kind: "reinit", To: "a"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := led(t)
				_, err := n.Submit(t.Context(), r)
				refused(t, err)
				if len(n.dcs.SentTo(cluster.KeyOperation))+len(n.dcs.SentTo(cluster.KeyReinits)) != 0 {
					t.Error("it was sent all the same")
				}
			})
		})
	}
}

// Ensure the error of a request distinguishes three cases: another client was faster, the DCS
// refused the request, and the result is not known.
func TestSubmitFails(t *testing.T) {
	for name, c := range map[string]struct {
		spoil   func(*node)
		refusal bool
		want    string
	}{
		"conflict": {func(n *node) {
			n.dcs.Set(func(r *dcstest.Register) { r.Stalled = true })
			n.dcs.Put(cluster.KeyConfig, cluster.Config{})
		}, true, "somebody else changed config at the same time; check the cluster and try again"},
		"not sent": {func(n *node) { n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Down }) }, false,
			"the DCS refused the request: plugin is down"},
		"no answer": {func(n *node) { n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Hangs }) }, false,
			"the DCS did not confirm the request, which may still take effect: context deadline exceeded"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := led(t)
				c.spoil(n)
				_, err := n.Submit(t.Context(), operation.Request{Kind: operation.Pause})
				if err == nil || err.Error() != c.want {
					t.Errorf("error %v, want %q", err, c.want)
				}
				if r := (*cluster.Refusal)(nil); errors.As(err, &r) != c.refusal {
					t.Errorf("error %T", err)
				}
			})
		})
	}
}

// Ensure requests succeed while the DCS elects a leader, whether or not the first attempt took
// effect.
func TestSubmitDuringElection(t *testing.T) {
	for name, election := range map[string]dcstest.Fault{"refused": dcstest.Down, "not applied": dcstest.Hangs, "applied": dcstest.Loses} {
		for _, r := range []operation.Request{{Kind: operation.Pause}, {Kind: "reinit", To: "b"}, {Kind: "switchover", To: "b"}} {
			t.Run(string(r.Kind)+" "+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := led(t)
					n.dcs.Set(func(r *dcstest.Register) { r.Fault = election })
					time.AfterFunc(3*time.Second, func() { n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works }) })
					if _, err := n.Submit(t.Context(), r); err != nil {
						t.Error(err)
					}
				})
			})
		}
	}
}

// Ensure no request is accepted before the first read of the DCS.
func TestSubmitTooEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Hangs })
		n.start()
		await(t, "first tick", time.Second, func() bool { return n.Snapshot() != nil })
		if _, err := n.Submit(t.Context(), operation.Request{Kind: operation.Pause}); err == nil {
			t.Error("taken")
		}
	})
}

// Ensure a paused primary survives an outage of the DCS without deadman and watchdog. Ensure the
// deadman and the watchdog are armed again after the pause.
func TestPausedPrimaryWithoutDCS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := led(t)
		submit(t, n, operation.Pause)
		await(
			t,
			"pause",
			2*time.Second,
			func() bool { s := n.Snapshot(); return s.Hold.Indefinite && s.Deadman.ArmedUntil == 0 },
		)
		submit(t, n, operation.Pause) // a second pause changes nothing
		if got := len(n.dcs.SentTo(cluster.KeyConfig)); got != 1 {
			t.Errorf("%d writes of the configuration", got)
		}
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Hangs })
		pass(20 * time.Second)
		if look(&n.pg.mu, &n.pg.killedIn) != 0 || n.dog.held() != 0 {
			t.Errorf("killed %d times, watchdog held until %d", n.pg.killedIn, n.dog.held())
		}
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works })
		await(t, "DCS", 5*time.Second, func() bool { return n.clock().Sub(n.Snapshot().DCSSeen) < cluster.Second })
		submit(t, n, operation.Resume)
		await(t, "end of the pause", 5*time.Second, func() bool {
			s := n.Snapshot()
			return !s.Hold.Record.Paused && s.Deadman.ArmedUntil > s.At && n.dog.held() > s.At
		})
		if look(&n.pg.mu, &n.pg.killedIn) != 0 {
			t.Error("killed on the way")
		}
	})
}

func submit(t *testing.T, n *node, kind cluster.OperationKind) {
	t.Helper()
	if _, err := n.Submit(t.Context(), operation.Request{Kind: kind}); err != nil {
		t.Fatal(err)
	}
	pass(10 * time.Millisecond)
}

// Ensure a stronger operation replaces a pending one, and a weaker one has to wait. Ensure an
// operation that has not begun can be cancelled.
func TestReplaceAndCancel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := led(t)
		put := func(id string) {
			op := cluster.Operation{ID: id, Kind: cluster.Switchover, To: "b", State: cluster.Pending}
			n.dcs.Put(cluster.KeyOperation, op)
			await(t, "operation", time.Second, func() bool { return n.Snapshot().View.Operation.Value == op })
		}
		put("x")
		_, err := n.Submit(t.Context(), operation.Request{Kind: "reinit", To: "b"})
		refused(t, err)
		if _, err := n.Submit(t.Context(), operation.Request{Kind: "failover", To: "b"}); err != nil {
			t.Errorf("a failover waits for a switchover: %v", err)
		}
		put("y")
		op, err := n.Submit(t.Context(), operation.Request{Kind: operation.Cancel, By: "somebody"})
		if got := dcstest.Record[cluster.Operation](n.dcs, cluster.KeyOperation); err != nil || got != op || op.ID != "y" ||
			op.State != cluster.Failed ||
			op.Result != "cancelled by somebody" {
			t.Errorf("%v: %+v in the DCS, %+v answered", err, got, op)
		}
		pass(100 * time.Millisecond)
		_, err = n.Submit(t.Context(), operation.Request{Kind: operation.Cancel})
		refused(t, err)
	})
}
