// SPDX-License-Identifier: Apache-2.0

package deadman

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"golang.org/x/sys/unix"
)

func TestSignalToFormerProcess(t *testing.T) {
	self, err := procfs.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	self.StartTicks++
	if err := Signal(self, unix.SIGKILL); err != nil { // the signal must not reach this test process
		t.Errorf("signal to a process long gone: %v", err)
	}
	if err := Signal(procfs.Process{}, unix.SIGKILL); err != nil {
		t.Errorf("signal to nobody: %v", err)
	}
}

func TestRecordOfAnEarlierBoot(t *testing.T) {
	dir := t.TempDir()
	boot, err := launcherfiles.BootID()
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		boot string
		want error
	}{{boot, nil}, {"00000000-0000-0000-0000-000000000000", fs.ErrNotExist}} {
		for _, name := range []string{launcherfiles.RecordFile, ExitFile} {
			b, _ := json.Marshal(map[string]any{"boot_id": tc.boot})
			if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, recordErr := launcherfiles.ReadRecord(dir)
		_, exitErr := ReadExit(dir)
		if !errors.Is(recordErr, tc.want) || !errors.Is(exitErr, tc.want) {
			t.Errorf("boot %s: %v and %v, want %v", tc.boot, recordErr, exitErr, tc.want)
		}
	}
}
