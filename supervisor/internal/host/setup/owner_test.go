// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"os"
	"path/filepath"
	"testing"
)

// TestDirectoryToCreate ensures that setup never advises giving away a directory that has other uses.
func TestDirectoryToCreate(t *testing.T) {
	opt := t.TempDir()
	for _, dir := range []string{"empty", "used/by others"} {
		if err := os.MkdirAll(filepath.Join(opt, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for data, want := range map[string]string{"new": "new", "new/data": "new", "empty": "empty", "used": "", "used/data": "used/data"} {
		if want != "" {
			want = filepath.Join(opt, want)
		}
		p := &Plan{DataDir: filepath.Join(opt, data)}
		if got := p.DirectoryToCreate(Owner{UID: os.Geteuid() + 1}); got != want {
			t.Errorf("%s: %q, want %q", data, got, want)
		}
		if got := p.DirectoryToCreate(Owner{UID: os.Geteuid()}); got != "" {
			t.Errorf("%s of the owner: %q", data, got)
		}
	}
}
