// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/rewind"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Start implements the service. If the call is cancelled, a server that is starting continues to
// start. The next Start waits for this server, and Stop stops it.
func (s *Server) Start(req *pluginv1.StartRequest, out stream) error {
	var upstream *pgconf.Peer
	if req.GetUpstream() != nil {
		p, err := parsePeer(req.GetUpstream())
		if err != nil {
			return err
		}
		upstream = &p
	}
	return s.runAdmitted(out, req.GetEpoch(), func(ctx context.Context, c *config.Config, p *progress) error {
		as := startOptions{upstream, req.GetSynchronousStandbyNames(), upstream == nil && req.GetLeads()}
		if err := s.startServer(ctx, c, as, p); err != nil {
			return s.endStalledStart(ctx, c, err, p)
		}
		return s.settings.UseNewConfig(ctx, c)
	})
}

// startOptions says how a server is started: with which upstream, with which
// synchronous_standby_names, and whether it is promoted next.
type startOptions struct {
	upstream  *pgconf.Peer
	syncNames string
	leads     bool
}

func (s *Server) startServer(ctx context.Context, c *config.Config, as startOptions, p *progress) error {
	_, running, err := datadir.FindPostmaster(c.DataDir)
	if err != nil {
		return err
	}
	if running {
		return s.takeOverRunning(ctx, c, as.upstream, p)
	}
	if err := s.prepareStart(ctx, c, as); err != nil {
		return s.noteNotStarted(ctx, err)
	}
	err = s.launchLowered(ctx, c, as, p)
	if err == nil {
		s.settings.NoteSyncProofOfStart(ctx, c, s.tryConnect)
	}
	return err
}

func (s *Server) launchServer(ctx context.Context, c *config.Config, as startOptions, p *progress) error {
	var end datadir.WALEnd
	if as.upstream == nil {
		if end = s.walEndBeforeStart(ctx, p); ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	_, control, err := datadir.ReadState(c.DataDir)
	if err != nil {
		return err
	}
	in := s.settings.Intent()
	l, err := launch.Start(ctx, c, in.RaisedSettings, in.SettingsLowered)
	if err != nil {
		return s.noteNotStarted(ctx, err)
	}
	s.observer.SetStartFailure("", l.LogStart)
	before := settings.DetachedStart{
		SyncNames: as.syncNames, End: end, ControlWritten: control, AutoConfWritten: settings.AutoConfTime(c),
	}
	return s.awaitReady(ctx, c, launchedServer{l, as.upstream == nil, in.SettingsLowered, before}, p)
}

// rehearseUnitStart tests whether systemd can start PostgreSQL's unit, if PostgreSQL will run in
// this unit. After a success it does not repeat the test.
func (s *Server) rehearseUnitStart(ctx context.Context, c *config.Config) error {
	if !c.UseSystemd || s.rehearsed {
		return nil
	}
	if err := launch.RehearseStart(ctx, c); err != nil {
		return err
	}
	s.rehearsed = true
	return nil
}

// noteNotStarted notes why PostgreSQL was not started. The table of the members then shows the
// reason.
func (s *Server) noteNotStarted(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		_, logStart := s.observer.StartFailure()
		s.observer.SetStartFailure("PostgreSQL was not started: "+status.Convert(err).Message(), logStart)
	}
	return err
}

// takeOverRunning takes over a server that runs already.
func (s *Server) takeOverRunning(ctx context.Context, c *config.Config, upstream *pgconf.Peer, p *progress) error {
	if err := s.awaitReady(ctx, c, launchedServer{}, p); err != nil {
		return err
	}
	return s.setUpstream(ctx, c, upstream)
}

// prepareStart checks that nothing runs, and turns the data directory into that of a standby.
func (s *Server) prepareStart(ctx context.Context, c *config.Config, as startOptions) error {
	if err := s.checkStartable(ctx, c); err != nil {
		return err
	}
	if err := s.rehearseUnitStart(ctx, c); err != nil {
		return err
	}
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	if err != nil {
		return err
	}
	if as.upstream == nil && k.HasUnfinishedRestore(c.DataDir) {
		return refusedErrorf(
			"%s was restored, and PostgreSQL has not reached the point in time yet. Stop pgvigil, then run "+
				"%s --single -c hot_standby=off -c data_directory=%[1]s -D %[1]s postgres </dev/null",
			c.DataDir,
			c.ProgramPath("postgres"),
		)
	}
	if !k.WasShutDown() {
		s.createTablespaceDirs(ctx, c)
	}
	if err := datadir.RemoveStaleLockFiles(c); err != nil {
		return err
	}
	if aside, err := datadir.RenameStaleLabel(c); err != nil {
		return err
	} else if aside {
		s.log.Warn("backup_label of a former primary moved aside", "data_dir", c.DataDir)
	}
	if err := repairReservations(c, k); err != nil {
		return err
	}
	if removed, err := datadir.RemoveUnfinishedSegments(c.DataDir, k); err != nil {
		return err
	} else if len(removed) > 0 {
		s.log.Info("removed WAL that was received only in part, and that is there on the older timeline", "segments", removed)
	}
	if err := settings.SetStandby(c, c.DataDir); err != nil {
		return err
	}
	if err := s.settings.RecheckSite(ctx); err != nil {
		return err
	}
	least, err := s.settings.SettingsToRaise(c, k)
	if err != nil {
		return err
	}
	lowered := as.leads && s.settings.RemoveLowerable(least)
	_, err = s.settings.Change(c, func(in *pgconf.Intent) {
		useUpstream(c, in, as.upstream)
		in.StandbysKeptOut = as.upstream == nil && as.syncNames != ""
		in.SyncNames, in.RaisedSettings, in.ConfigElsewhere = as.syncNames, least, false
		in.StartedToLead, in.SettingsLowered, in.CommitsBlocked = as.leads, lowered, false
	})
	return err
}

func (s *Server) checkStartable(ctx context.Context, c *config.Config) error {
	if absent, err := datadir.IsAbsent(c.DataDir); err != nil || absent {
		return refusedErrorf("there is no data directory %s", c.DataDir)
	}
	version, err := datadir.ProgramVersion(ctx, c)
	if err != nil {
		return err
	}
	if err := datadir.CheckUsable(c.DataDir, int(version/10000), c.OS); err != nil {
		return err
	}
	if broken, err := datadir.Rewinding.IsSet(c); err != nil || broken {
		return refusedErrorf("%s", rewind.InterruptedMessage)
	}
	if err := waitForLauncherEnd(ctx, c); err != nil {
		return err
	}
	return requireNoProcesses(c)
}

// waitForLauncherEnd gives the launcher of a server that has just ended a moment to end, too.
func waitForLauncherEnd(ctx context.Context, c *config.Config) error {
	ctx, cancel := context.WithTimeoutCause(ctx, 2*time.Second, refusedErrorf("another launcher still runs"))
	defer cancel()
	return instance.Poll(ctx, 10*time.Millisecond, func() (bool, error) {
		_, there := launch.RunningLauncher(c.DaemonRunDir)
		return !there, nil
	})
}

// launchedServer is a server that this process has just started. If the server was started
// detached, before describes its files before the start. The zero value stands for a server that
// this process did not start.
type launchedServer struct {
	*launch.Launched
	startedDetached  bool
	keepsSessionsOut bool // the server accepts no sessions before its promotion
	before           settings.DetachedStart
}

// firstSessionLimit is how long a detached standby may take to accept a session after its recovery
// has begun. After that, the start is complete without a session. Such a standby can be promoted as
// it is, and may never accept a session before its promotion.
const firstSessionLimit = time.Second

// awaitReady waits until the server accepts read-only connections. It reads postmaster.pid to find
// out when a connection may succeed, and then connects. For a detached standby, see also
// firstSessionLimit.
func (s *Server) awaitReady(ctx context.Context, c *config.Config, n launchedServer, p *progress) error {
	began := time.Now()
	l := n.Launched
	var recovers time.Time
	var watch startWatch
	for {
		m, running, err := datadir.FindPostmaster(c.DataDir)
		if err != nil {
			return err
		}
		if running && n.startedDetached && s.settings.FindDetachedStart(c, m) == nil {
			s.settings.NoteDetachedStart(c, m, n.before)
		}
		if b := s.settings.FindDetachedStart(c, m); running && b != nil && b.HasBegunRecovery(c) {
			if recovers.IsZero() {
				recovers = time.Now()
			}
			if n.keepsSessionsOut || time.Since(recovers) > firstSessionLimit {
				return nil
			}
		}
		if running && (m.Status == "standby" || m.Status == "ready") {
			if s.answersLogin(ctx, c) {
				return nil
			}
		}
		if running && time.Since(began) > time.Second {
			p.setPhase("recovering", "")
		}
		if err := watch.check(ctx, s, c, m); err != nil {
			return err
		}
		if !running && l == nil {
			return refusedErrorf("PostgreSQL ended while it was starting")
		}
		if err := s.waitForNextCheck(ctx, l, time.Since(began)); err != nil {
			return err
		}
	}
}

// waitForNextCheck waits until it is time for the next check. It returns an error if the launcher
// has ended.
func (s *Server) waitForNextCheck(ctx context.Context, l *launch.Launched, waited time.Duration) error {
	var ended <-chan struct{}
	if l != nil {
		ended = l.Done
	}
	select {
	case <-ended:
		return s.startFailed(ctx, l)
	case <-time.After(min(500*time.Millisecond, max(5*time.Millisecond, waited/20))):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s *Server) startFailed(ctx context.Context, l *launch.Launched) error {
	why := launch.LastFatal(s.settings.Config(), l.LogStart)
	if why == "" {
		why = "no reason found in " + s.settings.Config().LogFile
	}
	s.observer.SetStartFailure("PostgreSQL did not start: "+why, l.LogStart)
	if meansDivergence(why) || needsOtherData(ctx, s.settings.Config()) {
		return status.Errorf(codes.OutOfRange, "PostgreSQL did not start: %s", why)
	}
	return &notStartedError{refusedErrorf("PostgreSQL did not start: %s", why), why}
}

// meansDivergence reports whether the server refused to start because its data have diverged from
// the timeline history that it must follow. Another start cannot change that.
func meansDivergence(why string) bool {
	return strings.Contains(why, "does not contain minimum recovery point") ||
		strings.Contains(why, "is not a child of this server's history")
}

// answersLogin reports whether the server answers a login. A refusal is an answer, too.
func (s *Server) answersLogin(ctx context.Context, c *config.Config) bool {
	short, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	i, err := s.spare.Connect(short, c)
	if err == nil {
		i.Close()
		return true
	}
	if _, wait := session.NotReady(err); wait || ctx.Err() != nil {
		return false
	}
	// A server that refuses the login, because of its roles or its pg_hba.conf, has started all the
	// same. The observer says why the server refuses.
	_, _, refused := session.ServerError(err)
	return refused
}

// walEndBeforeStart returns where the WAL on disk ends, or zero if that is not known. No process
// may run in the data directory.
func (s *Server) walEndBeforeStart(ctx context.Context, p *progress) datadir.WALEnd {
	var last *observe.Snapshot
	err := instance.Poll(ctx, 20*time.Millisecond, func() (done bool, err error) {
		if last, err = s.observer.Refresh(ctx); err != nil || !last.IsReadingWAL() {
			return true, err
		}
		p.setPhase("reading WAL", "")
		return false, nil
	})
	if err != nil || !last.State.GetEmpty() || last.State.GetLsn() == 0 {
		return datadir.WALEnd{}
	}
	return datadir.WALEnd{
		LSN: last.LastRecordEnd, Timeline: last.State.GetTimeline(), Fragment: wal.LSN(last.State.GetLsn()),
	}
}
