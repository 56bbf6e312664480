// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// InterruptedWarning is the warning about a primary that does not go on with the archive.
const InterruptedWarning = "the primary has archive_mode = off, but earlier primaries archived: " +
	"the WAL waits here until a primary archives again, or archive_mode is off here, too"

// Mode is what archive_mode says about this member. The zero value loses no progress.
type Mode struct {
	// off says that the member does not archive, and will not after its next restart.
	off bool
	// Always says that the member archives as a standby, too.
	Always bool
}

// ReadMode asks the server of this member.
func ReadMode(ctx context.Context, conn *session.Conn) (Mode, error) {
	row, err := conn.QueryRow(ctx,
		"SELECT setting = 'off' AND NOT pending_restart, setting = 'always' FROM pg_settings WHERE name = 'archive_mode'")
	if err != nil {
		return Mode{}, err
	}
	return Mode{off: row[0] == "t", Always: row[1] == "t"}, nil
}

// StoreProgress stores how far the primary has archived, and returns what is stored. If the primary
// does not archive but this member would, the earlier progress stays, and interrupted is true. That
// happens when archiving was switched on, and a member leads before its restart.
func StoreProgress(c *config.Config, now Progress, own Mode) (p Progress, interrupted bool, err error) {
	if !now.IsKnown() && !own.off {
		p = LoadProgress(c)
		return p, p.IsKnown(), nil
	}
	p, err = now.store(c)
	return p, false, err
}
