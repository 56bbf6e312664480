// SPDX-License-Identifier: Apache-2.0

package deadman

import (
	"errors"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
)

// SoftLead is how long before the armed instant a running launcher begins to end PostgreSQL. So
// PostgreSQL has normally ended at that instant.
const SoftLead = 100 * time.Millisecond

// DefaultGrace is the time between SIGQUIT and SIGKILL if a kill command names no time.
const DefaultGrace = 200 * time.Millisecond

var (
	// ErrNoLauncher means that nothing answers on the launcher's socket because no launcher holds
	// it open.
	ErrNoLauncher = errors.New("no launcher running")
	// ErrRefused means that the launcher answered and did not do what was asked.
	ErrRefused = errors.New("refused by the launcher")
	// ErrNotEmpty means that processes of PostgreSQL are left.
	ErrNotEmpty = errors.New("processes left")
)

// Status is what the launcher says about itself and PostgreSQL.
type Status struct {
	launcherfiles.Record
	ArmedUntilNs int64 `json:"armed_until_ns"` // CLOCK_BOOTTIME; 0 if not armed
	Running      bool  `json:"running"`        // the launcher has not seen the postmaster end
	Stopping     bool  `json:"stopping"`       // PostgreSQL is being ended; the launcher accepts no new deadline
	Children     int   `json:"children"`       // descendants of the launcher, the postmaster included
	UptimeNs     int64 `json:"uptime_ns"`      // since the postmaster was forked
}

// Reply is one answer on the socket.
type Reply struct {
	OK    bool   `json:"ok"`
	Error string `json:"error,omitempty"`
	*Status
	Exit *Exit `json:"exit,omitempty"`
}
