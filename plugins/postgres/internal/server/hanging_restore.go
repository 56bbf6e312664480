// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

const (
	// restorePatience is how long restore_command may make no progress at first. The time doubles
	// after each command that hung, so that an archive that is only slow gets its turn.
	restorePatience = 10 * time.Second
	// restorePause is how long a standby does without the archive after a command hung. PostgreSQL
	// runs the command several times before it streams.
	restorePause = 30 * time.Second
)

const hangingRestoreWarning = "restore_command hangs, and pgvigil ends it so that PostgreSQL can stream"

// restoreWatch ends a restore_command that is in the way. While the command runs, PostgreSQL
// neither streams nor reacts to a promotion.
type restoreWatch struct {
	shell       procfs.Process
	meter       process.Meter
	advanced    time.Time
	hangs       int
	pausedUntil time.Time
}

// watchRestoreCommand watches the restore_command of a standby that does not stream, until ctx
// ends.
func (s *Server) watchRestoreCommand(ctx context.Context) {
	var w restoreWatch
	for ctx.Err() == nil {
		last, changed := s.observer.LastSnapshot()
		if last != nil && s.settings.Config().RestoreCommand != "" && mayRestore(last.State) {
			began := time.Now()
			w.check(s, int(last.State.GetPostmasterPid()))
			sleep.WithContext(ctx, process.PauseAfter(began))
			continue
		}
		if w.hangs > 0 && time.Now().After(w.pausedUntil) {
			w = restoreWatch{}
			s.observer.SetWarning("restore_command", "")
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func mayRestore(st *pluginv1.ObserveResponse) bool {
	return st.GetPostmasterPid() != 0 && st.GetRole() != pluginv1.Role_ROLE_PRIMARY &&
		st.GetReceiver().GetStatus() != "streaming"
}

func (w *restoreWatch) check(s *Server, postmaster int) {
	shell, found := findRestoreShell(postmaster)
	if !found {
		return
	}
	now := time.Now()
	if shell != w.shell {
		w.shell, w.meter, w.advanced = shell, process.Meter{}, now
	}
	processes := process.WithDescendants(shell.PID)
	if a := w.meter.Sample(processes); a.Advanced || a.Computed || a.Wrote {
		w.advanced = now
	}
	upstream := s.settings.Intent().Upstream
	switch {
	case upstream == nil || upstream.StreamOnly || now.Before(w.pausedUntil):
	case now.Sub(w.advanced) >= restorePatience<<min(w.hangs, 6):
		w.hangs, w.pausedUntil = w.hangs+1, now.Add(restorePause)
		s.observer.SetWarning("restore_command", hangingRestoreWarning)
	default:
		return
	}
	for _, p := range processes {
		if p.PID != shell.PID && p.Process().Alive() { // the shell must live to report an ordinary failure
			_ = syscall.Kill(p.PID, syscall.SIGKILL)
		}
	}
}

// findRestoreShell returns the shell in which PostgreSQL runs restore_command.
func findRestoreShell(postmaster int) (procfs.Process, bool) {
	below, _ := procfs.Descendants(postmaster) // the shell comes before its subshell
	for _, p := range below {
		command := process.CommandLine(p.PID)
		if strings.HasPrefix(command, "sh\x00-c\x00") && strings.HasSuffix(command, pgconf.RestoreCommandEnd+"\x00") {
			return p, true
		}
	}
	return procfs.Process{}, false
}
