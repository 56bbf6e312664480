// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// Observation is everything that the supervisor knows at one tick.
type Observation struct {
	// Now is the time of the tick. Wall is the wall clock in Unix nanoseconds. It is written into
	// records for people. No decision of the core depends on it.
	Now  cluster.Instant
	Wall int64
	// View is the last consistent view of the DCS; nil before the first read.
	View *cluster.View
	// Postgres is the last report of the PostgreSQL plugin; nil before the first report.
	Postgres *Postgres
	// Deadman is the state that the launcher last confirmed.
	Deadman Deadman
	// Job is the long PostgreSQL action that is running. It is nil if no such action is running.
	Job *Job
	// Finished are the PostgreSQL actions that ended since the last tick, oldest first.
	Finished []Finished
	// Committed are the commits that ended since the last tick, oldest first.
	Committed []Committed
	// Heard are the last messages of the other supervisors, sorted by name.
	Heard []Heard
	// Probe is the state of the probe of the member that MemberToProbe returned.
	Probe Probe
	// Unreached are the members whose REST interfaces accept no connection from this host.
	Unreached []Unreached
	// SelfTest is the last self-test of this member.
	SelfTest SelfTest
	// Poolers are the poolers of this host.
	Poolers Poolers
	// WatchdogReady is false when the watchdog is required and cannot be used, and also until the
	// supervisor has proven that it can fence. This member may not take over then.
	WatchdogReady bool
	// WatchdogPending says that the watchdog is used but not armed yet. PostgreSQL must not open
	// before the watchdog is armed.
	WatchdogPending bool
	// Unstored says that the supervisor could not store the state of the last tick.
	Unstored bool
	// Notes go into the member record unread.
	Notes cluster.Notes
	// Stopping says that the supervisor was asked to stop PostgreSQL and end.
	Stopping bool
}

// Postgres is the state of the local PostgreSQL as the plugin has proven it.
type Postgres struct {
	// At is when the report arrived.
	At      cluster.Instant
	Status  cluster.Status
	Role    cluster.Role
	Message string
	Empty   bool
	// HalfRewound says that the data directory is unusable because a rewind by pgvigil was
	// interrupted.
	HalfRewound    bool
	SystemID       uint64
	Timeline       cluster.Timeline
	LSN            cluster.LSN
	Received       cluster.LSN
	Replayed       cluster.LSN
	Receiver       *Receiver
	Senders        []Sender
	PostmasterPID  int
	StartedUnix    int64
	ServerVersion  uint32
	PendingRestart []string
	Launched       bool
	DataDir        string
	Upstream       string
	// Restores says that PostgreSQL also reads WAL from an archive.
	Restores     bool
	Checkpointed bool
	// Closed says that PostgreSQL accepts no session of the plugin. A standby that is starting and
	// closed has received nothing since its start, and can be detached and promoted as it is. If
	// PostgreSQL is running and closed, its exact position is not known. If it is a primary, its
	// standbys are not known either.
	Closed bool
	// Lowers says that a standby runs with a parameter above its configured value, and that
	// PostgreSQL can apply the lower value only when it starts on the leader.
	Lowers bool
	// SettingsTooLow says that a standby has ended only because a parameter was lower than on its
	// primary.
	SettingsTooLow bool
	// Stalled says that PostgreSQL waits for its disk. It is a primary, so that commits hang, or it
	// is being promoted.
	Stalled bool
	// FellShort says that PostgreSQL replayed less WAL than this member was elected with.
	FellShort bool
	// Confirmed is the position that a primary was elected with, if PostgreSQL has confirmed it.
	Confirmed cluster.LSN
	// Namesake is how far a replication client may have acknowledged commits of this primary under
	// the name of a member.
	Namesake cluster.LSN
	// WorkDone changes whenever a start, a recovery, a checkpoint or a shutdown has advanced.
	WorkDone uint64
	// Warnings are sentences for operators. No decision depends on them.
	Warnings []string
	// Advice tells an administrator about something that can wait.
	Advice string
	Slots  []string
	// SyncNames is synchronous_standby_names as new sessions see it. SyncSettled says that every
	// process uses this value. On a primary, no commit after SyncBarrier is acknowledged by an
	// earlier value.
	SyncNames      string
	SyncSettled    bool
	SyncBarrier    cluster.LSN
	ReplayPaused   bool
	ReplayedAtUnix int64
}

// Receiver is the WAL receiver of a standby.
type Receiver struct {
	Status  string
	Host    string
	Port    uint16
	Silence cluster.Span
	Slot    string
	// End is the end of the sender's WAL as the sender last reported it; 0 if the sender has not
	// reported it yet.
	End cluster.LSN
}

// Sender is a WAL sender of a primary. Member is the standby that it serves.
type Sender struct {
	Member, State, SyncState   string
	Sent, Write, Flush, Replay cluster.LSN
}

// Deadman is the state of the kernel timer that kills PostgreSQL. Present says that a launcher
// answers. ArmedUntil 0 means that the timer is off.
type Deadman struct {
	Present    bool
	ArmedUntil cluster.Instant
}

// Job is a long action that is running.
type Job struct {
	Kind  ActionKind
	Epoch cluster.Epoch
	Since cluster.Instant
	// Phase, Done and Total describe the progress for people. Done and Total are bytes; 0 is not
	// known.
	Phase       string
	Done, Total uint64
}

// Outcome is the result of an action. Everything that is not proven is OutcomeUnknown.
type Outcome string

// These are the outcomes of an action.
const (
	OutcomeDone    Outcome = "done"
	OutcomeRefused Outcome = "refused"
	OutcomeUnknown Outcome = "unknown"
)

// Finished is an action that ended.
type Finished struct {
	Kind    ActionKind
	Epoch   cluster.Epoch
	At      cluster.Instant
	Outcome Outcome
	// Hopeless says that the action was refused and trying it again cannot help.
	Hopeless bool
	Message  string
	// Received is where the WAL of a standby ended when ActDetach cut it off.
	Received cluster.Position
}

// Committed is a commit that ended.
type Committed struct {
	Purpose CommitPurpose
	Outcome Outcome
	// Conflict says that the commit was refused because a compare did not hold. Any other refusal
	// means that nothing was sent.
	Conflict bool
	Revision cluster.Revision
	// Leader is the leader record the commit wrote, if it wrote one.
	Leader *cluster.Leader
	// Cohort is the cohort record the commit wrote, if it wrote one.
	Cohort  *cluster.Cohort
	Message string
}
