// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// logInterval is how often the size of PostgreSQL's log is checked.
const logInterval = 30 * time.Second

// runBackgroundTasks does the work that no call asks for, until ctx ends.
func (s *Server) runBackgroundTasks(ctx context.Context) {
	tasks := backgroundTasks{logChecked: time.Now()}
	for last := range s.observer.Snapshots(ctx) {
		if last.IsRunning() {
			tasks.runDueTasks(ctx, s, last.State)
		}
	}
}

// backgroundTasks remembers what runBackgroundTasks has done, and when.
type backgroundTasks struct {
	primaryPID int32 // the last server that was a primary
	autoConf   autoConfWatch
	certs      certificateWatch
	delay      delayWatch
	silent     silentClients

	logChecked, settingsCompared time.Time
}

// runDueTasks does the work that is due while the server is in the state st.
func (b *backgroundTasks) runDueTasks(ctx context.Context, s *Server, st *pluginv1.ObserveResponse) {
	b.autoConf.checkIfChanged(ctx, s)
	b.certs.reloadIfChanged(s)
	b.silent.limitInBackground(ctx, s, int(st.GetPostmasterPid()))
	if time.Since(b.logChecked) > logInterval {
		b.logChecked = time.Now()
		s.limitLog()
	}
	if st.GetRole() == pluginv1.Role_ROLE_PRIMARY && st.GetPostmasterPid() != b.primaryPID {
		b.primaryPID = st.GetPostmasterPid()
		s.markPrimary()
		if err := s.confirmByFork(s.settings.Config()); err != nil { // the call may have ended before the promotion
			s.log.Warn("standbys are not let in", "error", err)
		}
		if !st.GetCheckpointed() { // also if the plugin was restarted after the promotion
			s.wait.Go(func() { s.checkpointAfterPromotion(ctx) })
		}
	}
	s.roles.Maintain(ctx, st, s.settings.Intent().Slots)
	b.delay.suspendIfNeeded(ctx, s, st)
	if st.GetRole() == pluginv1.Role_ROLE_STANDBY {
		if st.GetUpstream() != "" {
			s.settings.KeepDetached()
		}
		s.settings.RestoreStandbySignal()
	}
	if st.GetReplayPaused() && time.Since(b.settingsCompared) > lowSettingsInterval {
		b.settingsCompared = time.Now()
		s.endIfSettingsTooLow(ctx)
	}
}

func (s *Server) limitLog() {
	if err := launch.LimitLog(s.settings.Config(), launch.LogLimit); err != nil {
		s.log.Warn("log of postgresql could not be shortened", "error", err)
	}
}

// markPrimary marks the data directory as that of a primary. It also removes the mark for a
// backup_label of a clone or a rewind, because PostgreSQL has used that file by then.
func (s *Server) markPrimary() {
	err := errors.Join(
		datadir.Promoted.Set(s.settings.Config(), s.settings.Config().DataDir),
		datadir.Labelled.Clear(s.settings.Config()),
	)
	if err != nil {
		s.log.Warn("data directory not marked as that of a primary", "error", err)
	}
}

// checkpointAfterPromotion uses a session of its own, because other calls may need the kept session
// meanwhile.
func (s *Server) checkpointAfterPromotion(ctx context.Context) {
	i, err := instance.Open(ctx, s.settings.Config())
	if err == nil {
		defer i.Close()
		_, err = i.Query(ctx, "CHECKPOINT")
	}
	if err != nil {
		s.log.Warn("checkpoint after the promotion failed", "error", err)
	}
	s.observer.Wake()
}

// autoConfWatch watches postgresql.auto.conf, which others write. If PostgreSQL refuses one line of
// that file, no other setting comes into force either, not even pgvigil's own.
type autoConfWatch struct {
	checkedVersion time.Time
	busy           atomic.Bool
}

// checkIfChanged starts a check in the background if the file has changed since the last check.
func (w *autoConfWatch) checkIfChanged(ctx context.Context, s *Server) {
	c := s.settings.Config()
	version := settings.AutoConfTime(c)
	if version.IsZero() || version.Equal(w.checkedVersion) || !w.busy.CompareAndSwap(false, true) {
		return
	}
	w.checkedVersion = version
	s.wait.Go(func() {
		defer w.busy.Store(false)
		if err := s.settings.CheckAutoConf(ctx, c); err != nil {
			s.log.Warn("postgresql.auto.conf could not be tested", "error", err)
		}
	})
}
