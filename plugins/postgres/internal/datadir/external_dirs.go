// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// ExternalDir is a directory that belongs to a data directory but lies outside of it: a tablespace,
// or the write-ahead log.
type ExternalDir struct {
	// Path is the path of the directory.
	Path string `json:"path"`
	// WAL is true for the write-ahead log, false for a tablespace.
	WAL bool `json:"wal"`
}

// ExternalDirs returns the external directories of a data directory. It finds them by their
// symbolic links. If the data directory is missing, it has none.
func ExternalDirs(dir string) ([]ExternalDir, error) {
	var out []ExternalDir
	if to, err := os.Readlink(filepath.Join(dir, "pg_wal")); err == nil {
		out = append(out, ExternalDir{Path: pgconf.ResolvePath(dir, to), WAL: true})
	}
	links, err := os.ReadDir(filepath.Join(dir, "pg_tblspc"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("tablespaces: %w", err)
	}
	for _, l := range links {
		if to, err := os.Readlink(filepath.Join(dir, "pg_tblspc", l.Name())); err == nil {
			out = append(out, ExternalDir{Path: pgconf.ResolvePath(filepath.Join(dir, "pg_tblspc"), to)})
		}
	}
	return out, nil
}

// ownPrefix is the beginning of the names of directories that pgvigil makes for one copy.
const ownPrefix = "pgvigil-"

// BasePath returns the directory that the administrator chose, without the subdirectory that
// pgvigil added for one copy.
func (o ExternalDir) BasePath() string {
	if strings.HasPrefix(filepath.Base(o.Path), ownPrefix) {
		return filepath.Dir(o.Path)
	}
	return o.Path
}

// ForCopy returns a directory for the next copy. This is the directory that the administrator
// chose, if it is empty or missing. Otherwise it is a subdirectory. The stamp makes its name
// different from those of other copies.
func (o ExternalDir) ForCopy(stamp string) (ExternalDir, error) {
	path := o.BasePath()
	empty, err := isEmptyOrAbsent(path)
	if err != nil {
		return ExternalDir{}, err
	}
	if !empty {
		path = filepath.Join(path, ownPrefix+stamp)
	}
	return ExternalDir{Path: path, WAL: o.WAL}, nil
}

func isEmptyOrAbsent(path string) (bool, error) {
	names, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return err == nil && len(names) == 0, err
}

// removalsFile is the file with the list of external directories that may be removed.
const removalsFile = "outside.json"

// ScheduleRemoval notes external directories that may be removed as soon as the data directory does
// not link to them. Directories noted earlier stay in the list.
func ScheduleRemoval(c *config.Config, list []ExternalDir) error {
	doomed, err := readRemovals(c)
	if err != nil {
		return err
	}
	return writeRemovals(c, append(doomed, list...))
}

// RemoveUnlinked removes the external directories that ScheduleRemoval noted, except those that the
// data directory links to.
func RemoveUnlinked(c *config.Config) error {
	doomed, err := readRemovals(c)
	if err != nil || len(doomed) == 0 {
		return err
	}
	used, err := ExternalDirs(c.DataDir)
	if err != nil {
		return err
	}
	for _, o := range doomed {
		if !slices.ContainsFunc(used, func(u ExternalDir) bool { return u.Path == o.Path }) {
			if err := o.removeFiles(); err != nil {
				return fmt.Errorf("remains of an earlier copy: %w", err)
			}
		}
	}
	return writeRemovals(c, nil)
}

func readRemovals(c *config.Config) ([]ExternalDir, error) {
	var out []ExternalDir
	if _, err := pgconf.ReadJSON(c.StatePath(removalsFile), &out); err != nil {
		return nil, fmt.Errorf("%s: %w", c.StatePath(removalsFile), err)
	}
	return out, nil
}

func writeRemovals(c *config.Config, list []ExternalDir) error {
	if len(list) == 0 {
		return pgconf.RemoveIfExists(c.StatePath(removalsFile))
	}
	raw, err := json.Marshal(list)
	if err != nil {
		return err
	}
	_, err = pgconf.WriteFile(c.OS, c.StatePath(removalsFile), raw)
	return err
}

// removeFiles removes the files of PostgreSQL in the directory. It also removes the directory if
// pgvigil made it. Files of other copies and other programs stay.
func (o ExternalDir) removeFiles() error {
	if strings.HasPrefix(filepath.Base(o.Path), ownPrefix) {
		return os.RemoveAll(o.Path)
	}
	names, err := os.ReadDir(o.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, n := range names {
		if o.isPostgresFile(n.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(o.Path, n.Name())))
		}
	}
	return err
}

func (o ExternalDir) isPostgresFile(name string) bool {
	if !o.WAL {
		return strings.HasPrefix(name, "PG_")
	}
	switch name {
	case "archive_status", "summaries", "xlogtemp":
		return true
	}
	return len(name) >= 16 && strings.Trim(name[:8], "0123456789ABCDEF") == ""
}
