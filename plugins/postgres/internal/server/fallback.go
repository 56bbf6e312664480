// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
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
			s.saveStartedSettings(c)
		}
		return first
	}
	before := s.currentSite()
	now, err := pgconf.NextStartSettings(c, before)
	if err != nil {
		return first
	}
	site, auto := s.trySettingsAgain(ctx, c, before, now.Auto)
	if s.launchWithSite(ctx, c, as, p, site, auto) == nil {
		if len(site.Refused) > len(before.Refused) {
			s.logRefusedLines(site)
		}
		s.saveStartedSettings(c)
		return nil
	}
	if good, known := pgconf.LoadStartSettings(c); known {
		site, differs := before.RevertedTo(now, good, "PostgreSQL did not start: "+failed.why)
		if differs && s.launchWithSite(ctx, c, as, p, site, good.Auto) == nil {
			s.logRefusedLines(site)
			s.log.Error("postgresql did not start with its new settings, and runs with earlier settings", "reason", failed.why,
				"auto_conf", good.Auto)
			return nil
		}
	}
	s.setTrouble("PostgreSQL did not start: "+failed.why, 0)
	return errors.Join(first, s.rewriteFiles(c, before, now.Auto))
}

// trySettingsAgain returns the operator's lines and the lines of postgresql.auto.conf without those
// that PostgreSQL refuses now. PostgreSQL may refuse more lines than before. That happens when a
// file is gone that a line refers to, such as a library, a certificate, or a list of users.
func (s *Server) trySettingsAgain(
	ctx context.Context,
	c *config.Config,
	site pgconf.Site,
	auto []string,
) (pgconf.Site, []string) {
	all := pgconf.Site{Lines: slices.Concat(site.Lines, autoLines(auto))}
	why, err := trySettings(ctx, c, all, earlyLimit) // without a result, PostgreSQL may not start at all
	if err != nil {
		s.log.Warn("settings could not be tested completely after the failed start", "error", err)
	}
	site.Refused = slices.Clone(site.Refused)
	site.RefuseLines(why)
	refused := maps.Clone(why)
	maps.DeleteFunc(refused, func(l pgconf.Line, _ string) bool { return !slices.Contains(autoLines(auto), l) })
	return site.WithAutoRefusals(refused), withoutRefused(auto, why)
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
	if err := s.rewriteFiles(c, site, auto); err != nil {
		return err
	}
	return s.launchServer(ctx, c, as, p)
}

// rewriteFiles writes the files by the given site, and the given lines into postgresql.auto.conf.
// It logs no refused lines, because it is not known yet whether they are the cause of the trouble.
func (s *Server) rewriteFiles(c *config.Config, site pgconf.Site, auto []string) error {
	s.mu.Lock()
	s.site, s.checkedSite = &site, &site
	s.mu.Unlock()
	s.observer.SetWarning("access rules", site.AccessWarning())
	if err := site.Save(c); err != nil {
		return err
	}
	if now, err := pgconf.NextStartSettings(c, site); err != nil || !slices.Equal(now.Auto, auto) {
		if err := errors.Join(err, pgconf.ReplaceAutoConf(c, auto)); err != nil {
			return err
		}
	}
	_, err := s.changeIntent(c, func(*pgconf.Intent) {})
	return err
}

// currentSite returns the operator's settings by which files are written.
func (s *Server) currentSite() pgconf.Site {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.site == nil {
		return pgconf.Site{}
	}
	return *s.site
}

// saveStartedSettings saves the settings that PostgreSQL has just started with.
func (s *Server) saveStartedSettings(c *config.Config) {
	now, err := pgconf.NextStartSettings(c, s.currentSite())
	if err == nil {
		err = now.Save(c)
	}
	if err != nil {
		s.log.Warn("settings of this start not saved", "error", err)
	}
}

// EnvironmentChanged implements observe.Source.
func (o observerSource) EnvironmentChanged() bool {
	c := o.Config()
	started, known := pgconf.LoadStartSettings(c)
	return known && !slices.Equal(started.Environment, c.OS.Environment)
}
