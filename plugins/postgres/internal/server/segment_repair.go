// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"strconv"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// completeSegment repairs the WAL of a standby at rest if necessary. After a change of the
// timeline, a standby receives some WAL again that it has already replayed. If it is cut off during
// this time, PostgreSQL cannot be promoted without the repair.
func completeSegment(ctx context.Context, i *instance.Session, look replayState) error {
	if look.received == 0 || look.received >= look.replayed {
		return nil
	}
	row, err := i.QueryRow(ctx, "SELECT pg_size_bytes(current_setting('wal_segment_size'))")
	if err != nil {
		return err
	}
	size, err := strconv.ParseUint(row[0], 10, 64)
	if err != nil {
		return err
	}
	dir := i.Config.WALDir()
	return wal.CompleteSegment(dir, size, wal.NewestTimeline(dir, look.replayed, size), look.received, look.replayed)
}
