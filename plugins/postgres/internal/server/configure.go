// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/roles"
	"github.com/pgvigil/pgvigil/plugins/sdk"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Validate checks a configuration and changes nothing.
func (s *Server) Validate(ctx context.Context, in sdk.Config) []*pluginv1.Diagnostic {
	c, found := config.Resolve(in)
	if sdk.HasErrors(found) {
		return found
	}
	found = append(found, roles.PlainPasswordWarnings(ctx, c)...)
	return append(found, s.settings.Validate(ctx, c)...)
}

// Configure puts a configuration into force. The first call also starts the observation. The files
// of a running server are updated by the next Apply. A plugin that only examines the host observes
// nothing and writes nothing.
func (s *Server) Configure(ctx context.Context, in sdk.Config) []*pluginv1.Diagnostic {
	c, found := config.Resolve(in)
	if sdk.HasErrors(found) {
		return found
	}
	if in.Examine {
		s.settings.UseUnchecked(c)
		return found
	}
	before := s.settings.Config()
	if before != nil && (before.DataDir != c.DataDir || before.StateDir != c.StateDir) {
		return append(
			found,
			sdk.Errorf(
				sdk.Path("data_dir"),
				"data directory moved",
				"data_dir and the state directory cannot change while the plugin runs: stop pgvigild first.",
			),
		)
	}
	if err := launch.CheckUnitConfig(c); err != nil {
		return append(found, sdk.Errorf(sdk.Path("manage"), "no unit for this run_dir", "%v.", err))
	}
	if err := grantDirectoryAccess(c); err != nil {
		return append(found, sdk.Errorf(nil, "directories cannot be used", "%v.", err))
	}
	if err := s.settings.WritePasswords(c); err != nil {
		return append(found, sdk.Errorf(sdk.Path("pgpass"), "password file cannot be written", "%v.", err))
	}
	if before == nil {
		if d := s.loadState(c); d != nil {
			return append(found, d)
		}
		if err := s.settings.RestoreCertificates(c); err != nil {
			s.log.Warn("own certificates not restored; the next start tries again", "error", err)
		}
	}
	if err := s.settings.UseConfig(ctx, c); err != nil {
		return append(found, sdk.Errorf(nil, "settings cannot be read or stored", "%v.", err))
	}
	// Before the new configuration was in force, another call may have written the former passwords
	// again.
	if err := s.settings.WritePasswords(c); err != nil {
		return append(found, sdk.Errorf(sdk.Path("pgpass"), "password file cannot be written", "%v.", err))
	}
	s.spare.Close()
	if before == nil {
		s.startBackground()
	}
	s.observer.RecheckSettings()
	return found
}

// loadState loads the state that earlier processes of the plugin stored.
func (s *Server) loadState(c *config.Config) *pluginv1.Diagnostic {
	epochs, err := sdk.OpenEpochs(c.StatePath("epoch"))
	if err == nil {
		err = s.settings.Load(c)
	}
	if err != nil {
		return sdk.Errorf(nil, "state cannot be read", "%v.", err)
	}
	if err := roles.RememberFirstPassword(c); err != nil { // a full disk must not prevent the start
		s.log.Warn("a change of the replication password may go unnoticed", "error", err)
	}
	s.epochs = epochs
	return nil
}

// startBackground starts the goroutines that run until Close.
func (s *Server) startBackground() {
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	s.wait.Go(func() { s.observer.Run(ctx) })
	s.wait.Go(func() { s.runBackgroundTasks(ctx) })
	s.wait.Go(func() { s.settings.Guard(ctx) })
	s.wait.Go(func() { s.guardReplication(ctx) })
	s.wait.Go(func() { s.slots.Run(ctx) })
	s.wait.Go(func() { s.keepWAL(ctx) })
	s.wait.Go(func() { s.watchHostFiles(ctx) })
	s.wait.Go(func() { s.watchRestoreCommand(ctx) })
}

// Health reports whether the observation still works. The text says what was observed, or what is
// wrong.
func (s *Server) Health(context.Context) (bool, string) {
	last, _ := s.observer.LastSnapshot()
	switch {
	case s.settings.Config() == nil:
		return false, "not configured"
	case last == nil:
		return true, "not observed yet"
	case time.Since(last.At) > 15*time.Second:
		return false, "no new report about PostgreSQL since " + last.At.UTC().Format(time.RFC3339)
	}
	return true, last.State.GetStatus().String() + " " + last.State.GetRole().String()
}

// Close ends the goroutines of the plugin. PostgreSQL keeps running.
func (s *Server) Close(context.Context) error {
	if s.cancel != nil {
		s.cancel()
		s.wait.Wait()
	}
	s.spare.Close()
	return nil
}
