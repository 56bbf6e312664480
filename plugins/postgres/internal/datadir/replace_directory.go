// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
)

// CreateNewDir makes an empty directory beside the data directory, owned by PostgreSQL's account.
// If an interrupted call left a directory with the same name, that directory is removed first. If
// the data directory cannot be renamed, the new directory lies inside it.
func CreateNewDir(c *config.Config, suffix string) (string, error) {
	dir := c.DataDir + suffix
	if cannotRename(c.DataDir) {
		dir = filepath.Join(c.DataDir, newDirName)
	}
	if err := os.RemoveAll(dir); err != nil {
		return "", fmt.Errorf("remains of an earlier try: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", fmt.Errorf("directory of the data directory: %w", err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", fmt.Errorf("new data directory: %w", err)
	}
	if err := c.OS.TakeOwnership(dir); err != nil {
		return "", fmt.Errorf("owner of the new data directory: %w", err)
	}
	return dir, nil
}

// InstallDir durably moves a complete directory to the path of the data directory. The old data
// directory is renamed to aside. If aside is empty, the old data directory must be empty or
// missing.
func InstallDir(c *config.Config, dir, aside string) error {
	if cannotRename(c.DataDir) {
		return replaceContent(c, dir, aside)
	}
	if aside != "" {
		if err := renameDurably(c.DataDir, aside); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("old data directory: %w", err)
		}
	} else if err := pgconf.RemoveIfExists(c.DataDir); err != nil {
		return fmt.Errorf("empty data directory: %w", err)
	}
	return renameDurably(dir, c.DataDir)
}

func renameDurably(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(to))
}
