// SPDX-License-Identifier: Apache-2.0

package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// sourceState is what the primary reports about its history.
type sourceState struct {
	systemID uint64
	timeline uint32
	history  wal.History
	flushed  wal.LSN
}

// askSource asks the primary over the replication protocol. The replication role is enough for
// that.
func askSource(ctx context.Context, c *config.Config, p pgconf.Peer) (sourceState, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := session.ConnectReplication(ctx, c, p)
	if err != nil {
		return sourceState{}, err
	}
	defer conn.Close()
	row, err := conn.QueryRow(ctx, "IDENTIFY_SYSTEM")
	if err != nil {
		return sourceState{}, err
	}
	s, err := parseIdentity(row)
	if err != nil || s.timeline == 1 {
		return s, err
	}
	row, err = conn.QueryRow(ctx, fmt.Sprintf("TIMELINE_HISTORY %d", s.timeline))
	if err != nil {
		return sourceState{}, err
	}
	if len(row) != 2 {
		return sourceState{}, errors.New("timeline history of the source: unexpected answer")
	}
	s.history, err = wal.ParseHistory(row[1])
	return s, err
}

func parseIdentity(row []string) (sourceState, error) {
	if len(row) < 3 {
		return sourceState{}, errors.New("identity of the source: unexpected answer")
	}
	id, err := strconv.ParseUint(row[0], 10, 64)
	if err != nil {
		return sourceState{}, fmt.Errorf("system identifier of the source: %w", err)
	}
	tli, err := strconv.ParseUint(row[1], 10, 32)
	if err != nil {
		return sourceState{}, fmt.Errorf("timeline of the source: %w", err)
	}
	lsn, err := wal.ParseLSN(row[2])
	return sourceState{systemID: id, timeline: uint32(tli), flushed: lsn}, err
}

// awaitCheckpoint waits until pg_control of the source shows the timeline of the source. pg_rewind
// reads the timeline from there. If the source is not a primary, it returns an error. It also
// returns ErrTryLater after some time. The checkpoint continues, and the next call waits again.
func awaitCheckpoint(ctx context.Context, conn *session.Conn, timeline uint32) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stallPatience,
		fmt.Errorf("%w: the source has not finished the first checkpoint after its promotion", ErrTryLater))
	defer cancel()
	for {
		row, err := conn.QueryRow(ctx, "SELECT pg_is_in_recovery(), timeline_id FROM pg_control_checkpoint()")
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		if row[0] == "t" {
			return fmt.Errorf("%w: source is not a primary", ErrTryLater)
		}
		if row[1] == strconv.FormatUint(uint64(timeline), 10) {
			return nil
		}
		if !sleep.WithContext(ctx, 100*time.Millisecond) {
			return fmt.Errorf("checkpoint of the source: %w", context.Cause(ctx))
		}
	}
}
