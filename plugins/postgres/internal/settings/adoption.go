// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Adopt keeps the settings of a server that somebody else started, and its pg_hba.conf and
// pg_ident.conf. It gets the paths of the files that the server reads.
func (s *Keeper) Adopt(ctx context.Context, i *instance.Session, configFile, hbaFile, identFile string) error {
	elsewhere := !sameFile(configFile, filepath.Join(i.Config.DataDir, "postgresql.conf"))
	if elsewhere || !pgconf.HasPgvigilConfig(i.Config) {
		found, err := foundSettings(ctx, i)
		if err != nil {
			return err
		}
		if err := pgconf.AdoptSettings(i.Config, found, hbaFile, identFile); err != nil {
			return err
		}
		if err := s.RecheckSite(ctx); err != nil {
			return err
		}
	}
	if s.Intent().ConfigElsewhere == elsewhere {
		return nil
	}
	_, err := s.Change(i.Config, func(in *pgconf.Intent) { in.ConfigElsewhere = elsewhere })
	return err
}

func sameFile(a, b string) bool {
	x, err := os.Stat(a)
	if err != nil {
		return false
	}
	y, err := os.Stat(b)
	return err == nil && os.SameFile(x, y)
}

// foundSettings returns the settings of the server's files and of its command line, without those
// that a cluster cannot work with.
func foundSettings(ctx context.Context, i *instance.Session) (found []pgconf.Setting, err error) {
	sets, err := i.Query(ctx, `SELECT name, setting FROM pg_file_settings
 WHERE error IS NULL AND sourcefile NOT LIKE '%/postgresql.auto.conf' ORDER BY seqno;
SELECT name, current_setting(name) FROM pg_settings WHERE source = 'command line'`)
	if err != nil {
		return nil, err
	}
	for _, row := range append(sets[0], sets[1]...) {
		if config.WhyUnworkable(row[0], row[1]) == "" {
			found = append(found, pgconf.Setting{Name: row[0], Value: row[1]})
		}
	}
	return found, nil
}

// PreviewAdoption returns what an adoption of the server would change.
func PreviewAdoption(ctx context.Context, i *instance.Session) (*pluginv1.PreviewAdoptionResponse, error) {
	found, err := foundSettings(ctx, i)
	if err != nil {
		return nil, err
	}
	rows, err := i.Query(ctx, runningSettingsSQL+`;
SELECT pg_read_file(current_setting('data_directory') || '/postgresql.auto.conf', 0, 1000000, true),
 current_setting('config_file'), current_setting('hba_file');
SELECT array_to_string(database, ' '), array_to_string(user_name, ' ') FROM pg_hba_file_rules
 WHERE type LIKE 'host%' AND auth_method <> 'reject' AND error IS NULL`)
	if err != nil {
		return nil, err
	}
	auto, configFile, hbaFile := rows[1][0][0], rows[1][0][1], rows[1][0][2]
	after := pgconf.SettingsAfterAdoption(i.Config, found, auto)
	elsewhere := !sameFile(configFile, filepath.Join(i.Config.DataDir, "postgresql.conf"))
	out := &pluginv1.PreviewAdoptionResponse{}
	for _, row := range rows[0] {
		if change := newRunningSetting(row).changeTo(after, found, elsewhere); change != nil {
			out.Settings = append(out.Settings, change)
		}
	}
	if !sameFile(hbaFile, filepath.Join(i.Config.DataDir, "pg_hba.conf")) {
		out.MissingHbaLines = missingAccessLines(i.Config, rows[2])
	}
	return out, nil
}

// missingAccessLines returns the lines that other members need in a pg_hba.conf that pgvigil does
// not write. The rules are the rules for logins over the network in this file.
func missingAccessLines(c *config.Config, rules session.Rows) (lines []string) {
	for _, need := range []struct{ database, role string }{
		{"replication", c.Replication.Username}, {"postgres", c.Rewind.Username},
	} {
		allowed := slices.ContainsFunc(rules, func(rule []string) bool {
			databases, roles := strings.Fields(rule[0]), strings.Fields(rule[1])
			everywhere := need.database != "replication" && slices.Contains(databases, "all")
			return (everywhere || slices.Contains(databases, need.database)) &&
				(slices.Contains(roles, "all") || slices.Contains(roles, need.role))
		})
		if !allowed {
			lines = append(lines, "host "+need.database+" "+need.role+" all scram-sha-256")
		}
	}
	return lines
}

// runningSettingsSQL asks for the settings of a server: see newRunningSetting.
const runningSettingsSQL = `SELECT name, current_setting(name), setting, unit, vartype, boot_val,
 context = 'postmaster' OR source = 'command line'
 FROM pg_settings WHERE context <> 'internal' ORDER BY name`

// runningSetting is a setting of a running server.
type runningSetting struct {
	name string
	// shown is the value with its unit. value has no unit.
	shown, value string
	// unit is the unit of value. kind is the type of the parameter, such as "integer".
	unit, kind string
	// standard is PostgreSQL's default.
	standard string
	// fixed says that only a restart can change the value.
	fixed bool
}

func newRunningSetting(row []string) runningSetting {
	return runningSetting{row[0], row[1], row[2], row[3], row[4], row[5], row[6] == "t"}
}

// changeTo returns the change that an adoption makes, or nil if the value stays. The map has the
// settings after the adoption, and found has the settings in the files that the server read. If
// these files are elsewhere, the server continues to read them until it is restarted.
func (r runningSetting) changeTo(
	after map[string]string,
	found []pgconf.Setting,
	elsewhere bool,
) *pluginv1.SettingChange {
	value, set := after[strings.ToLower(r.name)]
	wasSet := slices.ContainsFunc(found, func(s pgconf.Setting) bool { return strings.EqualFold(s.Name, r.name) })
	switch {
	case set && r.equals(value):
		return nil
	case !set && (!wasSet || r.value == r.standard):
		return nil
	}
	_, managed := config.ManagedParameter(r.name)
	return &pluginv1.SettingChange{
		Name: r.name, Now: r.shown, Then: value, NeedsRestart: r.fixed || elsewhere && !managed,
	}
}
