// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// takenOver returns a member of a paused cluster that holds Patroni's leader key, and the compare
// on the pause. Its watches deliver nothing, so only reads change its view.
func takenOver(t *testing.T) (*node, []cluster.Compare) {
	t.Helper()
	n := besidePatroni(t, dcstest.New())
	n.dcs.PatroniSays("leader", PatroniLockHolder, "members/"+PatroniLockHolder, "{}", "members/Node2", "{}")
	rev := n.dcs.Put(cluster.KeyConfig, cluster.Config{Paused: true})
	n.dcs.Set(func(r *dcstest.Register) { r.Stalled = true })
	n.start()
	await(t, "a view", time.Second, func() bool { return n.view() != nil })
	return n, []cluster.Compare{{Key: cluster.KeyConfig, Rev: rev}}
}

// Ensure the leader key passes to Patroni and the view shows that at once, even if the DCS refuses
// the first attempts or its answer is lost.
func TestGiveBack(t *testing.T) {
	for name, fault := range map[string]dcstest.Fault{"works": dcstest.Works, "refused": dcstest.Full, "lost": dcstest.Loses} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, compares := takenOver(t)
				n.dcs.Set(func(r *dcstest.Register) { r.Fault = fault })
				defer time.AfterFunc(time.Second, func() {
					n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works })
				}).Stop()
				if err := n.GiveBack(t.Context(), "Node1", compares); err != nil {
					t.Fatal(err)
				}
				if got := n.view().Patroni; got.Leader != "Node1" {
					t.Errorf("the view shows %+v", got)
				}
				for key, want := range map[string]string{
					"leader": "Node1", "members/Node1": "", "members/" + PatroniLockHolder: "", "members/Node2": "{}",
				} {
					if got := n.dcs.PatroniKey(key); got != want {
						t.Errorf("%s is %q, want %q", key, got, want)
					}
				}
			})
		})
	}
}

// Ensure nothing is written unless pgvigil holds the leader key and the compares hold.
func TestGiveBackRefused(t *testing.T) {
	const changed = "somebody else changed the cluster or Patroni's leader key"
	for name, c := range map[string]struct {
		member string
		before func(*node)
		want   string
	}{
		"resumed": {"Node1", func(n *node) { n.dcs.Put(cluster.KeyConfig, cluster.Config{}) }, changed},
		"no key": {"Node1", func(n *node) { n.dcs.PatroniSays("leader", "") },
			"the DCS has no leader key of Patroni, /patroni/demo/leader"},
		"Patroni leads": {"Node1", func(n *node) { n.dcs.PatroniSays("leader", "Node2") },
			`/patroni/demo/leader names "Node2", so Patroni leads already`},
		"key taken after the read": {"Node1", func(n *node) {
			time.AfterFunc(dcstest.Latency*3/2, func() { n.dcs.PatroniSays("leader", "Node2") })
		}, changed},
		"no name":         {"", func(*node) {}, "no member of Patroni can have the name"},
		"name of pgvigil": {PatroniLockHolder, func(*node) {}, "no member of Patroni can have the name"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, compares := takenOver(t)
				c.before(n)
				var refusal *cluster.Refusal
				if err := n.GiveBack(t.Context(), c.member, compares); !errors.As(err, &refusal) || !strings.HasPrefix(refusal.Reason, c.want) {
					t.Errorf("%v, want %q", err, c.want)
				}
				if n.dcs.PatroniKey("leader") == "Node1" || n.dcs.PatroniKey("members/"+PatroniLockHolder) == "" {
					t.Error("Patroni's keys were written")
				}
			})
		})
	}
}

// Ensure a cluster that never belonged to Patroni does not look for Patroni's keys.
func TestGiveBackWithoutPatroni(t *testing.T) {
	n := newNode(t, "a", dcstest.New())
	var refusal *cluster.Refusal
	if err := n.GiveBack(t.Context(), "Node1", nil); !errors.As(err, &refusal) || n.reads() > 0 {
		t.Errorf("%v after %d reads", err, n.reads())
	}
}
