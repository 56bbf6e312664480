// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// becomeSubreaper makes this process the new parent of its orphaned descendants. It also gives the
// process a session of its own.
func becomeSubreaper() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("become subreaper: %w", err)
	}
	// This fails for the leader of a process group. Then the program that started this process has
	// already separated it.
	_, _ = unix.Setsid()
	return nil
}

// defaultTimerSlack is the kernel's, in nanoseconds.
const defaultTimerSlack = 50_000

// spawnPostmaster forks the postmaster. The caller's goroutine must be locked to a thread that
// never ends.
//
// The postmaster gets its own process group within this session, but not its own session. When its
// parent dies, the group becomes orphaned. If a process of an orphaned group is stopped, the kernel
// sends SIGHUP and SIGCONT to the group. So a stopped postmaster wakes up and receives the SIGQUIT
// of PR_SET_PDEATHSIG. Otherwise the signal would stay pending while the backends continue to work.
func spawnPostmaster(command []string, output *os.File) (int, error) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return 0, fmt.Errorf("standard input: %w", err)
	}
	defer null.Close()
	// The process that started the launcher may have set a larger timer slack than PostgreSQL
	// needs.
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, defaultTimerSlack, 0, 0, 0); err != nil {
		return 0, fmt.Errorf("timer slack: %w", err)
	}
	pid, err := syscall.ForkExec(command[0], command, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{null.Fd(), output.Fd(), output.Fd()},
		Sys:   &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGQUIT},
	})
	if err != nil {
		return 0, fmt.Errorf("start %s: %w", command[0], err)
	}
	return pid, nil
}

// detachOutput redirects the standard descriptors. The process that started the launcher may wait
// until they are closed. From here on the launcher has nothing more to report there. Output that is
// standard error itself stays open.
func detachOutput(output *os.File) error {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("detach: %w", err)
	}
	defer null.Close()
	from := []*os.File{null, output, output}
	if output == os.Stderr {
		from = from[:1]
	}
	for fd, f := range from {
		if err := unix.Dup3(int(f.Fd()), fd, 0); err != nil {
			return fmt.Errorf("detach descriptor %d: %w", fd, err)
		}
	}
	return nil
}

// postmasterExit is how the postmaster ended, as the kernel reports it.
type postmasterExit struct{ status unix.WaitStatus }

// reapChildren reaps every child until none is left. Because this process is a subreaper, no
// descendant is left then. It reports the end of the postmaster, and closes empty when it has
// finished.
func reapChildren(postmaster int, exits chan<- postmasterExit, empty chan<- struct{}) {
	defer close(empty)
	for {
		var ws unix.WaitStatus
		pid, err := unix.Wait4(-1, &ws, 0, nil)
		if err == unix.EINTR {
			continue
		}
		if err != nil { // ECHILD; nothing else is possible with these arguments
			return
		}
		if pid == postmaster {
			exits <- postmasterExit{status: ws}
		}
	}
}
