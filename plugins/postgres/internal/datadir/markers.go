// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
)

// Mark is a note about one data directory, stored outside of it. The mark is valid for this
// directory only: a copy that takes its place has no marks.
type Mark string

const (
	// Rewinding says that pg_rewind has begun to change the data directory and has not finished
	// successfully. The same is true for a clone into a mount point.
	Rewinding Mark = "rewinding.json"
	// Promoted says that the data directory belonged to a primary. A backup_label in it is then
	// left over from a backup.
	Promoted Mark = "promoted.json"
	// Labelled says that a clone or a rewind wrote the backup_label in the data directory.
	// PostgreSQL needs this file.
	Labelled Mark = "labelled.json"
)

type identity struct {
	// Device is written only for earlier releases. A reboot may change the number of a device.
	Device uint64 `json:"device"`
	Inode  uint64 `json:"inode"`
	// Born is when the directory was created. It tells two file systems apart, whose roots have the
	// same inode. It is empty in marks of earlier releases, and if the file system does not know it.
	Born string `json:"born,omitempty"`
	// Control identifies the file pg_control. A restore replaces this file, even if the directory
	// stays the same. PostgreSQL and pg_rewind write into the existing file. It is used for
	// Promoted only.
	Control string `json:"control,omitempty"`
}

func (id identity) isSame(other identity) bool {
	sameBirth := id.Born == other.Born || id.Born == "" || other.Born == ""
	return id.Inode == other.Inode && id.Control == other.Control && sameBirth
}

func (m Mark) readIdentity(dir string) (identity, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return identity{}, err
	}
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return identity{}, errors.New("directory without an inode")
	}
	id := identity{Device: uint64(s.Dev), Inode: s.Ino}
	var x unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_BTIME, &x) == nil && x.Mask&unix.STATX_BTIME != 0 {
		id.Born = fmt.Sprintf("%d.%09d", x.Btime.Sec, x.Btime.Nsec)
	}
	if m != Promoted {
		return id, nil
	}
	var control unix.Statx_t
	err = unix.Statx(
		unix.AT_FDCWD,
		filepath.Join(dir, "global", "pg_control"),
		0,
		unix.STATX_INO|unix.STATX_BTIME,
		&control,
	)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return identity{}, fmt.Errorf("pg_control: %w", err)
	}
	id.Control = fmt.Sprintf("%d %d.%09d", control.Ino, control.Btime.Sec, control.Btime.Nsec)
	return id, nil
}

// Set puts the mark on a directory that is or becomes the data directory.
func (m Mark) Set(c *config.Config, dir string) error {
	id, err := m.readIdentity(dir)
	if err != nil {
		return fmt.Errorf("mark on the data directory: %w", err)
	}
	raw, err := json.Marshal(id)
	if err != nil {
		return fmt.Errorf("mark on the data directory: %w", err)
	}
	_, err = pgconf.WriteFile(c.OS, c.StatePath(string(m)), raw)
	return err
}

// IsSet reports whether the data directory has the mark.
func (m Mark) IsSet(c *config.Config) (bool, error) {
	var was identity
	if found, err := pgconf.ReadJSON(c.StatePath(string(m)), &was); err != nil {
		return false, fmt.Errorf("mark on the data directory: %w", err)
	} else if !found {
		return false, nil
	}
	is, err := m.readIdentity(c.DataDir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && is.isSame(was), err
}

// Clear removes the mark.
func (m Mark) Clear(c *config.Config) error {
	err := os.Remove(c.StatePath(string(m)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("mark on the data directory: %w", err)
	}
	return atomicfile.SyncDir(c.StateDir)
}

// IsUntouchedCopy reports whether PostgreSQL has not run since a clone or a rewind. The pg_control
// then comes from another member, so the data directory looks as if its server had crashed.
func IsUntouchedCopy(cfg *config.Config) bool {
	if !pgconf.Exists(cfg.DataDir, "backup_label") {
		return false
	}
	labelled, err := Labelled.IsSet(cfg)
	return err == nil && labelled
}

// RenameStaleLabel renames a backup_label that an exclusive backup left on a primary. Otherwise
// recovery would begin in the past and wait for the end of a backup that never comes. It does not
// touch a backup_label that belongs to a clone, a rewind or a manual restore. It reports whether it
// renamed the file.
func RenameStaleLabel(c *config.Config) (bool, error) {
	path := filepath.Join(c.DataDir, "backup_label")
	if _, err := os.Stat(path); err != nil {
		return false, nil
	}
	belongs, err := Labelled.IsSet(c)
	if err != nil || belongs {
		return false, err
	}
	primary, err := Promoted.IsSet(c)
	if err != nil || !primary {
		return false, err
	}
	return true, renameDurably(path, path+".old")
}
