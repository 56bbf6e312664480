// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// outageLength is how long a client must be without a commit until the monitoring has to know.
const outageLength = 3 * time.Second

// watchMonitoring asks the monitoring while clients cannot commit. It does not ask earlier, because
// that would slow down a failover.
func (w *Workload) watchMonitoring(ctx context.Context) {
	for sleep.WithContext(ctx, time.Second) {
		stalled := map[*client]boottime.Instant{}
		for _, c := range w.clients {
			c.mu.Lock()
			if c.habit != idle && !c.seen.falseGreen && boottime.Now().Sub(c.lastCommit) > outageLength {
				stalled[c] = c.lastCommit
			}
			c.mu.Unlock()
		}
		if len(stalled) == 0 || !w.IsGreen(ctx) {
			continue
		}
		// A client that is just connecting to the new primary has no reason to complain.
		sleep.WithContext(ctx, time.Second)
		for c, lastCommit := range stalled {
			c.mu.Lock()
			c.seen.falseGreen = c.seen.falseGreen || c.lastCommit == lastCommit
			c.mu.Unlock()
		}
	}
}
