// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

// children starts processes. It also waits for every process that ends, including those whose
// parent ended before them. This is the duty of the first process of a system.
type children struct {
	mu    sync.Mutex
	ended map[int]chan error // the processes that were started here, by process ID
}

func newChildren() *children {
	c := &children{ended: make(map[int]chan error)}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGCHLD)
	go func() {
		for range signals {
			c.reapProcesses()
		}
	}()
	return c
}

func (c *children) start(p vm.Program) (int, error) {
	out, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return 0, err
	}
	defer out.Close()
	null, err := os.Open(os.DevNull)
	if err != nil {
		return 0, err
	}
	defer null.Close()
	// The lock is held until the map contains the process. Otherwise reapProcesses would not know a
	// process that ends at once.
	c.mu.Lock()
	defer c.mu.Unlock()
	pid, err := syscall.ForkExec(p.Path, append([]string{p.Path}, p.Args...), &syscall.ProcAttr{
		Dir: p.Dir, Env: p.Env, Files: []uintptr{null.Fd(), out.Fd(), out.Fd()},
		Sys: &syscall.SysProcAttr{
			Setsid:     true,
			Credential: &syscall.Credential{Uid: uint32(p.UID), Gid: uint32(p.GID)},
		},
	})
	if err != nil {
		return 0, err
	}
	c.ended[pid] = make(chan error, 1)
	return pid, nil
}

// wait waits until a process has ended and returns how it ended. It returns only once for each
// process.
func (c *children) wait(pid int) error {
	c.mu.Lock()
	ended, ok := c.ended[pid]
	c.mu.Unlock()
	if !ok {
		return fmt.Errorf("process %d was not started here", pid)
	}
	return <-ended
}

// reapProcesses waits for all processes that have ended, so that no zombies are left.
func (c *children) reapProcesses() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WNOHANG, nil)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil || pid <= 0 {
			return
		}
		if ended, ok := c.ended[pid]; ok {
			ended <- exitError(status)
		}
	}
}

func exitError(status unix.WaitStatus) error {
	switch {
	case status.Signaled():
		return fmt.Errorf("ended by signal %d", status.Signal())
	case status.ExitStatus() != 0:
		return fmt.Errorf("exit status %d", status.ExitStatus())
	}
	return nil
}
