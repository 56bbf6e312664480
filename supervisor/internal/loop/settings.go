// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// WriteSettings replaces the record of the settings for the whole cluster if it still has the given
// revision. If somebody else has changed the record, the error is a *core.Refusal.
func (l *Loop) WriteSettings(ctx context.Context, rev cluster.Revision, s cluster.ClusterSettings) error {
	return l.sendRequest(ctx, []cluster.Compare{{Key: cluster.KeySettings, Rev: rev}},
		[]cluster.Write{{Key: cluster.KeySettings, Record: s}}, "the settings for the whole cluster")
}

// Wake makes the loop run a tick, because what Config.Settings returns has changed.
func (l *Loop) Wake() { l.inbox.wakeLoop() }
