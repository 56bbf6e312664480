// SPDX-License-Identifier: Apache-2.0

package rewind

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

var (
	// ErrNeedsClone says that the data must be replaced by a clone.
	ErrNeedsClone = errors.New("the data must be replaced by a clone")
	// ErrTryLater says that nothing was changed, and that the same call may succeed later or with
	// another source.
	ErrTryLater = errors.New("not possible now")
	// ErrLoginRefused says that the source accepts replication, but refuses every login that may
	// rewind. It comes together with ErrTryLater.
	ErrLoginRefused = errors.New("the source refuses every login for a rewind")
	// ErrSameTimelines says that the histories do not diverge, but that the last WAL could not be
	// compared. It comes together with ErrLoginRefused.
	ErrSameTimelines = errors.New("the timelines are the same")
)

const (
	// stallPatience is how long a step of a rewind may make no progress.
	stallPatience = time.Minute
	// finishGrace is how long pg_rewind may continue after the call was cancelled.
	finishGrace = 5 * time.Second
)

// InterruptedMessage is the message for operators when pg_rewind was interrupted or failed.
const InterruptedMessage = "a rewind was interrupted: the data directory can only be replaced by a clone"

// Report is called with the progress of the rewind. done and total are in bytes; they are 0 if they
// are not known.
type Report func(phase string, done, total uint64, message string)

// Run makes the data directory fit to follow p. No process may work in the data directory. If the
// histories have not diverged, Run changes nothing. ErrNeedsClone means that the data must be
// replaced by a clone. ErrTryLater means that nothing was changed.
func Run(ctx context.Context, c *config.Config, p pgconf.Peer, report Report) error {
	if broken, err := datadir.Rewinding.IsSet(c); broken || err != nil {
		return errors.Join(fmt.Errorf("%w: %s", ErrNeedsClone, InterruptedMessage), err)
	}
	r := &rewindJob{c: c, peer: p, report: report}
	report("comparing", 0, 0, "")
	needed, err := r.needsRewind(ctx)
	if !needed || err != nil {
		return err
	}
	return r.performRewind(ctx)
}

// rewindJob is one rewind.
type rewindJob struct {
	c      *config.Config
	peer   pgconf.Peer
	report Report
	local  localState
	source sourceState
	login  session.Login // the login that pg_rewind uses
	// listing is how long the source took to list its files. pg_rewind waits for the same list.
	listing time.Duration
}

// needsRewind reports whether a rewind is needed.
func (r *rewindJob) needsRewind(ctx context.Context) (bool, error) {
	k, err := datadir.ReadControl(ctx, r.c, r.c.DataDir)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrNeedsClone, err)
	}
	if r.local, err = readLocal(ctx, r.c.DataDir, k); err != nil {
		if ctx.Err() != nil {
			return false, err
		}
		return false, fmt.Errorf("%w: %w", ErrNeedsClone, err)
	}
	if r.source, err = askSource(ctx, r.c, r.peer); err != nil {
		return false, fmt.Errorf("%w: source: %w", ErrTryLater, err)
	}
	v, fork, why := compareHistories(r.local, r.source)
	switch v {
	case notDiverged:
		return false, r.requireNextWAL(ctx)
	case sameHistory:
		if err := r.requireNextWAL(ctx); err != nil {
			return false, err
		}
		return false, r.compareBytes(ctx)
	case diverged:
		r.report(
			"comparing",
			0,
			0,
			fmt.Sprintf("the histories fork at %s, the local WAL ends at %s", fork, r.local.end.LSN),
		)
		return true, r.checkRewindable()
	}
	return false, fmt.Errorf("%w: %s", ErrNeedsClone, why)
}

// requireNextWAL returns ErrNeedsClone if it is proven that the WAL after the local WAL is gone.
func (r *rewindJob) requireNextWAL(ctx context.Context) error {
	if why, err := proveWALMissing(ctx, r.c, r.peer, r.local, r.source); err == nil {
		return fmt.Errorf("%w: %s", ErrNeedsClone, why)
	}
	return ctx.Err()
}

func (r *rewindJob) compareBytes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stallPatience)
	defer cancel()
	conn, err := r.connectToSource(ctx)
	if errors.Is(err, ErrLoginRefused) {
		return fmt.Errorf("%w: %w", ErrSameTimelines, err)
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	same, err := sameLastBytes(ctx, conn, r.c.DataDir, r.local)
	if err != nil {
		return fmt.Errorf("%w: comparison: %w", ErrTryLater, err)
	}
	if !same {
		return fmt.Errorf("%w: the WAL at %s differs from the primary's WAL on the same timeline",
			ErrNeedsClone, r.local.end.LSN)
	}
	return nil
}

// connectToSource opens a session on the source that has the rights that pg_rewind needs.
func (r *rewindJob) connectToSource(ctx context.Context) (*session.Conn, error) {
	conn, err := session.ConnectRemote(ctx, r.c, r.peer)
	switch {
	case session.IsRefusal(err):
		return nil, fmt.Errorf("%w: %w: %w", ErrTryLater, ErrLoginRefused, err)
	case err != nil:
		return nil, fmt.Errorf("%w: source: %w", ErrTryLater, err)
	}
	return conn, nil
}

// checkRewindable returns an error if this data directory can never be rewound.
func (r *rewindJob) checkRewindable() error {
	switch {
	case !r.c.UseRewind:
		return fmt.Errorf("%w: the history diverged and rewinding is off", ErrNeedsClone)
	case !r.local.control.Checksums && !r.local.control.LogHints:
		return fmt.Errorf(
			"%w: the history diverged, and without data checksums or wal_log_hints it cannot be rewound",
			ErrNeedsClone,
		)
	}
	return nil
}

func (r *rewindJob) performRewind(ctx context.Context) error {
	r.report("waiting for the primary's checkpoint", 0, 0, "")
	conn, err := r.connectToSource(ctx)
	if err != nil {
		return err
	}
	r.login = conn.Login
	err = awaitCheckpoint(ctx, conn, r.source.timeline)
	if err == nil {
		r.report("listing the primary's files", 0, 0, "")
		began := time.Now()
		err = checkRoom(ctx, conn, r.c.DataDir)
		r.listing = time.Since(began)
	}
	conn.Close()
	if err != nil {
		return err
	}
	if err := r.saveDivergedWAL(ctx); err != nil {
		r.report("keeping the diverged log", 0, 0, "diverged log could not be kept: "+err.Error())
	}
	if !r.local.control.WasShutDown() {
		if err := r.replayLocalWAL(ctx); err != nil {
			return err
		}
	}
	if err := settings.PrepareRewind(r.c, r.peer); err != nil {
		return err
	}
	if err := r.tryDryRun(ctx); err != nil {
		return err
	}
	return r.runPgRewind(ctx)
}

// replayLocalWAL replays all the local WAL in single-user mode. That ends with a clean shutdown.
func (r *rewindJob) replayLocalWAL(ctx context.Context) error {
	r.report("recovering", 0, 0, "")
	if err := datadir.RemoveStaleLockFiles(r.c); err != nil {
		return err
	}
	if _, err := datadir.RemoveUnfinishedSegments(r.c.DataDir, r.local.control); err != nil {
		return err
	}
	if err := settings.ClearStandby(r.c.DataDir); err != nil {
		return err
	}
	err := r.runSingleUser(ctx)
	if err != nil && ctx.Err() == nil { // a library may not work in single-user mode
		err = errors.Join(datadir.RemoveStaleLockFiles(r.c), r.runSingleUser(ctx, "-c", "shared_preload_libraries="))
	}
	if again := settings.SetStandby(r.c, r.c.DataDir); err == nil {
		err = again
	}
	if err != nil {
		return fmt.Errorf("%w: recovery before the rewind: %w", ErrTryLater, err)
	}
	return nil
}

// runSingleUser runs PostgreSQL in single-user mode until its recovery has ended. Its checkpoints
// must remove no WAL, because pg_rewind reads the WAL from the last checkpoint before the fork on.
func (r *rewindJob) runSingleUser(ctx context.Context, options ...string) error {
	args := append([]string{
		"--single", "-D", r.c.DataDir, "-c", "archive_mode=off", "-c", "logging_collector=off",
		"-c", "wal_keep_size=2097151MB", // the highest value that every platform accepts
	}, options...)
	cmd := r.c.OS.Command(r.c.ProgramPath("postgres"), append(args, "template1")...)
	return process.StallLimit{Patience: stallPatience}.Run(ctx, cmd, nil)
}

// rewindLimit returns when pg_rewind is given up.
func (r *rewindJob) rewindLimit() process.StallLimit {
	return process.StallLimit{Patience: stallPatience + 10*r.listing}
}

// tryDryRun runs pg_rewind without letting it change anything. pg_rewind considers only WAL that
// was replayed, not all the WAL on disk. If it finds nothing to do, the diverged WAL must be
// replayed first, before pg_rewind can undo it.
func (r *rewindJob) tryDryRun(ctx context.Context) error {
	for range 2 {
		r.report("trying", 0, 0, "")
		idle := false
		err := r.rewindLimit().Run(ctx, r.rewindCommand("--dry-run"), func(line string) {
			idle = idle || strings.Contains(line, "no rewind required")
		})
		if err != nil {
			return classifyFailure(ctx, err)
		}
		if !idle {
			return nil
		}
		if err := r.replayLocalWAL(ctx); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: pg_rewind does not see that the history diverged", ErrNeedsClone)
}

// runPgRewind runs pg_rewind and lets it change the data directory. An interrupted rewind leaves a
// data directory that only a clone repairs. So pg_rewind gets finishGrace after ctx has ended.
func (r *rewindJob) runPgRewind(call context.Context) error {
	if err := call.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(call))
	defer cancel()
	defer context.AfterFunc(call, func() { time.AfterFunc(finishGrace, cancel) })()
	if err := datadir.Rewinding.Set(r.c, r.c.DataDir); err != nil {
		return err
	}
	r.report("rewinding", 0, 0, "")
	line := process.ProgressLines(func(done, total uint64) { r.report("rewinding", done, total, "") })
	if err := r.rewindLimit().Run(ctx, r.rewindCommand("--progress"), line); err != nil {
		return fmt.Errorf("%w: %w", ErrNeedsClone, err)
	}
	if err := r.finishRewind(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("%w: %w", ErrNeedsClone, err)
	}
	return nil
}

func (r *rewindJob) rewindCommand(option string) *exec.Cmd {
	args := []string{
		"--target-pgdata=" + r.c.DataDir, "--no-ensure-shutdown", option,
		"--source-server=" + pgconf.ConnectionString(
			r.c,
			r.login.Role,
			r.peer,
			"pgvigil rewind of "+r.c.Member,
			r.login.Database,
		),
	}
	if r.c.RestoreCommand != "" {
		args = append(args, "--restore-target-wal")
	}
	cmd := r.c.OS.Command(r.c.ProgramPath("pg_rewind"), args...)
	cmd.Env = append(cmd.Env, "LC_ALL=C", "PGOPTIONS="+r.login.Options, "PGREQUIREAUTH="+r.c.RequireAuth(r.login.Role))
	return cmd
}

// finishRewind prepares the data directory after pg_rewind, so that PostgreSQL starts as a standby
// of this member. At the end it removes the mark Rewinding.
func (r *rewindJob) finishRewind(ctx context.Context) error {
	r.report("settling", 0, 0, "")
	if err := settings.PrepareStandby(r.c, r.c.DataDir); err != nil {
		return err
	}
	if err := r.removeAbandonedSegments(ctx); err != nil {
		return err
	}
	if err := datadir.Labelled.Set(r.c, r.c.DataDir); err != nil {
		return err
	}
	return datadir.Rewinding.Clear(r.c)
}

// removeAbandonedSegments removes the segments of timelines that are newer than the timeline to
// which pg_rewind brought the data. There are such segments if somebody promoted this standby by
// hand. pg_rewind may keep the segment in which that timeline began. The standby would then report
// this timeline as its own, and would have no vote.
func (r *rewindJob) removeAbandonedSegments(ctx context.Context) error {
	now, err := datadir.ReadControl(ctx, r.c, r.c.DataDir)
	if err != nil {
		return err
	}
	names, err := os.ReadDir(r.c.WALDir())
	if err != nil {
		return fmt.Errorf("log directory: %w", err)
	}
	for _, n := range names {
		tli, _, ok := wal.ParseSegmentName(n.Name(), r.local.control.SegmentSize)
		if !ok || tli <= now.LastTimeline() {
			continue
		}
		if err := os.Remove(filepath.Join(r.c.WALDir(), n.Name())); err != nil {
			return fmt.Errorf("segment of an abandoned timeline: %w", err)
		}
	}
	return nil
}

var temporaryFailure = regexp.MustCompile(
	`(?i)connect|connection|terminating|timeout|starting up|shutting down|no space left|too many clients`,
)

// classifyFailure wraps the error of a dry run in ErrTryLater if the same call may succeed later,
// otherwise in ErrNeedsClone.
func classifyFailure(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return err
	}
	if errors.Is(err, process.ErrStalled) || temporaryFailure.MatchString(err.Error()) {
		return fmt.Errorf("%w: %w", ErrTryLater, err)
	}
	return fmt.Errorf("%w: %w", ErrNeedsClone, err)
}
