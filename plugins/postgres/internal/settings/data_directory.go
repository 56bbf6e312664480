// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// The functions of this file take no lock. PrepareStandby, PrepareRewind and ClearStandby are for a
// directory in which no server runs, during the one long call that creates or rewinds it.

// PrepareStandby writes the files of a standby without an upstream into dir, which is or becomes
// the data directory.
func PrepareStandby(c *config.Config, dir string) error {
	if _, err := pgconf.WriteConfigFiles(c, dir, pgconf.Intent{}); err != nil {
		return err
	}
	return SetStandby(c, dir)
}

// PrepareRewind writes the files with restore_command, because pg_rewind may need this member's own
// older WAL from the archive.
func PrepareRewind(c *config.Config, source pgconf.Peer) error {
	source.StreamOnly = false
	_, err := pgconf.WriteConfigFiles(c, c.DataDir, pgconf.Intent{Upstream: &source})
	return err
}

// SetStandby makes PostgreSQL start as a standby in a data directory, whatever it was before.
func SetStandby(c *config.Config, dir string) error {
	if err := pgconf.RemoveIfExists(filepath.Join(dir, "recovery.signal")); err != nil {
		return err
	}
	path := filepath.Join(dir, "standby.signal")
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	_, err := pgconf.WriteFile(c.OS, path, nil)
	return err
}

// ClearStandby makes PostgreSQL start without standby mode in a data directory. Single-user mode
// needs that.
func ClearStandby(dir string) error {
	if err := pgconf.RemoveIfExists(filepath.Join(dir, "recovery.signal")); err != nil {
		return err
	}
	return pgconf.RemoveIfExists(filepath.Join(dir, "standby.signal"))
}
