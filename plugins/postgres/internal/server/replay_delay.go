// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// delayWatch suspends the replay delay of a standby that lost its connection to the primary. Only
// runBackgroundTasks uses this type.
//
// PostgreSQL connects to a primary only when it has replayed all WAL that it already has. With
// recovery_min_apply_delay = '1h', this takes an hour. Commits hang so long if they need this
// standby. Waiting does not save the delay, because PostgreSQL never connects earlier. A member
// with the tag nofailover keeps its delay, because no commit waits for it. PostgreSQL 13 and 14
// still replay the next commit with the delay, because a reload does not shorten a wait that has
// begun.
type delayWatch struct{ busy atomic.Bool }

// suspendIfNeeded starts replayWithoutDelay if a standby with a delay does not stream, or if the
// delay is still suspended.
func (w *delayWatch) suspendIfNeeded(ctx context.Context, s *Server, st *pluginv1.ObserveResponse) {
	in := s.settings.Intent()
	cutOff := st.GetRole() == pluginv1.Role_ROLE_STANDBY && in.Upstream != nil && !isReceiving(st.GetReceiver())
	needed := in.DelaySuspended || cutOff && s.settings.HasUnwantedDelay(s.settings.Config())
	if !needed || !w.busy.CompareAndSwap(false, true) {
		return
	}
	s.wait.Go(func() {
		defer w.busy.Store(false)
		s.replayWithoutDelay(ctx)
	})
}

// isReceiving reports whether a WAL receiver is connected or connects. At the end of a timeline,
// the receiver waits until the standby has replayed this timeline.
func isReceiving(r *pluginv1.Receiver) bool { return r != nil && r.GetStatus() != receiverWaits }

const receiverWaits = "waiting"

// replayWithoutDelay suspends the replay delay if the standby waits for it and does not stream. The
// function returns when the delay does not matter any more, and is in force again.
func (s *Server) replayWithoutDelay(ctx context.Context) {
	i, err := instance.Open(ctx, s.settings.Config()) // leave the spare session to the calls of a failover
	if err != nil {
		return // the next round tries again
	}
	defer i.Close()
	_ = instance.Poll(ctx, 5*time.Millisecond, func() (bool, error) {
		waits, err := readReplayWait(ctx, i)
		if err != nil {
			return false, err // PostgreSQL has ended, or the next round tries again
		}
		suspended := s.settings.Intent().DelaySuspended
		switch {
		case waits.delayed:
			err = s.settings.SetDelaySuspended(true)
		case suspended && waits.hasReplayed:
			err = s.settings.SetDelaySuspended(false)
		case !suspended:
			return true, nil
		}
		if err != nil {
			s.log.Warn("replay delay could not be suspended or put into force again", "error", err)
		}
		return false, err
	})
}

// replayWait says what the replay of a standby waits for.
type replayWait struct {
	// delayed says that the standby does not stream, and waits for the replay delay.
	delayed bool
	// hasReplayed says that the standby streams, or has replayed all WAL that it has. It is also
	// true for a primary.
	hasReplayed bool
}

func readReplayWait(ctx context.Context, i *instance.Session) (replayWait, error) {
	row, err := i.QueryRow(ctx, `SELECT NOT pg_is_in_recovery()
 OR EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE backend_type = 'walreceiver')
  AND coalesce((SELECT status FROM pg_stat_get_wal_receiver()), '') <> '`+receiverWaits+`',
 (SELECT wait_event FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup')`)
	if err != nil {
		return replayWait{}, err
	}
	streams, event := row[0] == "t", row[1]
	return replayWait{
		delayed:     !streams && event == "RecoveryApplyDelay",
		hasReplayed: streams || event == "RecoveryRetrieveRetryInterval" || event == "RecoveryWalStream",
	}, nil
}
