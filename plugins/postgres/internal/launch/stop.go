// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
)

const (
	// quitPatience is how long an immediate shutdown may take before all processes are killed.
	quitPatience = 500 * time.Millisecond
	// reapPatience is how long the launcher may take to collect its ended children and to end.
	reapPatience = 2 * time.Second
	// killInterval is the interval at which the remaining processes are listed and killed.
	killInterval = 5 * time.Millisecond
)

// Shutdown says how a server is stopped.
type Shutdown struct {
	// Patience is how long a fast shutdown may make no progress. With 0, there is no fast shutdown.
	Patience time.Duration
	// Consumers are walsenders of logical replication. They are ended if they delay the shutdown.
	Consumers []int
	// AwaitArchiver lets the archiver finish as long as it advances. Nobody can take over meanwhile.
	AwaitArchiver bool
}

// Stop stops the server of the data directory. It returns when no process of the server and no
// launcher is left. It tries a fast shutdown as long as that advances, then an immediate shutdown,
// then SIGKILL to every process.
//
// Stop calls phase at the beginning of each step. It also works if processes are stopped by SIGSTOP
// or have lost their postmaster.
func (s Shutdown) Stop(ctx context.Context, c *config.Config, phase func(string)) error {
	pid, err := findServer(c)
	if err != nil {
		return err
	}
	if pid != 0 {
		if err := s.shutDown(ctx, c, pid, phase); err != nil {
			return err
		}
	}
	if err := KillRemaining(ctx, c, phase); err != nil {
		return err
	}
	return endLauncher(ctx, c)
}

// findServer returns the PID of the server, or 0 if there is none. It reads postmaster.pid. If the
// server has not written this file yet, it reads the launcher's file.
func findServer(c *config.Config) (int, error) {
	p, running, err := datadir.FindPostmaster(c.DataDir)
	if err != nil || running {
		return p.PID, err
	}
	s, ok := RunningLauncher(c.DaemonRunDir)
	if ok && s.DataDir == c.DataDir && s.Postmaster().Alive() {
		return s.PostmasterPID, nil
	}
	return 0, nil
}

// shutDown asks the server to end, first by a fast shutdown and then by an immediate one. It
// returns early if the server is stopped by SIGSTOP and cannot react.
func (s Shutdown) shutDown(ctx context.Context, c *config.Config, pid int, phase func(string)) error {
	gone := process.WatchExit(pid)
	defer gone.Close()
	if s.Patience > 0 && !process.IsStopped(pid) {
		if ended, err := s.fastShutdown(ctx, c, pid, gone, phase); ended || err != nil {
			return err
		}
	}
	if process.IsStopped(pid) {
		return nil
	}
	phase("immediate shutdown")
	_ = syscall.Kill(pid, syscall.SIGQUIT)
	_, err := awaitExit(ctx, pid, gone, quitPatience)
	return err
}

// awaitExit waits until a process has ended. It does not wait for a process that is stopped by
// SIGSTOP.
func awaitExit(ctx context.Context, pid int, gone *process.ExitWatch, limit time.Duration) (ended bool, err error) {
	over := time.NewTimer(limit)
	defer over.Stop()
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-gone.Done():
			return true, nil
		case <-over.C:
			return false, nil
		case <-look.C:
			if process.IsStopped(pid) {
				return false, nil
			}
		case <-ctx.Done():
			return false, context.Cause(ctx)
		}
	}
}

// KillRemaining kills the remaining processes of the data directory and returns when none is left.
func KillRemaining(ctx context.Context, c *config.Config, phase func(string)) error {
	tick := time.NewTicker(killInterval)
	defer tick.Stop()
	var waited time.Duration
	for {
		left, err := process.PostgresProcesses(c.DataDir)
		if err != nil {
			return fmt.Errorf("proof that nothing is left: %w", err)
		}
		if len(left) == 0 {
			return nil
		}
		if waited == 0 {
			phase("killing")
		}
		signalProcesses(c, left, syscall.SIGKILL)
		select {
		case <-tick.C:
			waited += killInterval
		case <-ctx.Done():
			return fmt.Errorf("%d processes of the data directory are left: %w", len(left), context.Cause(ctx))
		}
	}
}

// signalProcesses checks once more that each process belongs to the data directory, and then sends
// it the signal. The system may have given a PID to another process.
func signalProcesses(c *config.Config, pids []int, signal syscall.Signal) {
	for _, pid := range pids {
		if ours, err := process.IsPostgresIn(pid, c.DataDir); err == nil && ours {
			_ = syscall.Kill(pid, signal)
		}
	}
}

// endLauncher waits until the launcher has collected its children and ended. If that takes too
// long, it kills the launcher.
func endLauncher(ctx context.Context, c *config.Config) error {
	s, ok := RunningLauncher(c.DaemonRunDir)
	if !ok || s.DataDir != c.DataDir {
		return nil
	}
	gone := process.WatchExit(s.PID)
	defer gone.Close()
	ended, err := awaitExit(ctx, s.PID, gone, reapPatience)
	if ended || err != nil {
		return err
	}
	if s.Launcher().Alive() {
		_ = syscall.Kill(s.PID, syscall.SIGKILL)
	}
	if _, err := awaitExit(ctx, s.PID, gone, reapPatience); err != nil {
		return err
	}
	return KillRemaining(ctx, c, func(string) {})
}
