// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
)

// IsWrittenByPgvigil reports whether pgvigil writes all of a configuration file. It gets the name
// of the file in the data directory.
func IsWrittenByPgvigil(name string) bool {
	return slices.Contains([]string{"postgresql.conf", siteFile, "pg_hba.conf", "pg_ident.conf"}, name)
}

// WriteConfigFiles writes the configuration files into dir, which is or becomes the data directory.
// It reports whether a file changed.
//
// Files that pgvigil did not write are kept. A postgresql.conf is kept as postgresql.base.conf, and
// its settings still apply unless pgvigil or the configuration overrules them. If there is a
// postgresql.base.conf already, it is kept as postgresql.found.conf, which PostgreSQL does not
// read. A pg_hba.conf and a pg_ident.conf are kept as pg_hba.base.conf and pg_ident.base.conf.
// Their lines apply as long as the configuration has none.
func WriteConfigFiles(c *config.Config, dir string, in Intent) (changed bool, err error) {
	err = errors.Join(
		setUnreadableAside(c, dir),
		keepForeignConfig(c, dir),
		keepForeignFile(c, filepath.Join(dir, "pg_hba.conf"), filepath.Join(dir, hbaBase)),
		keepForeignFile(c, filepath.Join(dir, "pg_ident.conf"), filepath.Join(dir, identBase)),
	)
	if err != nil {
		return false, err
	}
	site := in.Site
	if site == nil {
		read, err := ReadSite(c, dir)
		if err != nil {
			return false, err
		}
		stored := LoadSite(c)
		read.RefuseLines(stored.RefusalReasons())
		read.WorkingHBA = stored.WorkingHBA
		site = &read
	}
	files := []struct{ path, content string }{
		{filepath.Join(dir, "pg_hba.conf"), renderHBA(c, *site, in)},
		{filepath.Join(dir, "pg_ident.conf"), renderIdent(c, *site)},
		{filepath.Join(dir, siteFile), siteHeader + standbyInclude + strings.Join(append(site.AcceptedLines(Settings), ""), "\n")},
		{filepath.Join(dir, "postgresql.conf"), renderPostgresConf(c, in)},
	}
	if changed, err = writeStandbyTimeouts(c, dir); err != nil {
		return false, err
	}
	for _, f := range files {
		did, err := WriteFile(c.OS, f.path, []byte(f.content))
		if err != nil {
			return changed, err
		}
		changed = changed || did
	}
	did, err := updateAutoConf(c, dir, in)
	return changed || did, err
}

// LastWriteTime returns the time of the last change to a file that PostgreSQL reads at a reload.
func LastWriteTime(c *config.Config) time.Time {
	var newest time.Time
	for _, name := range []string{"postgresql.conf", siteFile, standbyFile, autoFile, "pg_hba.conf", "pg_ident.conf"} {
		if info, err := os.Stat(filepath.Join(c.DataDir, name)); err == nil && info.ModTime().After(newest) {
			newest = info.ModTime()
		}
	}
	return newest
}

// WritePasswords writes the password file. PostgreSQL's programs need the file even before there is
// a data directory.
func WritePasswords(c *config.Config) error {
	_, err := WriteFile(c.OS, c.PassFile, []byte(renderPassFile(c)))
	return err
}

// keepForeignConfig keeps a copy of a postgresql.conf that pgvigil did not write. If
// postgresql.base.conf exists, another supervisor wrote both files, and its postgresql.conf
// includes postgresql.base.conf. If the copy got the name postgresql.base.conf, the file would
// include itself. So the copy gets another name.
func keepForeignConfig(c *config.Config, dir string) error {
	aside := filepath.Join(dir, baseFile)
	if _, err := os.Stat(aside); err == nil {
		aside = filepath.Join(dir, foundFile)
	}
	return keepForeignFile(c, filepath.Join(dir, "postgresql.conf"), aside)
}

// keepForeignFile copies a file to aside, unless pgvigil wrote the file.
func keepForeignFile(c *config.Config, path, aside string) error {
	raw, err := readIfExists(path)
	if err != nil || raw == "" || strings.HasPrefix(raw, header) {
		return err
	}
	_, err = WriteFile(c.OS, aside, []byte(raw))
	return err
}

// setUnreadableAside renames the files that PostgreSQL's account cannot read. For example, root may
// have replaced a file with mv. PostgreSQL does not start with such a file, and ignores every
// change of its settings.
func setUnreadableAside(c *config.Config, dir string) error {
	var failed error
	for _, name := range []string{"postgresql.conf", autoFile, "pg_hba.conf", "pg_ident.conf"} {
		if path := filepath.Join(dir, name); c.OS.IsKeptFrom(path) {
			failed = errors.Join(failed, os.Rename(path, path+".unreadable"))
		}
	}
	return failed
}

// updateAutoConf removes the parameters that pgvigil manages from postgresql.auto.conf, and values
// with which no cluster works. ALTER SYSTEM may have written them there, and there they would
// overrule postgresql.conf. An archive_command stays if the configuration has none. Otherwise WAL
// would pile up. A server that was started with a postgresql.conf elsewhere does not read pgvigil's
// file. For such a server the managed settings are written into postgresql.auto.conf, which every
// server reads. A line that suspends the replay delay is also written there, if the intent says so.
func updateAutoConf(c *config.Config, dir string, in Intent) (changed bool, err error) {
	path := filepath.Join(dir, "postgresql.auto.conf")
	raw, err := readIfExists(path)
	if err != nil {
		return false, err
	}
	want := withReplayDelay(withoutManaged(c, raw))
	if in.ConfigElsewhere {
		mine := managedSettings(c, in)
		delete(mine, "data_directory") // PostgreSQL ignores this setting in postgresql.auto.conf
		want += formatSettings(mine)
	}
	if in.DelaySuspended {
		want = withoutReplayDelay(want)
	}
	if want == raw {
		return false, nil
	}
	err = replaceContent(c.OS, path, raw, want)
	if errors.Is(err, errChanged) {
		return updateAutoConf(c, dir, in) // otherwise a change by ALTER SYSTEM would be lost
	}
	return err == nil, err
}

// IsOverruled reports whether postgresql.auto.conf overrules parameters that pgvigil manages, or
// has values with which no cluster works. It is false for a server whose postgresql.conf pgvigil
// did not write.
func IsOverruled(c *config.Config) bool {
	auto, err := readIfExists(filepath.Join(c.DataDir, autoFile))
	return err == nil && HasPgvigilConfig(c) && withoutManaged(c, auto) != auto
}

// withoutManaged removes the lines for which a postgresql.auto.conf must not overrule pgvigil.
//
// Example: the documentation of PostgreSQL recommends wal_level = minimal and max_wal_senders = 0
// for loading much data. After the next restart, no standby could follow such a primary.
func withoutManaged(c *config.Config, text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		name := ParameterName(line)
		if !isManaged(c, name) && config.WhyUnworkable(name, parameterValue(line)) == "" {
			b.WriteString(line)
		}
	}
	return b.String()
}
