// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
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
		a := l.sendTransaction(ctx, c.Compares, c.Writes)
		done.Outcome, done.Conflict, done.Revision, done.Message = a.Outcome, a.Conflict, a.Revision, a.Message
		if done.Outcome == core.OutcomeDone {
			l.inbox.changeAndWake(func(in *inbox) { in.addCommitted(era, done); in.releaseCommit(c.Purpose) })
			return
		}
		l.Log.Debug("commit not applied", "purpose", c.Purpose, "outcome", done.Outcome,
			"conflict", done.Conflict, "message", done.Message)
		l.inbox.changeAndWake(func(in *inbox) { in.addCommitted(era, done) })
		l.reader.requestRead()
		sleep.WithContext(ctx, retryPause)
		l.inbox.changeAndWake(func(in *inbox) { in.releaseCommit(c.Purpose) })
	})
}

// sendTransaction encodes and sends a transaction.
func (l *Loop) sendTransaction(ctx context.Context, compares []cluster.Compare, writes []cluster.Write) dcsdata.CommitResult {
	t, err := l.encodeTransaction(compares, writes)
	if err != nil {
		return dcsdata.CommitResult{Outcome: core.OutcomeRefused, Message: err.Error()}
	}
	if takesOver(writes) {
		return l.reader.patroni.takeOver(ctx, t)
	}
	return l.sendEncoded(ctx, t)
}

// transaction is a transaction with the keys and values of the DCS.
type transaction struct {
	compares []cluster.Compare
	writes   []dcsdata.KeyValue
}

func (l *Loop) encodeTransaction(compares []cluster.Compare, writes []cluster.Write) (t transaction, err error) {
	for _, c := range compares {
		t.compares = append(t.compares, cluster.Compare{Key: l.reader.prefix + c.Key, Rev: c.Rev})
	}
	t.writes, err = l.reader.codec.encodeWrites(writes, l.reader.knownRevision())
	return t, err
}

// sendEncoded sends a transaction once, with a time limit of its own.
func (l *Loop) sendEncoded(ctx context.Context, t transaction) dcsdata.CommitResult {
	ctx, cancel := context.WithTimeout(ctx, l.dcsTimeout())
	defer cancel()
	sent := l.Clock()
	a := l.DCS.Commit(ctx, t.compares, t.writes)
	if a.Outcome == core.OutcomeDone || a.Conflict {
		l.dcsLatencies.addCall(l.Clock().Sub(sent))
	}
	l.recordWrite(sent, a)
	return a
}
