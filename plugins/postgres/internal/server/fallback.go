// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// earlyLimit is the time after a launch in which a failed start may be caused by the settings.
const earlyLimit = time.Minute

// notStartedError says that PostgreSQL ended while it was starting.
type notStartedError struct {
	error
	why string
}

// launchWithFallback starts PostgreSQL. If PostgreSQL ends at once, a setting may be the cause, for
// example if it needs more memory than the host has. The function first tries out the operator's
// lines and those of ALTER SYSTEM again, and starts PostgreSQL without the lines that PostgreSQL
// refuses. Then it starts PostgreSQL with the settings of the last successful start. If this fails,
// too, PostgreSQL stays down. Without the operator's settings it would run without TLS or archiving.
func (s *Server) launchWithFallback(ctx context.Context, c *config.Config, as startOptions, p *progress) error {
	began := time.Now()
	first := s.launchServer(ctx, c, as, p)
	var failed *notStartedError
	if !errors.As(first, &failed) || meansDivergence(failed.why) || time.Since(began) > earlyLimit {
		if first == nil {
			s.settings.SaveStartedSettings(c)
		}
		return first
	}
	before := s.settings.Site()
	now, err := pgconf.NextStartSettings(c, before)
	if err != nil {
		return first
	}
	site, auto := s.settings.TrySettingsAgain(ctx, c, before, now.Auto)
	if s.launchWithSite(ctx, c, as, p, site, auto) == nil {
		if len(site.Refused) > len(before.Refused) {
			s.settings.LogRefusedLines(site)
		}
		s.settings.SaveStartedSettings(c)
		return nil
	}
	if good, known := pgconf.LoadStartSettings(c); known {
		site, differs := before.RevertedTo(now, good, "PostgreSQL did not start: "+failed.why)
		if differs && s.launchWithSite(ctx, c, as, p, site, good.Auto) == nil {
			s.settings.LogRefusedLines(site)
			s.log.Error("postgresql did not start with its new settings, and runs with earlier settings", "reason", failed.why,
				"auto_conf", good.Auto)
			return nil
		}
	}
	s.observer.SetStartFailure("PostgreSQL did not start: "+failed.why, 0)
	return errors.Join(first, s.settings.ReplaceSite(c, before, now.Auto))
}

func (s *Server) launchWithSite(
	ctx context.Context,
	c *config.Config,
	as startOptions,
	p *progress,
	site pgconf.Site,
	auto []string,
) error {
	if err := waitForLauncherEnd(ctx, c); err != nil {
		return err
	}
	if err := s.settings.ReplaceSite(c, site, auto); err != nil {
		return err
	}
	return s.launchServer(ctx, c, as, p)
}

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
