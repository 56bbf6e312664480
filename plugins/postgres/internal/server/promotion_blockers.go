// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// queryGrace is how long the queries of a standby may hold up replay during its promotion.
const queryGrace = 100 * time.Millisecond

// endBlockersSQL terminates sessions if the startup process waits for queries to end. These are the
// sessions whose transaction began before replay stood still, which is the given number of
// milliseconds ago. The statement returns one row for each terminated session.
//
// PostgreSQL itself would end these queries after max_standby_streaming_delay. This is 30 seconds
// by default, and for ever if the setting is -1. The cluster has no primary meanwhile.
//
// The statement reads functions instead of views, because the views lock catalogs that the startup
// process may have locked. Each transaction holds the lock on its own virtual transaction ID, and
// xact_start is not known if track_activities is off.
const endBlockersSQL = `SELECT pg_terminate_backend(a.pid) FROM pg_stat_get_activity(NULL) a
 JOIN pg_lock_status() l ON l.pid = a.pid AND l.locktype = 'virtualxid' AND l.mode = 'ExclusiveLock'
 WHERE a.backend_type = 'client backend' AND a.pid <> pg_backend_pid()
  AND coalesce(a.xact_start, '-infinity') < clock_timestamp() - interval '%d ms' AND EXISTS (
   SELECT FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup'
    AND (wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%%'))`

// awaitEndOfRecovery waits until a standby that was told to promote accepts writes. PostgreSQL
// first replays the rest of its WAL.
func (s *Server) awaitEndOfRecovery(ctx context.Context, i *instance.Session) error {
	var blockers replayBlockers
	return instance.Poll(ctx, time.Millisecond, func() (bool, error) {
		row, err := i.QueryRow(ctx, "SELECT pg_is_in_recovery(), pg_last_wal_replay_lsn()")
		if err != nil || row[0] != "t" {
			return err == nil, err
		}
		replayed, err := wal.ParseLSN(row[1])
		if err != nil {
			return false, err
		}
		return false, blockers.remove(ctx, s, i, replayState{replayed: replayed})
	})
}

// replayBlockers removes what holds up the replay of a standby that is to be promoted.
type replayBlockers struct {
	replayed      wal.LSN
	standingSince time.Time
}

// remove ends a pause, a replay delay, and queries for which replay has waited for queryGrace.
func (b *replayBlockers) remove(ctx context.Context, s *Server, i *instance.Session, look replayState) error {
	if look.replayed != b.replayed || b.standingSince.IsZero() {
		b.standingSince, b.replayed = time.Now(), look.replayed
	}
	standing, delayed := time.Since(b.standingSince), strings.HasSuffix(look.waitingFor, ":RecoveryApplyDelay")
	switch {
	case look.paused:
		_, err := i.Query(ctx, "SELECT pg_wal_replay_resume()")
		return err
	case delayed && standing >= blockedLimit:
		return refusedErrorf("replay still waits for recovery_min_apply_delay")
	case delayed:
		return s.settings.SetDelaySuspended(true)
	case standing < queryGrace:
		return nil
	}
	ended, err := i.Query(ctx, fmt.Sprintf(endBlockersSQL, standing.Milliseconds()))
	if err == nil && len(ended[0]) > 0 {
		s.log.Warn("sessions on this standby delayed the promotion, and pgvigil ended them",
			"sessions", len(ended[0]))
	}
	return err
}
