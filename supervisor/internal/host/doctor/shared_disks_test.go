// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"path/filepath"
	"testing"
)

// Ensure the doctor names the directories through which ordinary accounts can fill a disk of the
// cluster. The data directory may not exist yet.
func TestSharedDisks(t *testing.T) {
	home := t.TempDir()
	data, state := filepath.Join(home, "postgres", "data"), filepath.Join(home, "state")
	r := &report{}
	reportSharedDisks(r, []string{data, state, "/proc/sys"}, []string{"/sys", home, "/does/not/exist"})
	all := r.copyFindings()
	expect(t, all, "disk.accounts", Note, "the file system of "+data+", "+state+" also has "+home+",")
	if len(all) != 1 {
		t.Errorf("%+v", all)
	}
}
