// SPDX-License-Identifier: Apache-2.0

package account

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestUsersDirectories runs MakeDir as root for a user who may have prepared links or directories
// at that path.
func TestUsersDirectories(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("this needs root")
	}
	user, err := Find("nobody")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		// prepare gets one directory that belongs to root and one that belongs to the user. It
		// returns the path for MakeDir.
		prepare func(roots, users string) (string, error)
		want    string // a part of the error; empty if there must be none
	}{
		"new, root's parent": {func(roots, _ string) (string, error) { return filepath.Join(roots, "a/b"), nil }, ""},
		"new, user's parent": {func(_, users string) (string, error) { return filepath.Join(users, "a/b"), nil }, ""},
		"empty and root's": {func(roots, _ string) (string, error) {
			dir := filepath.Join(roots, "run")
			return dir, os.Mkdir(dir, 0o755)
		}, ""},
		"link of root's to a directory of the user's": {func(roots, users string) (string, error) {
			link, dir := filepath.Join(roots, "link"), filepath.Join(users, "dir")
			return link, errors.Join(os.Mkdir(dir, 0o700), os.Chown(dir, user.UID, user.GID), os.Symlink(dir, link))
		}, ""},
		"link of the user's to a directory of root's": {func(roots, users string) (string, error) {
			link, victim := filepath.Join(users, "run"), filepath.Join(roots, "victim")
			return link, errors.Join(os.Mkdir(victim, 0o755), os.Symlink(victim, link))
		}, "could have replaced the directory"},
		"link of the user's above it": {func(roots, users string) (string, error) {
			link, victim := filepath.Join(users, "up"), filepath.Join(roots, "etc")
			return filepath.Join(link, "victim"), errors.Join(os.MkdirAll(filepath.Join(victim, "victim"), 0o755), os.Symlink(victim, link))
		}, "could have replaced the directory"},
		"new, behind a link of the user's": {func(roots, users string) (string, error) {
			link := filepath.Join(users, "up")
			return filepath.Join(link, "new"), os.Symlink(roots, link)
		}, "could have replaced the directory"},
		"full and root's": {func(roots, _ string) (string, error) {
			dir := filepath.Join(roots, "run")
			return dir, errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "file"), nil, 0o644))
		}, "give that one to nobody"},
	} {
		t.Run(name, func(t *testing.T) {
			base := t.TempDir()
			roots, users := filepath.Join(base, "roots"), filepath.Join(base, "users")
			err := errors.Join(
				os.Chmod(base, 0o755),
				os.Chmod(filepath.Dir(base), 0o755),
				os.Mkdir(roots, 0o755),
				os.Mkdir(users, 0o755),
				os.Chown(users, user.UID, user.GID),
			)
			if err != nil {
				t.Fatal(err)
			}
			dir, err := c.prepare(roots, users)
			if err != nil {
				t.Fatal(err)
			}
			err = user.MakeDir(dir)
			if c.want != "" {
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("%v, want %s", err, c.want)
				}
				return
			}
			info, statErr := os.Stat(dir)
			if err != nil || statErr != nil || OwnerOf(info) != user.UID {
				t.Errorf("%v, %v, %+v", err, statErr, info)
			}
		})
	}
}
