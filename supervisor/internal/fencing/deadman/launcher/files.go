// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"golang.org/x/sys/unix"
)

// lockRunDir locks the run directory for this process. The lock ends with the process. PostgreSQL
// does not inherit it.
func lockRunDir(runDir string) (*os.File, error) {
	return lockFile(filepath.Join(runDir, deadman.LockFile), os.O_RDWR|os.O_CREATE)
}

// lockPatience is how long to wait for a lock, and lockInterval is how often to try. A launcher
// whose PostgreSQL has ended may need a moment to end itself.
const (
	lockPatience = time.Second
	lockInterval = 10 * time.Millisecond
)

func lockFile(path string, flags int) (*os.File, error) {
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock: %w", err)
	}
	tick := time.NewTicker(lockInterval)
	defer tick.Stop()
	for deadline := time.Now().Add(lockPatience); ; <-tick.C {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || time.Now().After(deadline) {
			f.Close()
			return nil, fmt.Errorf("another launcher holds %s: %w", path, err)
		}
	}
}

// removeFiles removes the files that a launcher leaves, except the record of how PostgreSQL ended.
func removeFiles(runDir string) error {
	return errors.Join(removeFile(runDir, deadman.SocketFile), removeFile(runDir, launcherfiles.RecordFile))
}

func removeFile(runDir, name string) error {
	err := os.Remove(filepath.Join(runDir, name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// writeJSON writes a file so that readers see either the old or the new content. It does not flush
// the file to disk, because the files are valid for this boot only.
func writeJSON(runDir, name string, v any) error {
	b, err := stored.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode %s: %w", name, err)
	}
	o := atomicfile.Options{Perm: 0o600, Volatile: true}
	return atomicfile.WriteWith(filepath.Join(runDir, name), append(b, '\n'), o)
}
