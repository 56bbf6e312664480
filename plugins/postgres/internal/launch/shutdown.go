// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
)

// A fast shutdown has two stages. Until the shutdown checkpoint, PostgreSQL waits for its backends,
// and for consumers of logical replication to confirm everything. After this checkpoint nothing can
// be written any more: all backends have ended, and PostgreSQL accepts no new ones. Only the
// archiver and the walsenders are left, which send the last WAL to the standbys. If one of them
// hangs, the cluster would have no primary until it ends.
const (
	// consumerPatience is how long consumers of logical replication may take to confirm what they
	// were sent.
	consumerPatience = 500 * time.Millisecond
	// idlePatience is how long the walsenders may send no WAL after the shutdown checkpoint.
	idlePatience = time.Second
	// archiverPatience is how long the archiver may take for one segment if no member takes over.
	archiverPatience = 10 * time.Second
	// stageStep is the interval at which the stage of a shutdown is checked.
	stageStep = 20 * time.Millisecond
)

// fastShutdown asks the server to shut down, and reports whether it has ended. It returns false if
// the server was suspended by SIGSTOP, or if the shutdown does not advance.
func (s Shutdown) fastShutdown(
	ctx context.Context,
	c *config.Config,
	pid int,
	gone *process.ExitWatch,
	phase func(string),
) (bool, error) {
	phase("fast shutdown")
	_ = syscall.Kill(pid, syscall.SIGINT)
	began := time.Now()
	look := time.NewTicker(stageStep)
	defer look.Stop()
	w := shutdownWatch{Shutdown: s, deadline: began.Add(s.Patience), nextSample: began.Add(process.SampleInterval)}
	for {
		select {
		case <-gone.Done():
			return true, nil
		case <-ctx.Done():
			return false, context.Cause(ctx)
		case <-look.C:
		}
		if process.IsStopped(pid) || w.isStalled(c, pid) {
			return false, nil
		}
		if len(s.Consumers) > 0 && !w.checkpointed && time.Since(began) >= consumerPatience {
			phase("ending consumers of logical replication")
			// This is what pg_terminate_backend does. The slots keep what the consumers confirmed.
			signalProcesses(c, s.Consumers, syscall.SIGTERM)
			s.Consumers = nil
		}
	}
}

// shutDownWritten reports whether pg_control says that the server was shut down properly. A server
// writes this at the very end. A running server has this state only while it starts.
func shutDownWritten(dir string) bool {
	state, _, err := datadir.ReadState(dir)
	return err == nil && (state == datadir.ShutDown || state == datadir.ShutDownInRecovery)
}

// shutdownWatch follows the progress of a fast shutdown.
type shutdownWatch struct {
	Shutdown
	meter                process.Meter
	checkpointed         bool      // the shutdown checkpoint is written
	archived             time.Time // when archive_status last changed
	deadline, nextSample time.Time
}

// isStalled reports whether the shutdown has not advanced for too long.
func (w *shutdownWatch) isStalled(c *config.Config, postmaster int) bool {
	now := time.Now()
	if !w.checkpointed && shutDownWritten(c.DataDir) {
		w.checkpointed, w.deadline = true, now.Add(min(w.Patience, idlePatience))
	}
	if now.Before(w.nextSample) && now.Before(w.deadline) {
		return false
	}
	a := w.meter.Sample(process.ServerProcesses(postmaster))
	w.nextSample = now.Add(process.PauseAfter(now))
	var patience time.Duration
	switch {
	case !w.checkpointed && datadir.IsProgress(c.DataDir, a):
		patience = w.Patience
	case w.checkpointed && w.AwaitArchiver && w.hasArchived(c):
		patience = min(w.Patience, archiverPatience)
	case w.checkpointed && a.Read: // a walsender reads the WAL that it sends
		patience = min(w.Patience, idlePatience)
	}
	if later := now.Add(patience); later.After(w.deadline) {
		w.deadline = later
	}
	return !now.Before(w.deadline)
}

// hasArchived reports whether the archiver has finished a segment since the last call.
func (w *shutdownWatch) hasArchived(c *config.Config) bool {
	info, err := os.Stat(filepath.Join(c.WALDir(), "archive_status"))
	if err != nil || info.ModTime().Equal(w.archived) {
		return false
	}
	w.archived = info.ModTime()
	return true
}
