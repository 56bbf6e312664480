// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// WALEnd is the position where the valid WAL of a stopped server ends.
type WALEnd struct {
	// LSN is the position after the last valid record.
	LSN wal.LSN
	// Timeline is the timeline of the last record.
	Timeline uint32
	// Fragment is the end of an incomplete record after LSN, if there is one.
	Fragment wal.LSN `json:",omitempty"`
}

// Flushed returns the end of the WAL together with an incomplete last record. This is the position
// that a running server reports for the same WAL.
func (e WALEnd) Flushed() wal.LSN { return max(e.LSN, e.Fragment) }

// RecoveryTimeline returns the timeline on which the recovery of a stopped server would end, and
// the history of this timeline. This is the newest timeline with a history file in pg_wal. The
// history must contain the latest checkpoint and all WAL that was replayed after that checkpoint.
func RecoveryTimeline(walDir string, c Control) (uint32, wal.History, error) {
	tli := c.Timeline
	history, _ := wal.ReadHistory(walDir, tli) // the file may be missing
	names, err := os.ReadDir(walDir)
	if err != nil {
		return 0, nil, fmt.Errorf("log directory: %w", err)
	}
	for _, n := range names {
		var t uint32
		if !strings.HasSuffix(n.Name(), ".history") || len(n.Name()) != 16 {
			continue
		}
		if _, err := fmt.Sscanf(n.Name(), "%08X.history", &t); err != nil || t <= tli {
			continue
		}
		h, err := wal.ReadHistory(walDir, t)
		if end, ok := h.EndOfTimeline(c.Timeline); err == nil && ok && end >= c.minReplayed() {
			tli, history = t, h
		}
	}
	return tli, history, nil
}

// minReplayed returns the position that recovery has certainly reached on the timeline of the
// latest checkpoint. If a newer timeline began before this position, the server has only fetched
// the history file of that timeline.
func (c Control) minReplayed() wal.LSN {
	if c.MinRecoveryTimeline == c.Timeline {
		return max(c.Redo, c.MinRecovery)
	}
	return c.Redo
}

// ReadWALEnd reads the WAL from the latest checkpoint to its end, which may take minutes. It calls
// advanced before each read unless advanced is nil. The hints are later positions where records
// started. If a record still starts at a hint, the WAL before it need not be read.
func ReadWALEnd(ctx context.Context, dir string, c Control, advanced func(), hints ...wal.LSN) (WALEnd, error) {
	r, _, err := openWAL(dir, c)
	if err != nil {
		return WALEnd{}, err
	}
	defer r.Close()
	r.BeforeRead = func() error {
		if advanced != nil {
			advanced()
		}
		return ctx.Err()
	}
	start := c.recoveryStart()
	for _, at := range append(hints[:len(hints):len(hints)], start) {
		if at < start {
			continue
		}
		end, count, err := r.Walk(at, nil)
		if err != nil {
			return WALEnd{}, fmt.Errorf("end of the log: %w", err)
		}
		if count > 0 {
			fragment, err := r.FragmentEnd(end)
			return WALEnd{LSN: end, Timeline: timelineAt(end, r.Timeline, r.History), Fragment: fragment}, err
		}
	}
	return WALEnd{}, nil
}

// recoveryStart returns the position of the first record that a recovery reads.
func (c Control) recoveryStart() wal.LSN {
	if c.State == "shut down" {
		return c.Checkpoint
	}
	return c.Redo
}

// openWAL returns a reader of the WAL of a stopped server. It also returns the paths of unfinished
// segments, which the reader does not read: see wal.SkipUnfinished.
func openWAL(dir string, c Control) (*wal.Reader, []string, error) {
	walDir := filepath.Join(dir, "pg_wal")
	tli, history, err := RecoveryTimeline(walDir, c)
	if err != nil {
		return nil, nil, err
	}
	r := &wal.Reader{Dir: walDir, SegmentSize: c.SegmentSize, Timeline: tli, History: history}
	unfinished, err := r.SkipUnfinished(c.recoveryStart())
	if err != nil {
		return nil, nil, fmt.Errorf("segments of the log: %w", err)
	}
	return r, unfinished, nil
}

// RemoveUnfinishedSegments removes the segments with which PostgreSQL could not start as a standby:
// see wal.SkipUnfinished. Everything in them is also in the segments of older timelines. The server
// must be stopped. It returns the paths of the removed segments.
func RemoveUnfinishedSegments(dir string, c Control) ([]string, error) {
	r, unfinished, err := openWAL(dir, c)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for _, path := range unfinished {
		if err := os.Remove(path); err != nil {
			return nil, fmt.Errorf("unfinished segment of the log: %w", err)
		}
	}
	return unfinished, nil
}

// timelineAt returns the timeline of the record that ends at a position.
func timelineAt(end wal.LSN, tli uint32, h wal.History) uint32 {
	for _, s := range h {
		if end <= s.End {
			return s.Timeline
		}
	}
	return tli
}
