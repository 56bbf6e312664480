// SPDX-License-Identifier: Apache-2.0

package account

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// WithFileRights calls f with the account's rights on files. Only root can take the rights of
// another user. For all other callers, f runs with the rights of the caller.
func (a Account) WithFileRights(f func() error) error {
	if os.Geteuid() != 0 {
		return f()
	}
	done := make(chan error)
	go func() {
		// The rights belong to one thread. The thread is never unlocked, so it ends with the
		// goroutine.
		runtime.LockOSThread()
		err := errors.Join(unix.Setfsgid(a.GID), unix.Setfsuid(a.UID))
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// MakeDir creates a directory that belongs to the account and is closed to others. MakeDir uses
// only the account's rights wherever they are sufficient.
//
// MakeDir uses the rights of root only if the account can replace no link and no directory on the
// path. Otherwise the account could make root give away the directory of another user.
func (a Account) MakeDir(dir string) error {
	err := a.WithFileRights(func() error { return MakePrivateDir(dir) })
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("directory: %w", err)
	}
	if info, err := os.Stat(dir); os.Geteuid() != 0 || err == nil && OwnerOf(info) == a.UID {
		return err
	}
	if by := a.replaceableParent(dir); by != "" {
		return fmt.Errorf(
			"directory %s is not given to user %s: %s belongs to that user, who could have replaced the directory",
			dir,
			a.User.Username,
			by,
		)
	}
	if err := MakePrivateDir(dir); err != nil {
		return fmt.Errorf("directory: %w", err)
	}
	return a.takeOwnership(dir)
}

// takeOwnership gives a directory to the account if the directory is new: it belongs to root and is
// empty.
func (a Account) takeOwnership(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("directory: %w", err)
	}
	defer d.Close()
	info, err := d.Stat()
	if err != nil {
		return fmt.Errorf("directory: %w", err)
	}
	if names, _ := d.Readdirnames(1); OwnerOf(info) != 0 || len(names) > 0 {
		return fmt.Errorf(
			"directory %s does not belong to user %s, and others may need it: choose a directory that only pgvigil uses, "+
				"and give that one to %[2]s",
			dir,
			a.User.Username,
		)
	}
	return d.Chown(a.UID, a.GID)
}

// replaceableParent returns a directory on the path in which the account can replace the next part
// of the path. It returns an empty string if there is none. It checks the path as written, and the
// path with its symbolic links resolved.
func (a Account) replaceableParent(path string) string {
	ways := []string{path}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		ways = append(ways, resolved)
	}
	for _, way := range ways {
		for ; way != "/"; way = filepath.Dir(way) {
			if parent := filepath.Dir(way); a.mayReplace(parent, way) {
				return parent
			}
		}
	}
	return ""
}

// OwnerOf returns the user id of a file's owner, or -1 if the system does not tell it.
func OwnerOf(info fs.FileInfo) int {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(st.Uid)
	}
	return -1
}

// mayReplace reports whether the account can replace what is at a path. parent is the directory of
// the path.
func (a Account) mayReplace(parent, path string) bool {
	writable := a.WithFileRights(func() error {
		probe, err := os.MkdirTemp(parent, ".pgvigil-*")
		if err == nil {
			err = os.Remove(probe)
		}
		return err
	}) == nil
	in, err := os.Stat(parent)
	there, missing := os.Lstat(path)
	own := missing != nil || OwnerOf(there) == a.UID
	return writable && (err != nil || in.Mode()&fs.ModeSticky == 0 || own)
}

// MakePrivateDir creates a directory that only its owner can access. It also creates missing directories
// above it. All users can enter these, because the owner of dir may be another user than the one
// who creates them.
func MakePrivateDir(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	return os.MkdirAll(dir, 0o700)
}
