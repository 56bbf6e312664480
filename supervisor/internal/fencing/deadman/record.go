// SPDX-License-Identifier: Apache-2.0

package deadman

// Names of the launcher's own files, relative to the run directory. Package launcherfiles contains
// the names of the other files.
const (
	SocketFile = "launcher.sock"
	ExitFile   = "launcher.exit.json"
	LockFile   = "launcher.lock"
)

// Exit says how PostgreSQL ended. It also confirms that no process of PostgreSQL is left.
type Exit struct {
	PostmasterPID int    `json:"postmaster_pid"`
	ExitCode      int    `json:"exit_code"`        // -1 if a signal ended it
	Signal        int    `json:"signal,omitempty"` // 0 if it exited
	Cause         string `json:"cause"`            // one of the Cause constants
	AtBoottimeNs  int64  `json:"at_boottime_ns"`   // when the last descendant had been reaped
	Empty         bool   `json:"empty"`            // always true, because the file is written only when no process is left
	BootID        string `json:"boot_id"`
}

// The causes of PostgreSQL's end, as the launcher saw them.
const (
	CausePostmaster = "postmaster" // the postmaster ended by itself, or another process stopped it
	CauseKill       = "kill"       // the kill command
	CauseDeadline   = "deadline"   // the deadline passed
)
