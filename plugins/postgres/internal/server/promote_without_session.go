// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// A standby may accept no session as long as it is a standby. There are three reasons. It may never
// become ready for connections if a transaction with more than 64 subtransactions was running when
// its recovery began. It may have replayed a lock on pg_authid. All of its connections may be in
// use. A failover controls such a server with files and signals.

// tryConnectLimit is how long a failover waits for a session before it continues without one.
const tryConnectLimit = 2 * time.Second

// tryConnect connects to the running server as Spare.Connect does, but gives up soon if the server
// accepts no session.
func (s *Server) tryConnect(ctx context.Context, c *config.Config) (*instance.Session, error) {
	short, cancel := context.WithTimeoutCause(ctx, tryConnectLimit, fmt.Errorf("no session within %s", tryConnectLimit))
	defer cancel()
	return s.spare.Connect(short, c)
}

// stopToDetach stops a standby that could not be detached by a session. A stopped standby receives
// no WAL. Its files no longer name an upstream, and they show where its WAL ends. Clients that read
// from the standby lose their connections, but that is less bad than an outage.
func (s *Server) stopToDetach(ctx context.Context, c *config.Config, why error) error {
	if _, wait := session.NotReady(why); wait {
		return why // the server is starting or stopping and may soon answer, so the supervisor decides what to do next
	}
	state, _, err := datadir.ReadState(c.DataDir)
	if err != nil {
		return errors.Join(why, err)
	}
	if state == datadir.InProduction || !datadir.HasStandbySignal(c.DataDir) {
		return why // the server may be a primary
	}
	s.log.Warn("running standby could not be detached, and pgvigil stops postgresql", "reason", why)
	if err := (launch.Shutdown{}).Stop(ctx, c, func(string) {}); err != nil {
		return errors.Join(why, err)
	}
	return s.detachStopped(c)
}

// promoteWithoutSession promotes a server that accepts no session, with a file and a signal, as
// pg_ctl does.
//
// The server must have been started detached, with the synchronous_standby_names that was asked
// for. Then each of its processes has had this value from the beginning. The server has also
// received nothing since it was started. So none of its walsenders has sent the beginning of a
// record whose rest never came: see pgconf.BlockingSyncNames.
func (s *Server) promoteWithoutSession(
	ctx context.Context,
	c *config.Config,
	req *pluginv1.PromoteRequest,
	p *progress,
) error {
	m, err := instance.Find(c)
	if err != nil {
		return err
	}
	b := s.settings.FindDetachedStart(c, m)
	switch {
	case b == nil:
		return refusedErrorf("PostgreSQL accepts no connections, and was not started as a standby without a leader")
	case b.SyncNamesChanged || b.SyncNames != req.GetSynchronousStandbyNames():
		return refusedErrorf("PostgreSQL accepts no connections, and was started with other synchronous_standby_names")
	}
	if err := instance.Poll(ctx, 5*time.Millisecond, func() (bool, error) { return b.HasBegunRecovery(c), s.requireStillRunning(c, m) }); err != nil {
		return err
	}
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	if err != nil {
		return err
	}
	if err := s.noteUnconfirmedClaim(ctx, c, req, b.End.LSN); err != nil {
		return err
	}
	if err := reserveTimelines(c, max(k.LastTimeline(), b.End.Timeline), req.GetMinTimeline()); err != nil {
		return err
	}
	s.inheritArchiving(ctx, c)
	p.setPhase("promoting", "without a session")
	s.log.Warn("postgresql accepts no connections, and pgvigil promotes postgresql by a signal", "pid", m.PID)
	if err := s.signalPromotion(ctx, c, m); err != nil {
		return err
	}
	if err := s.confirmByFork(c); err != nil {
		return err
	}
	i := s.connectAfterOpening(ctx, c)
	if i == nil {
		return nil // PostgreSQL has opened; the next Apply does the rest
	}
	defer i.Close()
	if err := s.settings.MoveSyncBarrier(ctx, i); err != nil {
		return err
	}
	return s.completePromotion(ctx, i, req) // this call also creates the slots
}

// connectAfterOpening connects to a server that was promoted just now. The server accepts sessions
// a moment later. If it does not, the result is nil.
func (s *Server) connectAfterOpening(ctx context.Context, c *config.Config) *instance.Session {
	short, cancel := context.WithTimeout(ctx, tryConnectLimit)
	defer cancel()
	var out *instance.Session
	_ = instance.Poll(short, time.Millisecond, func() (bool, error) {
		i, err := s.tryConnect(short, c)
		if _, wait := session.NotReady(err); wait {
			return false, nil
		}
		out = i
		return true, err
	})
	return out
}

// signalPromotion asks the postmaster for a promotion until PostgreSQL accepts writes. Before that,
// PostgreSQL replays all the WAL that it has, even if replay was paused or delayed.
func (s *Server) signalPromotion(ctx context.Context, c *config.Config, m datadir.Postmaster) error {
	const again = time.Second
	request := filepath.Join(c.DataDir, "promote")
	var asked time.Time
	return instance.Poll(ctx, 5*time.Millisecond, func() (bool, error) {
		if open, err := datadir.IsOpenPrimary(c.DataDir); open || err != nil {
			return open, err
		}
		if err := s.requireStillRunning(c, m); err != nil {
			return false, err
		}
		if time.Since(asked) < again {
			return false, nil
		}
		asked = time.Now()
		if _, err := os.Stat(request); errors.Is(err, fs.ErrNotExist) {
			if _, err := pgconf.WriteFile(c.OS, request, nil); err != nil {
				return false, fmt.Errorf("request for a promotion: %w", err)
			}
		}
		return false, syscall.Kill(m.PID, syscall.SIGUSR1)
	})
}

// requireStillRunning returns an error if this server is no longer the one that runs.
func (s *Server) requireStillRunning(c *config.Config, m datadir.Postmaster) error {
	now, running, err := datadir.FindPostmaster(c.DataDir)
	if err == nil && (!running || now.PID != m.PID || now.StartTicks != m.StartTicks) {
		_, logStart := s.observer.StartFailure()
		return refusedErrorf("PostgreSQL ended during its promotion: %s", launch.LastFatal(c, logStart))
	}
	return err
}
