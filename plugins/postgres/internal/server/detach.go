// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

const (
	// detachLimit is how long one call waits until the standby has replayed its WAL. The next call
	// continues to wait.
	detachLimit = 20 * time.Second
	// blockedLimit is how long the replay may be blocked before the call returns an error. Waiting
	// for missing WAL does not count as blocked.
	blockedLimit = 1500 * time.Millisecond
)

// Detach implements the service. A standby that is not running is detached by changing its files.
// Its position is where its WAL ends.
func (s *Server) Detach(ctx context.Context, req *pluginv1.DetachRequest) (*pluginv1.DetachResponse, error) {
	if err := s.epochs.Admit(req.GetEpoch()); err != nil {
		return nil, err
	}
	c := s.settings.Config()
	m, running, err := datadir.FindPostmaster(c.DataDir)
	if err != nil {
		return nil, toStatus(err)
	}
	if b := s.settings.FindDetachedStart(c, m); running && b != nil && b.End.LSN != 0 {
		return s.answerDetach(b), nil
	}
	var end, received wal.LSN
	if running {
		if end, err = s.detachRunning(ctx, c); err != nil && ctx.Err() == nil && !errors.Is(err, errStillReplaying) {
			received, end, err = end, 0, s.stopToDetach(ctx, c, err)
		}
	} else {
		err = s.detachStopped(c)
	}
	if err != nil {
		return nil, toStatus(err)
	}
	out, err := s.confirmDetached(ctx, end)
	if err == nil {
		out.Lsn = max(out.GetLsn(), uint64(received)) // damaged files show less than was acknowledged
	}
	return out, err
}

// confirmDetached asks the observer where the standby is now. It refuses if the standby is no
// longer detached, or is not at end. If end is 0, the expected position is not known.
func (s *Server) confirmDetached(ctx context.Context, end wal.LSN) (*pluginv1.DetachResponse, error) {
	last, err := s.observer.Refresh(ctx)
	if err != nil {
		return nil, toStatus(err)
	}
	st := last.State
	hasMoved := end != 0 && max(st.GetReceivedLsn(), st.GetReplayedLsn()) != uint64(end)
	switch {
	case st.GetLsn() == 0 || st.GetTimeline() == 0:
		return nil, refusedErrorf("position is not known: %s", st.GetMessage())
	case st.GetReceiver() != nil || st.GetUpstream() != "" || hasMoved:
		return nil, refusedErrorf("standby is not detached any more")
	}
	return &pluginv1.DetachResponse{
		Lsn:              st.GetLsn(),
		Timeline:         st.GetTimeline(),
		DoneAtBoottimeNs: s.observer.NoteWorkDone(),
	}, nil
}

func (s *Server) detachStopped(c *config.Config) error {
	if err := requireNoProcesses(c); err != nil {
		return err
	}
	if absent, err := datadir.IsAbsent(c.DataDir); err != nil || absent {
		return refusedErrorf("there is no data directory")
	}
	_, err := s.settings.Change(c, func(in *pgconf.Intent) { in.Upstream = nil })
	return err
}

// detachRunning cuts a running standby off from WAL. It returns where the standby's WAL ends, once
// that cannot change any more. See readReplayState for the proof.
func (s *Server) detachRunning(ctx context.Context, c *config.Config) (wal.LSN, error) {
	i, startup, err := s.cutOffFromWAL(ctx, c)
	if err != nil {
		return 0, err
	}
	defer i.Close()
	ctx, cancel := context.WithTimeoutCause(ctx, detachLimit, errStillReplaying)
	defer cancel()
	var look replayState
	var backlog backlogProof
	w := replayBlockade{afterDelay: s.settings.Intent().DelaySuspended}
	err = instance.Poll(ctx, time.Millisecond, func() (bool, error) {
		if look, err = readReplayState(ctx, i, startup); err != nil {
			return false, err
		}
		if backlog.holds(look) {
			return true, nil
		}
		return look.atRest, w.check(look)
	})
	if err == nil {
		err = completeSegment(ctx, i, look)
	}
	if err == nil && look.replayed < look.end {
		err = s.keepStandbysOut(c)
	}
	return look.end, err
}

var errStillReplaying = errors.New("standby is detached, but has not replayed all of its WAL yet")

// cutOffFromWAL takes the upstream and restore_command away from a standby. Only the startup
// process uses them, so the function returns when that process has been told. startup is the PID of
// that process.
func (s *Server) cutOffFromWAL(ctx context.Context, c *config.Config) (i *instance.Session, startup int, err error) {
	if last, _ := s.observer.LastSnapshot(); last != nil && last.State.GetRole() == pluginv1.Role_ROLE_PRIMARY {
		return nil, 0, refusedErrorf("PostgreSQL is a primary")
	}
	if err := s.settings.CutOff(c); err != nil {
		return nil, 0, err
	}
	if i, err = s.tryConnect(ctx, c); err != nil {
		return nil, 0, err
	}
	v, err := i.ReloadAllProcesses(ctx, s.settings.Intent())
	switch {
	case err != nil:
	case !v.Recovering:
		err = refusedErrorf("PostgreSQL is a primary")
	case v.RestoreCommand != "":
		err = refusedErrorf(
			"restore_command stays in force until a restart: before PostgreSQL 14, a reload cannot remove this setting",
		)
	default:
		err = settings.SetStandby(c, c.DataDir)
	}
	if err != nil {
		i.Close()
		return nil, 0, err
	}
	return i, v.StartupPID, nil
}

// replayState is the state of a standby that was cut off, at one moment.
type replayState struct {
	atRest bool
	// receives says that a WAL receiver exists.
	receives bool
	// end is where the standby's WAL ends. replayed is the end of the last record that was
	// replayed. received is where the WAL of the last stream ends.
	end, replayed, received wal.LSN
	// waitingFor is what the startup process waits for. It is empty if the process is working.
	waitingFor string
	paused     bool
	at         time.Time
}

// readReplayState reads the state of the startup process, and terminates a WAL receiver if there
// still is one.
//
// The standby is at rest if two things are true during the whole check: the startup process slept
// in the wait event RecoveryRetrieveRetryInterval, and it had handled every SIGHUP. Before this
// wait, the startup process has searched the archive, pg_wal and the stream for the next record
// without success, and the WAL receiver has stopped. A WAL receiver that was requested but has not
// begun yet ends as soon as it begins.
//
// Before the startup process requests another receiver or runs restore_command, it reads its
// settings. They contain neither an upstream nor a restore_command any more. So no WAL can arrive.
// A WAL receiver flushes its WAL before it reports that it has stopped. So the end of the WAL is
// known: it is the end of the last complete record, or the end of the WAL received after that
// record.
func readReplayState(ctx context.Context, i *instance.Session, startup int) (replayState, error) {
	first := instance.ReadSleepStates([]int{startup})
	row, err := i.QueryRow(ctx, `SELECT
 (SELECT count(*) FROM pg_stat_get_wal_receiver() w WHERE w.pid IS NOT NULL),
 (SELECT max(pid) FROM pg_stat_get_activity(NULL) WHERE backend_type = 'walreceiver'),
 (SELECT coalesce(wait_event_type || ':' || wait_event, '') FROM pg_stat_get_activity(NULL)
   WHERE backend_type = 'startup' AND pid = `+strconv.Itoa(startup)+`),
 pg_is_in_recovery(), pg_is_in_recovery() AND pg_is_wal_replay_paused(),
 coalesce(pg_last_wal_receive_lsn(), '0/0'), coalesce(pg_last_wal_replay_lsn(), '0/0')`)
	if err != nil {
		return replayState{}, err
	}
	receivers, receiverPID, waitingFor := row[0], row[1], row[2]
	recovering, paused, received, replayed := row[3] == "t", row[4] == "t", row[5], row[6]
	if !recovering {
		return replayState{}, refusedErrorf("PostgreSQL is not recovering any more")
	}
	if err := terminateReceiver(i, receiverPID); err != nil {
		return replayState{}, err
	}
	slept := process.SleptThrough(first[startup], instance.ReadSleepStates([]int{startup})[startup])
	_, event, _ := strings.Cut(waitingFor, ":")
	out := replayState{waitingFor: waitingFor, paused: paused, at: time.Now()}
	out.receives = receivers != "0" || receiverPID != ""
	if slept && event == "RecoveryRetrieveRetryInterval" && !out.receives {
		children, err := process.ChildrenOf(startup)
		if err != nil {
			return replayState{}, err
		}
		out.atRest = len(children) == 0
	}
	if out.received, err = wal.ParseLSN(received); err == nil {
		out.replayed, err = wal.ParseLSN(replayed)
	}
	out.end = max(out.received, out.replayed)
	return out, err
}

// terminateReceiver terminates the WAL receiver, if there is one. The startup process also does
// this, but only when it needs more WAL. pg_terminate_backend refuses to terminate a receiver.
func terminateReceiver(i *instance.Session, number string) error {
	if number == "" {
		return nil
	}
	pid, err := strconv.Atoi(number)
	if err != nil {
		return err
	}
	if st, err := procfs.ReadStat(pid); err != nil || st.Parent != i.Server.PID {
		return nil // the receiver has already ended
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); !errors.Is(err, syscall.ESRCH) {
		return err
	}
	return nil
}

// replayBlockade remembers the time since which the replay of a standby's WAL has been blocked.
type replayBlockade struct {
	// afterDelay says that the replay delay was suspended. There may then be hours of WAL to
	// replay, which is too long for an election.
	afterDelay bool

	end   wal.LSN
	since time.Time
}

// check returns an error if replay has been blocked for too long by something that may last.
func (w *replayBlockade) check(d replayState) error {
	blocked := w.afterDelay || d.paused || blocksReplay(d.waitingFor)
	if !blocked || d.end != w.end || w.since.IsZero() {
		w.end, w.since = d.end, d.at
		return nil
	}
	if d.atRest || d.at.Sub(w.since) < blockedLimit {
		return nil
	}
	why := "replay does not continue (" + d.waitingFor + ")"
	switch {
	case d.paused:
		why = "replay is paused"
	case !blocksReplay(d.waitingFor):
		why = "replay takes long after a replay delay"
	}
	return refusedErrorf("standby is detached, but the end of its WAL is not known: %s", why)
}

// blocksReplay reports whether the startup process waits for queries to end, or for time to pass.
func blocksReplay(wait string) bool {
	kind, event, _ := strings.Cut(wait, ":")
	return kind == "Lock" || kind == "BufferPin" || strings.HasPrefix(event, "RecoveryConflict") ||
		event == "RecoveryPause" || event == "RecoveryApplyDelay"
}

// answerDetach returns the answer to Detach for a server that was started detached.
func (s *Server) answerDetach(b *settings.DetachedStart) *pluginv1.DetachResponse {
	return &pluginv1.DetachResponse{
		Lsn:              uint64(b.End.Flushed()),
		Timeline:         b.End.Timeline,
		DoneAtBoottimeNs: s.observer.NoteWorkDone(),
	}
}

// pollReplay looks at the replay of a standby until done returns true, and returns the last look.
func pollReplay(ctx context.Context, i *instance.Session, done func(look replayState, waited time.Duration) (bool, error)) (look replayState, err error) {
	v, err := i.ReadSettings(ctx)
	if err != nil {
		return look, err
	}
	began := time.Now()
	err = instance.Poll(ctx, time.Millisecond, func() (bool, error) {
		if look, err = readReplayState(ctx, i, v.StartupPID); err != nil {
			return false, err
		}
		return done(look, time.Since(began))
	})
	return look, err
}
