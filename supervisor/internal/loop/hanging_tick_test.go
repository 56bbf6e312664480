// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// Ensure the heartbeats of a leader say that it cannot serve while a tick hangs, and no longer.
func TestTickHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.Policy.TTL = 30 * cluster.Second // the leadership outlasts the hang
		n.quorum()
		hang, works := make(chan struct{}), make(chan struct{})
		n.Ticked = func(*status.Snapshot) {
			select {
			case <-hang:
				<-works
			default:
			}
		}
		n.start()
		n.primary()
		says := func(want core.Heartbeat) func() bool {
			return func() bool {
				b := look(&n.peers.mu, &n.peers.beat)
				return b != nil && *b == want
			}
		}
		healthy := core.Heartbeat{Name: "a", Epoch: 1, Open: true}
		await(t, "heartbeat", 5*time.Second, says(healthy))
		close(hang)
		pass(tickPatience - 2*time.Second)
		if !says(healthy)() {
			t.Error("a short hang is reported")
		}
		stalled := healthy
		stalled.Stalled = true
		await(t, "heartbeat of a hanging leader", tickPatience, says(stalled))
		tells := look(&n.peers.mu, &n.peers.tells)
		await(t, "repeated heartbeat", 2*hangReportInterval, func() bool { return look(&n.peers.mu, &n.peers.tells) > tells })
		close(works)
		await(t, "heartbeat of a leader that works again", time.Second, says(healthy))
	})
}
