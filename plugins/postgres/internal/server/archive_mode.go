// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/archive"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
)

// interruptedArchiving is the warning about a primary that does not go on with the archive.
const interruptedArchiving = "the primary has archive_mode = off, but earlier primaries archived: " +
	"the WAL waits here until a primary archives again, or archive_mode is off here, too"

// archiveMode is what archive_mode says about this member. The zero value loses no progress.
type archiveMode struct {
	// off says that the member does not archive, and will not after its next restart.
	off    bool
	always bool
}

func readArchiveMode(ctx context.Context, i *instance.Session) (archiveMode, error) {
	row, err := i.QueryRow(ctx,
		"SELECT setting = 'off' AND NOT pending_restart, setting = 'always' FROM pg_settings WHERE name = 'archive_mode'")
	if err != nil {
		return archiveMode{}, err
	}
	return archiveMode{off: row[0] == "t", always: row[1] == "t"}, nil
}

// storeProgress stores how far the primary has archived, and returns what is stored. If the primary
// does not archive but this member would, the earlier progress stays, and interrupted is true. That
// happens when archiving was switched on, and a member leads before its restart.
func storeProgress(c *config.Config, now archive.Progress, own archiveMode) (p archive.Progress, interrupted bool, err error) {
	if !now.IsKnown() && !own.off {
		p = archive.LoadProgress(c)
		return p, p.IsKnown(), nil
	}
	p, err = now.Store(c)
	return p, false, err
}
