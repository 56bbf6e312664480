// SPDX-License-Identifier: Apache-2.0

package account

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Ensure the error for a user that does not exist names the user and says what to do.
func TestNoSuchUser(t *testing.T) {
	_, err := Find("no-such-user")
	if err == nil || !strings.Contains(err.Error(), `operating system user "no-such-user" does not exist`) ||
		!strings.Contains(err.Error(), "set user in block postgres") {
		t.Errorf("error %v", err)
	}
	if _, err := Find("root"); err == nil || !strings.Contains(err.Error(), "PostgreSQL refuses to run as root") {
		t.Errorf("error %v", err)
	}
}

// Ensure the owner of a new directory can also enter the new directories above it.
func TestMakeDir(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "above", "below")
	if err := MakePrivateDir(dir); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]os.FileMode{dir: 0o700, filepath.Dir(dir): 0o755} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v", path, info.Mode(), err)
		}
	}
}
