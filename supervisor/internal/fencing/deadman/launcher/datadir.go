// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
)

// enterDataDir makes sure that no other PostgreSQL uses the data directory. No other launcher may
// have locked it, whatever its run directory is, and no process of an earlier PostgreSQL may be
// left in it.
//
// PostgreSQL's own check, with postmaster.pid and shared memory, can be wrong in both ways. It
// succeeds if somebody has removed the file. It fails if the pid in the file now belongs to another
// process of the same user, or to a zombie. So enterDataDir removes the file once it is proven that
// no process is left.
func (l *Launcher) enterDataDir() error {
	held, err := lockFile(l.cfg.DataDir, os.O_RDONLY)
	if err != nil {
		return err
	}
	l.locks = append(l.locks, held)
	path := filepath.Join(l.cfg.DataDir, "postmaster.pid")
	before, err := readIfExists(path)
	if err != nil {
		return err
	}
	if err := refuseSurvivors(l.cfg.DataDir); err != nil {
		return err
	}
	return removeUnchanged(path, before)
}

func refuseSurvivors(dataDir string) error {
	left, err := procfs.RemainingPostgres(dataDir)
	if len(left) > 0 {
		return fmt.Errorf("data directory %s is in use: %w: %v", dataDir, deadman.ErrNotEmpty, left)
	}
	if err != nil {
		return fmt.Errorf("data directory %s: %w", dataDir, err)
	}
	return nil
}

// removeUnchanged removes the lock file if it has not changed since before the processes were
// checked. A postmaster that somebody started manually in the meantime has written a new file.
func removeUnchanged(path string, before []byte) error {
	now, err := readIfExists(path)
	if err != nil || now == nil {
		return err
	}
	if !bytes.Equal(now, before) {
		return fmt.Errorf("%s has just been written by another postmaster", path)
	}
	if err := os.Remove(path); err != nil {
		return fmt.Errorf("stale lock file: %w", err)
	}
	return nil
}

func readIfExists(path string) ([]byte, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("lock file: %w", err)
	}
	return b, nil
}
