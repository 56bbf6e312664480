// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// dcsHealth returns the state of the DCS in the snapshot. The DCS plugin itself reports no problem.
func (n *node) dcsHealth() status.Plugin { return n.pluginStates()[0] }

// Ensure the snapshot reports a DCS that accepts no writes although reads work. Ensure the log does
// not report this problem during a complete outage.
func TestDCSTakesNoWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.Plugins = func() []status.Plugin { return []status.Plugin{{Name: "etcd", Kind: status.KindDCS, Healthy: true}} }
		n.start()
		await(t, "a leader", time.Minute, func() bool { return n.Snapshot() != nil && n.Snapshot().Leads() })
		if p := n.dcsHealth(); !p.Healthy {
			t.Fatalf("before: %+v", p)
		}
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Full })
		await(t, "refused writes are named", 5*time.Second, func() bool {
			p := n.dcsHealth()
			return !p.Healthy && p.Message == "the DCS accepts no writes: no space"
		})
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works })
		await(t, "writes work again", 5*time.Second, func() bool { return n.dcsHealth().Healthy })
		if no, again := n.journal.count("dcs can be read, but accepts no writes"), n.journal.count("dcs accepts writes again"); no != 1 ||
			again != 1 {
			t.Errorf("logged %d and %d times", no, again)
		}
		for _, f := range []dcstest.Fault{dcstest.Hangs, dcstest.Down} {
			n.dcs.Set(func(r *dcstest.Register) { r.Fault = f })
			await(
				t,
				"outage is named",
				5*time.Second,
				func() bool { return strings.HasPrefix(n.dcsHealth().Message, "the DCS cannot be read: ") },
			)
			n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Works })
			await(t, "end of the outage", 5*time.Second, func() bool { return n.dcsHealth().Healthy })
		}
		pass(time.Duration(cluster.Second))
		if no := n.journal.count("dcs can be read, but accepts no writes"); no != 1 {
			t.Errorf("an outage was logged as refused writes: %d", no)
		}
	})
}
