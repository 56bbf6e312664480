// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
)

// grantDirectoryAccess gives PostgreSQL's account access to the directories that it needs. If this
// process is not root, the account has this access already.
//
// The account becomes the owner of the plugin's directories. The supervisor's run directory, where
// the launcher puts its files, gets the group of the account and the sticky bit. So the account can
// create files there, but cannot replace the files of others.
func grantDirectoryAccess(c *config.Config) error {
	if !c.OS.DropRoot {
		return nil
	}
	for _, dir := range []string{c.StateDir, c.RunDir} {
		if err := os.Chown(dir, int(c.OS.UID), int(c.OS.GID)); err != nil {
			return err
		}
	}
	if err := shareWithGroup(c.DaemonRunDir, c.OS, os.ModeSticky|0o770); err != nil {
		return err
	}
	if err := shareWithGroup(filepath.Dir(c.StateDir), c.OS, 0o710); err != nil {
		return err
	}
	for _, dir := range append([]string{c.StateDir, c.RunDir, c.DataDir, c.SocketDir, c.LogFile}, c.MoreSocketDirs...) {
		if err := checkPathAccess(filepath.Dir(dir), c.OS); err != nil {
			return err
		}
	}
	return nil
}

// shareWithGroup gives a directory of root to the group of the account, with at least the given
// mode. If the account already has the permissions that it needs, the directory stays as it is.
func shareWithGroup(dir string, a process.Account, mode os.FileMode) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	need := uint32(1)
	if mode&0o020 != 0 {
		need = 3
	}
	if a.HasPermission(info, need) {
		return nil
	}
	if err := os.Chown(dir, -1, int(a.GID)); err != nil {
		return err
	}
	return os.Chmod(dir, info.Mode().Perm()|mode)
}

// checkPathAccess returns an error if the account cannot enter dir or a directory above it. A
// directory that does not exist yet is no obstacle: it will be created with the right permissions.
func checkPathAccess(dir string, a process.Account) error {
	for ; dir != "/"; dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		if err != nil {
			continue
		}
		if !a.HasPermission(info, 1) {
			return fmt.Errorf("%s cannot be entered by user %s", dir, a.Name)
		}
	}
	return nil
}
