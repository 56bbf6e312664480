// SPDX-License-Identifier: Apache-2.0

package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// reservation is the content of a history file that reserves a timeline. The timeline was already
// used in another history, so PostgreSQL must not choose it again.
const reservation = "# reserved by pgvigil: this timeline was used on another line of history\n"

// reserveTimelines writes the missing history files of the timelines after current, up to least.
func reserveTimelines(c *config.Config, current, least uint32) error {
	const most = 10000
	if least > current && least-current > most {
		return refusedErrorf("timeline %d is too far from %d", least, current)
	}
	for tli := current + 1; tli <= least; tli++ {
		path := filepath.Join(c.WALDir(), wal.HistoryName(tli))
		if _, err := os.Stat(path); err == nil {
			continue
		}
		if _, err := pgconf.WriteFile(c.OS, path, []byte(reservation)); err != nil {
			return fmt.Errorf("reservation of timeline %d: %w", tli, err)
		}
	}
	return nil
}

// nextTimeline returns the timeline that PostgreSQL opens once the timelines up to least are
// reserved.
func nextTimeline(c *config.Config, least uint32) uint32 {
	for tli := least + 1; ; tli++ {
		if _, err := os.Stat(filepath.Join(c.WALDir(), wal.HistoryName(tli))); err != nil {
			return tli
		}
	}
}

// repairReservations makes the history files lead a starting PostgreSQL to the timeline on which
// its WAL ends. PostgreSQL counts up from the timeline in pg_control, which may be several
// promotions old, and stops at the first number without a file. So no number below that timeline
// may be missing, and no reservation may be above it.
func repairReservations(c *config.Config, k datadir.Control) error {
	newest, _, err := datadir.RecoveryTimeline(c.WALDir(), k)
	if err != nil {
		return err
	}
	newest = max(newest, k.LastTimeline())
	return errors.Join(reserveTimelines(c, k.LastTimeline(), newest-1), removeReservations(c, newest))
}

// removeReservations removes the reservations of a promotion that never happened. Otherwise
// recovery would choose the last reserved timeline as its target, and refuse to start.
func removeReservations(c *config.Config, current uint32) error {
	names, err := os.ReadDir(c.WALDir())
	if err != nil {
		return fmt.Errorf("log directory: %w", err)
	}
	for _, n := range names {
		name := n.Name()
		if !strings.HasSuffix(name, ".history") || name <= wal.HistoryName(current) {
			continue
		}
		path := filepath.Join(c.WALDir(), name)
		raw, err := os.ReadFile(path)
		if err != nil || string(raw) != reservation {
			continue
		}
		if err := pgconf.RemoveIfExists(path); err != nil {
			return fmt.Errorf("reservation of a timeline: %w", err)
		}
	}
	return nil
}
