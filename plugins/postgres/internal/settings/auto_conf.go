// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// CheckAutoConf removes the settings that PostgreSQL refuses from postgresql.auto.conf, and logs
// them.
func (s *Keeper) CheckAutoConf(ctx context.Context, c *config.Config) error {
	now, err := pgconf.NextStartSettings(c, s.Site())
	if err != nil || len(now.Auto) == 0 {
		return err
	}
	why, err := trySettings(ctx, c, pgconf.Site{Lines: autoLines(now.Auto)}, trialLimit)
	if len(why) == 0 {
		return err
	}
	s.log.Error(
		"postgresql refuses settings in postgresql.auto.conf, and pgvigil removes these settings",
		"refused",
		fmt.Sprint(why),
	)
	if err := s.removeAutoLines(c, why); err != nil {
		return err
	}
	if err := s.noteAutoRefusals(c, why); err != nil {
		return err
	}
	return instance.Reload(c)
}

// noteAutoRefusals notes lines removed from postgresql.auto.conf among the refused lines.
func (s *Keeper) noteAutoRefusals(c *config.Config, why map[pgconf.Line]string) error {
	s.siteUse.Lock()
	defer s.siteUse.Unlock()
	return s.useSite(c, s.Site().WithAutoRefusals(why))
}

// removeAutoLines removes lines from postgresql.auto.conf. It reads the file again, because others
// may have changed it since the check.
func (s *Keeper) removeAutoLines(c *config.Config, refused map[pgconf.Line]string) error {
	s.files.Lock()
	defer s.files.Unlock()
	now, err := pgconf.NextStartSettings(c, s.Site())
	if err != nil {
		return err
	}
	return pgconf.ReplaceAutoConf(c, withoutRefused(now.Auto, refused))
}

// autoLines returns the lines of postgresql.auto.conf in the form in which PostgreSQL tries them
// out.
func autoLines(auto []string) []pgconf.Line {
	var lines []pgconf.Line
	for _, text := range auto {
		lines = append(lines, pgconf.Line{File: pgconf.Settings, Text: text})
	}
	return lines
}

func withoutRefused(auto []string, refused map[pgconf.Line]string) []string {
	return slices.DeleteFunc(slices.Clone(auto), func(text string) bool {
		_, out := refused[pgconf.Line{File: pgconf.Settings, Text: text}]
		return out
	})
}

// AutoConfTime returns when postgresql.auto.conf was last written, or the zero time.
func AutoConfTime(c *config.Config) time.Time {
	return pgconf.ModTime(c.DataDir, "postgresql.auto.conf")
}
