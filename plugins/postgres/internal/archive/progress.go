// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"fmt"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// Progress says how far a primary has archived without a gap. The zero value says that nothing is
// known, or that the primary does not archive.
type Progress struct {
	// Version is the version of the stored format.
	Version int `json:"version"`
	// SystemID and Timeline are those of the primary.
	SystemID uint64 `json:"system_id"`
	Timeline uint32 `json:"timeline"`
	// NextSegment is the number of the oldest segment that is not archived.
	NextSegment uint64 `json:"next_segment"`
	// NextHistory is the lowest timeline whose history file is not archived.
	NextHistory uint32 `json:"next_history"`
	// Own says that the primary was this member.
	Own bool `json:"own,omitempty"`
	// Always says that this member archives as a standby, too (archive_mode = always).
	Always bool `json:"always,omitempty"`
}

const (
	progressFile    = "archive.json"
	progressVersion = 1
)

// progressSQL needs only the rights of pg_rewind. pg_stat_archiver would not do: the archiver does
// not always work in the order of the names.
const progressSQL = `WITH marks AS (SELECT pg_ls_dir('pg_wal/archive_status', true, false) AS m),
 waiting AS (SELECT pg_ls_dir('pg_wal', true, false) COLLATE "C" AS f
  EXCEPT SELECT left(m, -5) FROM marks WHERE m LIKE '%.done'
  UNION SELECT left(m, 24) FROM marks WHERE m LIKE '%.missing')
SELECT current_setting('archive_mode'), pg_walfile_name(pg_current_wal_insert_lsn()),
 '00000000' || min(substr(f, 9)) FILTER (WHERE f ~ '^[0-9A-F]{24}$'), min(f) FILTER (WHERE f ~ '^[0-9A-F]{8}[.]history$')
FROM waiting`

// AskProgress asks a primary how far it has archived. d is the directory of this member.
func AskProgress(ctx context.Context, primary *session.Conn, d Directory) (Progress, error) {
	row, err := primary.QueryRow(ctx, progressSQL)
	if err != nil || row[0] == "off" {
		return Progress{}, err
	}
	tli, current, ok := wal.ParseSegmentName(row[1], d.SegmentSize)
	if !ok {
		return Progress{}, fmt.Errorf("unexpected name %q of a WAL file", row[1])
	}
	p := Progress{Version: progressVersion, SystemID: d.SystemID, Timeline: tli, NextSegment: current, NextHistory: tli + 1}
	if segment, ok := d.segmentOf(row[2]); ok {
		p.NextSegment = min(segment, current)
	}
	if lowest, ok := timelineOf(row[3]); ok {
		p.NextHistory = min(lowest, p.NextHistory)
	}
	return p, nil
}

// IsKnown reports whether the progress is that of a primary that archives.
func (p Progress) IsKnown() bool { return p.Timeline != 0 }

// LoadProgress returns the stored progress. If the file cannot be read, nothing is known. That is
// safe: a new primary then archives all WAL that it has.
func LoadProgress(c *config.Config) Progress {
	var p Progress
	if found, _ := pgconf.ReadJSON(c.StatePath(progressFile), &p); !found || p.Version != progressVersion {
		return Progress{}
	}
	return p
}

// store stores the progress durably, and returns what it stored. A primary that removes an archived
// segment while it lists its files seems to go back. The stored progress does not.
func (p Progress) store(c *config.Config) (Progress, error) {
	if !p.IsKnown() {
		return p, pgconf.RemoveIfExists(c.StatePath(progressFile))
	}
	if old := LoadProgress(c); old.SystemID == p.SystemID && old.Timeline == p.Timeline {
		p.NextSegment = max(p.NextSegment, old.NextSegment)
	}
	return p, pgconf.SaveState(c, progressFile, p)
}

// along returns the part of the progress that is true for the history of a directory. The segments
// after a fork have the same numbers on both branches, but other contents.
func (p Progress) along(d Directory) Progress {
	if p.SystemID != d.SystemID {
		return Progress{}
	}
	if p.Timeline == d.Timeline {
		return p
	}
	fork, related := d.History.EndOfTimeline(p.Timeline)
	if history, err := wal.ReadHistory(d.Path, p.Timeline); !related && err == nil {
		fork, related = wal.FindFork(p.Timeline, history, d.Timeline, d.History)
	}
	if !related {
		return Progress{}
	}
	p.NextSegment = min(p.NextSegment, fork.SegmentNumber(d.SegmentSize))
	return p
}

// FirstUnarchived returns the position from which the archive still needs WAL.
func FirstUnarchived(p Progress, d Directory) wal.LSN {
	return wal.LSN(p.NextSegment * d.SegmentSize)
}
