// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// A standby that accepts sessions needs some settings to be at least as high as on its primary. A
// primary writes its own values into pg_control when it opens. So the values could never become
// lower. PostgreSQL does not check them with hot_standby=off. So the plugin starts the next leader
// with hot_standby=off and the lower values, and promotes it without a session.

// launchLowered starts PostgreSQL. If PostgreSQL does not start with lower settings, it is started
// with the former settings. Prepared transactions may need more, for example.
func (s *Server) launchLowered(ctx context.Context, c *config.Config, as startOptions, p *progress) error {
	if !s.settings.Intent().SettingsLowered {
		return s.launchWithFallback(ctx, c, as, p)
	}
	err := s.launchServer(ctx, c, as, p)
	var failed *notStartedError
	if !errors.As(err, &failed) {
		if err == nil {
			s.settings.SaveStartedSettings(c)
		}
		return err
	}
	s.log.Error("postgresql does not start with lower settings, and keeps its old settings", "reason", failed.why)
	if err := errors.Join(waitForLauncherEnd(ctx, c), s.restoreRaisedSettings(ctx, c)); err != nil {
		return err
	}
	return s.launchWithFallback(ctx, c, as, p)
}

// restoreRaisedSettings prepares a start with the settings that the last primary had.
func (s *Server) restoreRaisedSettings(ctx context.Context, c *config.Config) error {
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	if err != nil {
		return err
	}
	least, err := s.settings.SettingsToRaise(c, k)
	if err != nil {
		return err
	}
	_, err = s.settings.Change(c, func(in *pgconf.Intent) { in.RaisedSettings, in.SettingsLowered = least, false })
	return err
}
