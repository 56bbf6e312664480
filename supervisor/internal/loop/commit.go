// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// retryPause is the pause after a failure, so that an action which fails immediately is not
// repeated immediately.
const retryPause = 100 * time.Millisecond

// startCommit starts to send one transaction. It does nothing if a transaction of the same purpose
// is running, or has ended and the core does not know its result yet. A transaction that was
// decided without that result would fail at its compares and look like a write by another member.
func (l *Loop) startCommit(ctx context.Context, c *core.Commit) {
	done := core.Committed{Purpose: c.Purpose, Leader: c.Leader(), Cohort: c.Cohort()}
	if !l.inbox.reserveCommit(c.Purpose) {
		return
	}
	era := l.inbox.viewEra()
	l.lanes.start(func() {
		a := l.DCS.Send(ctx, c.Compares, c.Writes)
		done.Outcome, done.Conflict, done.Revision, done.Message = a.Outcome, a.Conflict, a.Revision, a.Message
		if done.Outcome == core.OutcomeDone {
			l.inbox.changeAndWake(func(in *inbox) { in.addCommitted(era, done); in.releaseCommit(c.Purpose) })
			return
		}
		l.Log.Debug("commit not applied", "purpose", c.Purpose, "outcome", done.Outcome,
			"conflict", done.Conflict, "message", done.Message)
		l.inbox.changeAndWake(func(in *inbox) { in.addCommitted(era, done) })
		l.DCS.RequestRead()
		sleep.WithContext(ctx, retryPause)
		l.inbox.changeAndWake(func(in *inbox) { in.releaseCommit(c.Purpose) })
	})
}
