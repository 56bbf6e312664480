// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/trial"
	"github.com/pgvigil/pgvigil/plugins/sdk"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// trialLimit is how long PostgreSQL may take to check the operator's settings. After that time, the
// settings are used unchecked. If a start or a reload then fails because of them, that is noticed
// later.
const trialLimit = 10 * time.Second

// checkSite finds out which of the operator's settings and which lines of pg_hba.conf and
// pg_ident.conf PostgreSQL refuses. If the lines have not changed since the last check, the
// function returns the result of that check. If again is true and a line was refused, the lines are
// checked once more.
func (s *Keeper) checkSite(ctx context.Context, c *config.Config, again bool) (pgconf.Site, error) {
	site, err := pgconf.ReadSite(c, c.DataDir)
	if err != nil {
		return site, err
	}
	s.mu.Lock()
	before := s.checkedSite
	if s.site != nil && s.site.Fingerprint == site.Fingerprint {
		before = s.site // the last check may have been about settings that were never used
	}
	s.mu.Unlock()
	if before == nil {
		stored := pgconf.LoadSite(c)
		before = &stored
	}
	if before.Fingerprint == site.Fingerprint && (len(before.Refused) == 0 || !again) {
		site.Refused, site.Substitutes, site.WorkingHBA = before.Refused, before.Substitutes, before.WorkingHBA
		return site, nil
	}
	why, err := trySettings(ctx, c, site, trialLimit)
	if err != nil {
		s.log.Warn("settings could not be tested completely before use", "error", err)
		site.RefuseLines(before.RefusalReasons())
	}
	site.RefuseLines(why)
	site.WorkingHBA = lastWorkingHBA(ctx, c, site)
	if !site.RefusesHBA() {
		site.NoteWorkingHBA(err == nil)
	}
	s.mu.Lock()
	s.checkedSite = &site
	s.mu.Unlock()
	return site, nil
}

// lastWorkingHBA returns the last rules for pg_hba.conf that were in use as a whole. It returns nil
// if they are needed and PostgreSQL refuses them too, for example after an upgrade.
func lastWorkingHBA(ctx context.Context, c *config.Config, site pgconf.Site) []string {
	rules := pgconf.LoadSite(c).WorkingHBA
	if len(rules) == 0 || !site.RefusesHBA() {
		return rules
	}
	var alone pgconf.Site
	for _, text := range rules {
		alone.Lines = append(alone.Lines, pgconf.Line{File: pgconf.HBA, Text: text})
	}
	if refused, _ := trySettings(ctx, c, alone, trialLimit); len(refused) > 0 {
		return nil
	}
	return rules
}

// RecheckChangedHBA checks the rules for pg_hba.conf again if a file has changed that they need. So
// the last working rules are the latest ones, and a missing file is reported before the next start.
func (s *Keeper) RecheckChangedHBA(ctx context.Context, c *config.Config) error {
	now, err := pgconf.ReadSite(c, c.DataDir)
	before := s.Site()
	if err != nil || now.HasSameHBA(before) {
		return err
	}
	if err := s.RecheckSite(ctx); err != nil {
		return err
	}
	if slices.Equal(s.Site().AcceptedLines(pgconf.HBA), before.AcceptedLines(pgconf.HBA)) {
		return nil // it is the site's decision when PostgreSQL reads an edited file
	}
	return s.ChangeAndReload(s.Config(), keepIntent)
}

func trySettings(
	ctx context.Context,
	c *config.Config,
	site pgconf.Site,
	limit time.Duration,
) (map[pgconf.Line]string, error) {
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2) // leave enough time for the caller's answer on a slow machine
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	version, err := datadir.ProgramVersion(ctx, c)
	if err != nil {
		return nil, err
	}
	return trial.FindRefusedLines(ctx, c, int(version/10000), site.Lines)
}

// UseConfig checks the operator's settings in a configuration, and puts the configuration into
// force.
func (s *Keeper) UseConfig(ctx context.Context, c *config.Config) error {
	s.siteUse.Lock()
	defer s.siteUse.Unlock()
	if err := s.checkAndUseSite(ctx, c); err != nil {
		return err
	}
	s.UseUnchecked(c)
	return nil
}

// RecheckSite checks the files that are in the data directory now, together with the operator's
// settings in the configuration in force, and uses the result. If a rewind or a copy was interrupted,
// it first puts the host's own certificates back, because the settings name them.
func (s *Keeper) RecheckSite(ctx context.Context) error {
	if err := s.RestoreCertificates(s.Config()); err != nil {
		return err
	}
	s.siteUse.Lock()
	defer s.siteUse.Unlock()
	return s.checkAndUseSite(ctx, s.Config())
}

// checkAndUseSite checks the operator's settings and uses the result. The caller has locked
// siteUse.
func (s *Keeper) checkAndUseSite(ctx context.Context, c *config.Config) error {
	site, err := s.checkSite(ctx, c, false)
	if err != nil {
		return err
	}
	return s.useSite(c, site)
}

// useSite stores the result of a check, so that it applies to the files written from now on, and
// logs the lines that are left out. The caller has locked siteUse.
func (s *Keeper) useSite(c *config.Config, site pgconf.Site) error {
	s.mu.Lock()
	known := s.site != nil && s.site.Fingerprint == site.Fingerprint && len(s.site.Refused) == len(site.Refused)
	s.site, s.checkedSite = &site, &site
	s.mu.Unlock()
	s.observer.SetWarning("access rules", site.AccessWarning())
	if known {
		return nil
	}
	s.LogRefusedLines(site)
	return site.Save(c)
}

// LogRefusedLines logs the lines that are left out of the files.
func (s *Keeper) LogRefusedLines(site pgconf.Site) {
	for _, r := range site.Refused {
		s.log.Error("postgresql refuses a line of its configuration, and pgvigil leaves the line out",
			"file", r.File, "line", r.Text, "reason", r.Why)
	}
}

// UseNewConfig puts the operator's settings into force if Configure was called while PostgreSQL was
// started with the configuration used. The start has written its files with that configuration, and
// its fallback may have replaced the new settings by earlier ones.
func (s *Keeper) UseNewConfig(ctx context.Context, used *config.Config) error {
	now := s.Config()
	if now == used {
		return nil
	}
	if err := s.RecheckSite(ctx); err != nil {
		return err
	}
	_, err := s.ReloadIfChanged(now, keepIntent)
	return err
}

// refusalWarnings returns a warning for each refused line. If the line is from the configuration,
// the warning says where it stands there.
func refusalWarnings(c *config.Config, site pgconf.Site) []*pluginv1.Diagnostic {
	var out []*pluginv1.Diagnostic
	for _, r := range site.Refused {
		path, why := diagnosticPath(c, r.Line), strings.TrimSuffix(r.Why, ".")
		if config.IsFromCluster(path) {
			out = append(out, sdk.Warnf(path, "PostgreSQL refuses this", "%s: %s.", r.Text, why))
			continue
		}
		if r.File == pgconf.HBA {
			out = append(out, sdk.Warnf(path, "PostgreSQL refuses this", "%s: %s. %s.", r.Text, why, site.AccessWarning()))
			continue
		}
		out = append(out, sdk.Warnf(path, "PostgreSQL refuses this",
			"%s: %s. PostgreSQL runs without this line until the line is corrected.", r.Text, why))
	}
	return out
}

// diagnosticPath returns where a line stands in the configuration. It returns nil if the line is
// from a file that was found in the data directory.
func diagnosticPath(c *config.Config, l pgconf.Line) []string {
	list, name := c.HBA, "hba"
	switch l.File {
	case pgconf.Settings:
		name := pgconf.ParameterName(l.Text)
		if _, set := c.Parameters[name]; set {
			return c.ParameterPath(name)
		}
		return nil
	case pgconf.Ident:
		list, name = c.Ident, "ident"
	}
	if i := slices.Index(list, l.Text); i >= 0 {
		return sdk.Path(name, strconv.Itoa(i))
	}
	return nil
}

// RefusedSettings implements observe.Source.
func (s *Keeper) RefusedSettings() string {
	var out []string
	for _, r := range s.Site().Refused {
		out = append(out, r.Text+" ("+r.Why+")")
	}
	if len(out) == 0 {
		return ""
	}
	return "PostgreSQL runs without settings that it refuses: " + strings.Join(out, "; ")
}

// Site returns the operator's settings by which files are written.
func (s *Keeper) Site() pgconf.Site {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.site == nil {
		return pgconf.Site{}
	}
	return *s.site
}

// Validate returns warnings about the operator's settings in a configuration. It writes no file
// that PostgreSQL reads.
func (s *Keeper) Validate(ctx context.Context, c *config.Config) []*pluginv1.Diagnostic {
	site, err := s.checkSite(ctx, c, true)
	if err != nil {
		return []*pluginv1.Diagnostic{sdk.Warnf(sdk.Path("data_dir"), "files of the data directory cannot be read", "%v.", err)}
	}
	return append(delayWarnings(c, site), refusalWarnings(c, site)...)
}
