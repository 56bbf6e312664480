// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/archive"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

const (
	// inheritedInterval is the time between two rounds while inherited files are not archived.
	inheritedInterval = 250 * time.Millisecond
	// failurePatience is how long the archiver may fail before operators are warned, and waitPatience
	// is how long a file may wait for it.
	failurePatience = 5 * time.Second
	waitPatience    = time.Minute
	// gapInterval is how often the archive is asked whether it still has a gap.
	gapInterval = 10 * time.Second
	// firstSwitchDelay is how long after a promotion the first segment is completed. The standbys
	// receive the whole rest of the segment, which would delay the first commits.
	firstSwitchDelay = 5 * time.Second
)

// archiverWatch lets a primary archive what earlier primaries have left, and reports an archiver
// that fails or lags.
type archiverWatch struct {
	began time.Time
	queue *archive.Queue
	// interrupted says that this primary does not archive until its next restart.
	interrupted bool
	// failingSince is the time since which the last attempt of the archiver has been a failure.
	failingSince, gapChecked time.Time
}

// archiverState is what PostgreSQL says about its archiver.
type archiverState struct {
	archive.Statistics
	enabled, failing bool
	// lastSuccess is the time at which LastArchived was archived.
	lastSuccess string
	// oldestWait is how long the oldest file has waited. waiting is false if no file waits.
	oldestWait time.Duration
	waiting    bool
	// written is the end of the WAL.
	written wal.LSN
}

const archiverSQL = `SELECT current_setting('archive_mode') <> 'off', archived_count, failed_count, last_archived_wal,
 last_failed_wal, last_failed_time > coalesce(last_archived_time, '-infinity'), last_archived_time::timestamptz(0),
 (SELECT extract(epoch FROM now() - min(modification))::bigint FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'),
 pg_current_wal_lsn()
FROM pg_stat_get_archiver()`

func readArchiverState(ctx context.Context, i *instance.Session) (archiverState, error) {
	row, err := i.QueryRow(ctx, archiverSQL)
	if err != nil {
		return archiverState{}, err
	}
	r := session.Row{Cells: row}
	now := archiverState{
		Statistics: archive.Statistics{
			Archived: uint64(r.Int(1, 10)), Failed: uint64(r.Int(2, 10)), LastArchived: row[3], LastFailed: row[4],
		},
		enabled: r.Bool(0), failing: r.Bool(5), lastSuccess: row[6],
		oldestWait: time.Duration(r.Int(7, 10)) * time.Second, waiting: row[7] != "", written: r.LSN(8),
	}
	return now, r.Err
}

func (w *archiverWatch) runRound(ctx context.Context, s *Server) (time.Duration, error) {
	if in := s.settings.Intent(); in.CommitsBlocked || in.StandbysKeptOut {
		return inheritedInterval, nil // the promotion is not finished
	}
	var now *archiverState
	err := s.spare.Use(ctx, s.settings.Config(), func(ctx context.Context, i *instance.Session) (err error) {
		now, err = w.noteProgress(ctx, s, i)
		return err
	})
	switch {
	case now == nil:
		return keepWALInterval, err
	case w.interrupted:
		s.observer.SetWarning(archiverTopic, archive.InterruptedWarning)
		return gapInterval, err
	case !now.enabled && err == nil:
		s.observer.SetWarning(archiverTopic, "")
		return time.Hour, nil // archive_mode changes only with a restart
	case !now.enabled:
		return keepWALInterval, err
	}
	w.queue.Lookup = archive.LookupByRestoreCommand(s.settings.Config())
	state, stepErr := w.queue.Step(ctx, now.Statistics, time.Now())
	s.observer.SetWarning(archiverTopic, w.describeTrouble(*now, state))
	err = errors.Join(err, stepErr, w.prompt(ctx, s, *now, state), w.reportGap(ctx, s))
	if state.Inherited > 0 && err == nil {
		return inheritedInterval, nil
	}
	return keepWALInterval, err
}

// noteProgress stores how far this primary has archived, and moves the slot there. The slot keeps
// the WAL that waits for the archive when this member becomes a standby.
func (w *archiverWatch) noteProgress(ctx context.Context, s *Server, i *instance.Session) (*archiverState, error) {
	now, err := readArchiverState(ctx, i)
	if err != nil {
		return nil, err
	}
	if w.queue == nil {
		d, _, err := archive.ReadDirectory(ctx, i.Config)
		if err != nil {
			return nil, err
		}
		if d.Timeline, err = primaryTimeline(ctx, i); err != nil {
			return nil, err
		}
		d.History, _ = wal.ReadHistory(d.Path, d.Timeline) // without it, no restore can use earlier timelines
		w.queue = &archive.Queue{Dir: d, Log: s.log}
	}
	progress, err := archive.AskProgress(ctx, i.Conn, w.queue.Dir)
	if err != nil {
		return &now, err
	}
	var mode archive.Mode
	if !now.enabled {
		if mode, err = archive.ReadMode(ctx, i.Conn); err != nil {
			return &now, err
		}
	}
	progress.Own = true
	if progress, w.interrupted, err = archive.StoreProgress(i.Config, progress, mode); err != nil {
		return &now, err
	}
	return &now, s.slots.KeepUnarchived(ctx, i, progress, w.queue.Dir)
}

// prompt gives the archiver its next file. It also completes the segment in which the timeline
// began: a restore finds the last commits of the former primary only in that segment.
func (w *archiverWatch) prompt(ctx context.Context, s *Server, now archiverState, state archive.State) error {
	d := w.queue.Dir
	inFirstSegment := len(d.History) > 0 &&
		now.written.SegmentNumber(d.SegmentSize) == d.History[len(d.History)-1].End.SegmentNumber(d.SegmentSize)
	switchFirst := inFirstSegment && time.Since(w.began) > firstSwitchDelay
	if !state.Changed && !state.NeedsNewFile && !switchFirst {
		return nil
	}
	return s.spare.Use(ctx, s.settings.Config(), func(ctx context.Context, i *instance.Session) error {
		if !state.NeedsNewFile && !switchFirst {
			return wakeArchiver(i.Server.PID)
		}
		// pg_switch_wal does nothing if the segment is empty.
		_, err := i.Query(ctx, "SELECT pg_create_restore_point('pgvigil'); SELECT pg_switch_wal()")
		return err
	})
}

// wakeArchiver makes the archiver look for files. Otherwise it sleeps for up to a minute.
// PostgreSQL 13 does not list the archiver in pg_stat_activity.
func wakeArchiver(postmaster int) error {
	children, err := process.ChildrenOf(postmaster)
	for _, pid := range children {
		if strings.Contains(process.CommandLine(pid), ": archiver") {
			_ = syscall.Kill(pid, syscall.SIGUSR1) // an archiver that has ended looks when it starts again
		}
	}
	return err
}

// describeTrouble returns the warning about the archiver, or nothing. The text does not change
// while the trouble lasts.
func (w *archiverWatch) describeTrouble(now archiverState, state archive.State) string {
	failing := now.failing && (now.waiting || state.Inherited > 0)
	if !failing || w.failingSince.IsZero() {
		w.failingSince = time.Now()
	}
	// A failure of an inherited file alone does not show that the archive is down.
	ownFile := strings.HasPrefix(now.LastFailed, fmt.Sprintf("%08X", w.queue.Dir.Timeline))
	switch since := time.Since(w.failingSince); {
	case failing && ownFile && since > failurePatience:
		last := "no file so far"
		if now.LastArchived != "" {
			last = now.LastArchived + " at " + now.lastSuccess
		}
		return fmt.Sprintf("WAL archiving fails for %s (last archived: %s); PostgreSQL's log has the error", now.LastFailed, last)
	case now.oldestWait > waitPatience || since > waitPatience:
		return "WAL archiving hangs or does not keep up: a file has waited for more than a minute (see pg_stat_archiver)"
	}
	return ""
}

func (w *archiverWatch) reportGap(ctx context.Context, s *Server) error {
	if time.Since(w.gapChecked) < gapInterval {
		return nil
	}
	first, last, err := w.queue.Gap(ctx, time.Now())
	if first == "" {
		s.observer.SetWarning(archiveGapTopic, "")
		return err
	}
	w.gapChecked = time.Now()
	s.observer.SetWarning(archiveGapTopic, fmt.Sprintf(
		"the WAL archive may have a gap from %s to %s that this member cannot close; make a new base backup", first, last))
	return err
}
