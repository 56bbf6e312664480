// SPDX-License-Identifier: Apache-2.0

package process

import (
	"errors"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
)

// ExitWatch watches one process until the process ends.
type ExitWatch struct {
	done chan struct{}
	stop chan struct{}
	once sync.Once
	file *os.File
}

// WatchExit watches a process until the process ends or Close is called. Where the kernel has
// pidfds (5.10 and later), watching needs no thread and no polling. On older kernels, WatchExit
// checks the process every 50 ms.
func WatchExit(pid int) *ExitWatch {
	e := &ExitWatch{done: make(chan struct{}), stop: make(chan struct{})}
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	switch {
	case errors.Is(err, unix.ESRCH):
		close(e.done)
	case err != nil:
		go e.pollProcess(pid)
	default:
		e.file = os.NewFile(uintptr(fd), "pidfd")
		go e.waitForPidfd(pid)
	}
	return e
}

// Done returns a channel that is closed when the process has ended. For a nil watch, that is never.
func (e *ExitWatch) Done() <-chan struct{} {
	if e == nil {
		return nil
	}
	return e.done
}

// Close stops watching. If the process is still alive, the channel of Done stays open.
func (e *ExitWatch) Close() {
	e.once.Do(func() {
		close(e.stop)
		if e.file != nil {
			_ = e.file.SetReadDeadline(time.Now())
		}
	})
}

// waitForPidfd waits until the pidfd becomes readable, which means that the process has ended. The
// poller of the Go runtime does the waiting, so no thread is blocked.
func (e *ExitWatch) waitForPidfd(pid int) {
	defer e.file.Close()
	raw, err := e.file.SyscallConn()
	if err != nil {
		e.pollProcess(pid)
		return
	}
	err = raw.Read(func(fd uintptr) bool {
		p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		n, err := unix.Poll(p, 0)
		return err == nil && n > 0
	})
	switch {
	case err == nil:
		close(e.done)
	case !e.isClosed():
		e.pollProcess(pid)
	}
}

func (e *ExitWatch) isClosed() bool {
	select {
	case <-e.stop:
		return true
	default:
		return false
	}
}

func (e *ExitWatch) pollProcess(pid int) {
	p, err := procfs.FindProcess(pid)
	if err != nil {
		close(e.done)
		return
	}
	t := time.NewTicker(50 * time.Millisecond)
	defer t.Stop()
	for p.Alive() {
		select {
		case <-t.C:
		case <-e.stop:
			return
		}
	}
	close(e.done)
}

// CallAfterExit waits until the process has ended, and calls f. If Close is called first, it
// returns without calling f.
func (e *ExitWatch) CallAfterExit(f func()) {
	select {
	case <-e.done:
		f()
	case <-e.stop:
	}
}
