// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// PostgreSQL starts a process for each client, also if all connections are in use. The process
// waits a minute for the first message of the client. So somebody who can connect, but not log in,
// could start so many processes that the host has no memory left. The kernel would then end
// PostgreSQL.

const (
	// maxSilentClients is how many clients may be connected that have not sent anything yet.
	maxSilentClients = 500
	// silentClientsPause is the time between two looks at the clients during a flood.
	silentClientsPause = 100 * time.Millisecond
	// silentClientPatience is how long every client may be silent. After a failover, thousands of
	// clients may connect at the same moment, and each needs some time for its first message.
	silentClientPatience = 500 * time.Millisecond
	// silentClientsReport is the time between two lines in the log during a long flood.
	silentClientsReport = time.Minute
)

// silentClients ends processes that wait for the first message of a client, if there are too many.
type silentClients struct {
	busy atomic.Bool
	// others is how many other children the postmaster had at the last close look.
	others int
	// unreported is how many clients were disconnected since the last line in the log, at reported.
	unreported int
	reported   time.Time
}

// limitInBackground starts the work if PostgreSQL has many more processes than before.
func (c *silentClients) limitInBackground(ctx context.Context, s *Server, postmaster int) {
	children, _ := process.ListChildren(postmaster) // the postmaster may have ended
	if c.busy.Load() || !c.mayBeTooMany(children) {
		return
	}
	c.busy.Store(true)
	s.wait.Go(func() {
		defer c.busy.Store(false)
		c.unreported += c.limit(ctx, postmaster)
		if c.unreported > 0 && time.Since(c.reported) > silentClientsReport {
			s.log.Warn("too many clients connected to postgresql and sent nothing, so pgvigil disconnected some",
				"disconnected", c.unreported)
			c.unreported, c.reported = 0, time.Now()
		}
	})
}

// limit returns when there are few silent clients again. It returns how many it has disconnected.
func (c *silentClients) limit(ctx context.Context, postmaster int) (ended int) {
	command := process.CommandLine(postmaster)
	since := map[int]time.Time{} // when each silent client was first seen
	for {
		children, _ := process.ListChildren(postmaster)
		if !c.mayBeTooMany(children) {
			return ended
		}
		silent := slices.DeleteFunc(slices.Clone(children), func(pid int) bool { return !isSilent(pid, command) })
		c.others = len(children) - len(silent)
		since = noteSilent(since, silent, time.Now())
		// The oldest come first. The newest may still send something.
		for _, pid := range silent[:max(0, len(silent)-maxSilentClients/2)] {
			isLate := time.Since(since[pid]) >= silentClientPatience && isAsleep(pid)
			if isLate && isSilent(pid, command) && syscall.Kill(pid, syscall.SIGTERM) == nil {
				ended++
			}
		}
		if !sleep.WithContext(ctx, silentClientsPause) {
			return ended
		}
	}
}

// noteSilent returns since when each of the silent clients is silent. The map has the earlier
// result.
func noteSilent(since map[int]time.Time, silent []int, now time.Time) map[int]time.Time {
	out := make(map[int]time.Time, len(silent))
	for _, pid := range silent {
		out[pid] = now
		if first, known := since[pid]; known {
			out[pid] = first
		}
	}
	return out
}

// mayBeTooMany reports whether a close look is necessary. Without this, each look would read a file
// for every session of a large server.
func (c *silentClients) mayBeTooMany(children []int) bool {
	c.others = min(c.others, len(children))
	return len(children) > c.others+maxSilentClients
}

// isSilent reports whether a child of the postmaster still waits for the first message of its
// client. Until then, it has the command line of the postmaster. Afterwards PostgreSQL writes there
// what the process does.
func isSilent(pid int, postmasterCommand string) bool {
	return postmasterCommand != "" && process.CommandLine(pid) == postmasterCommand
}

// isAsleep reports whether a process waits. If it does not, it may have got a message, and only
// needs a processor.
func isAsleep(pid int) bool {
	now, err := process.ReadSleepState(pid)
	return err == nil && now.Asleep
}
