// SPDX-License-Identifier: Apache-2.0

package deadman_test

import (
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/seccomp"
)

// TestSignalWithoutPidfd ensures that fencing works under the system call filter of RHEL 8's systemd.
func TestSignalWithoutPidfd(t *testing.T) {
	for _, call := range []uint32{unix.SYS_PIDFD_OPEN, unix.SYS_PIDFD_SEND_SIGNAL} {
		victim := exec.CommandContext(t.Context(), "sleep", "600")
		must(t, victim.Start())
		process, err := procfs.FindProcess(victim.Process.Pid)
		must(t, err)
		sent := make(chan error)
		go func() {
			runtime.LockOSThread() // the thread and its filter end with this goroutine
			if err := seccomp.Refuse(call); err != nil {
				sent <- err
				return
			}
			sent <- deadman.Signal(process, unix.SIGTERM)
		}()
		must(t, <-sent)
		_ = victim.Wait()
		if got := victim.ProcessState.Sys().(syscall.WaitStatus).Signal(); got != unix.SIGTERM {
			t.Errorf("without call %d, the process ended by %v", call, got)
		}
	}
}
