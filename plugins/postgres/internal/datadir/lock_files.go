// SPDX-License-Identifier: Apache-2.0

package datadir

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// RemoveStaleLockFiles removes the lock files of a server that has ended: postmaster.pid, and those
// beside the unix sockets. PostgreSQL does not start if the PID in such a file now belongs to
// another process of the same user, or to a zombie.
//
// Call it only if it is proven that no process uses the data directory. Otherwise a second server
// could start there.
func RemoveStaleLockFiles(c *config.Config) error {
	err := pgconf.RemoveIfExists(filepath.Join(c.DataDir, pidFile))
	for _, dir := range append([]string{c.SocketDir}, c.MoreSocketDirs...) {
		socket := filepath.Join(dir, ".s.PGSQL."+c.PortString())
		// A copy of the data directory contains the lock file of the server that it came from.
		isInside := strings.HasPrefix(socket, c.DataDir+"/")
		if isInside || namesDataDir(socket+".lock", c.DataDir) {
			err = errors.Join(err, pgconf.RemoveIfExists(socket+".lock"))
		}
	}
	return err
}

// namesDataDir reports whether the lock file beside a socket was written by a server that used the
// data directory. PostgreSQL writes the data directory into the second line. Every user may be
// allowed to create files in a directory for sockets, so links are not followed.
func namesDataDir(path, dataDir string) bool {
	const longest = 8192
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, longest))
	lines := strings.Split(string(text), "\n")
	return err == nil && len(lines) > 1 && lines[1] == dataDir
}
