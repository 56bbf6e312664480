// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// TrySettingsAgain returns the operator's lines and the lines of postgresql.auto.conf without those
// that PostgreSQL refuses now. PostgreSQL may refuse more lines than before. That happens when a
// file is gone that a line refers to, such as a library, a certificate, or a list of users.
func (s *Keeper) TrySettingsAgain(
	ctx context.Context,
	c *config.Config,
	site pgconf.Site,
	auto []string,
) (pgconf.Site, []string) {
	all := pgconf.Site{Lines: slices.Concat(site.Lines, autoLines(auto))}
	why, err := trySettings(ctx, c, all, time.Minute) // without a result, PostgreSQL may not start at all
	if err != nil {
		s.log.Warn("settings could not be tested completely after the failed start", "error", err)
	}
	site.Refused = slices.Clone(site.Refused)
	site.RefuseLines(why)
	refused := maps.Clone(why)
	maps.DeleteFunc(refused, func(l pgconf.Line, _ string) bool { return !slices.Contains(autoLines(auto), l) })
	return site.WithAutoRefusals(refused), withoutRefused(auto, why)
}

// ReplaceSite writes the files by the given site, and the given lines into postgresql.auto.conf.
// It logs no refused lines, because it is not known yet whether they are the cause of the trouble.
func (s *Keeper) ReplaceSite(c *config.Config, site pgconf.Site, auto []string) error {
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
	_, err := s.Rewrite(c)
	return err
}

// SaveStartedSettings saves the settings that PostgreSQL has just started with.
func (s *Keeper) SaveStartedSettings(c *config.Config) {
	now, err := pgconf.NextStartSettings(c, s.Site())
	if err == nil {
		err = now.Save(c)
	}
	if err != nil {
		s.log.Warn("settings of this start not saved", "error", err)
	}
}

// EnvironmentChanged implements observe.Source.
func (s *Keeper) EnvironmentChanged() bool {
	c := s.Config()
	started, known := pgconf.LoadStartSettings(c)
	return known && !slices.Equal(started.Environment, c.OS.Environment)
}

// SettingsToRaise returns the settings that must be higher than configured, according to
// pg_control.
func (s *Keeper) SettingsToRaise(c *config.Config, k datadir.Control) (map[string]int, error) {
	now, err := pgconf.NextStartSettings(c, s.Site())
	out := map[string]int{}
	for name, least := range k.MinimumSettings {
		if least > configuredValue(now, name) {
			out[name] = least
		}
	}
	return out, err
}

// RemoveLowerable removes from least the settings that may be lower on a member that is to lead. It
// reports whether there were any.
func (s *Keeper) RemoveLowerable(least map[string]int) bool {
	before := len(least)
	site := s.Site()
	maps.DeleteFunc(least, func(name string, _ int) bool { return !isRefusedSetting(site, name) })
	return len(least) < before
}

// isRefusedSetting reports whether PostgreSQL refuses the operator's value of a parameter. A
// default is in force then, but nobody asked for that default.
func isRefusedSetting(site pgconf.Site, name string) bool {
	return slices.ContainsFunc(site.Refused, func(r pgconf.Refusal) bool {
		return r.File != pgconf.HBA && r.File != pgconf.Ident && pgconf.ParameterName(r.Text) == name
	})
}

// LoweredParameters implements observe.Source.
func (s *Keeper) LoweredParameters(has map[string]int) []string {
	site := s.Site()
	now, err := pgconf.NextStartSettings(s.Config(), site)
	if err != nil {
		return nil
	}
	var out []string
	for name, n := range has {
		if configuredValue(now, name) < n && !isRefusedSetting(site, name) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// configuredValue returns the value that the files give to a parameter.
func configuredValue(now pgconf.StartSettings, name string) int {
	if n, ok := now.IntValue(name); ok {
		return n
	}
	return builtinDefaults[name]
}

// builtinDefaults contains PostgreSQL's own defaults.
var builtinDefaults = map[string]int{
	"max_connections": 100, "max_worker_processes": 8, "max_wal_senders": 10,
	"max_prepared_transactions": 0, "max_locks_per_transaction": 64,
}
