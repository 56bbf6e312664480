// SPDX-License-Identifier: Apache-2.0

// Package status contains the types with which the loop and the REST interface communicate. The
// loop publishes a complete, immutable Snapshot after each tick. The REST interface sends requests
// to the loop. Readers of a Snapshot never wait for the loop.
package status

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
)

// Snapshot is the state of the cluster as this member knew it at one tick. Nobody changes a
// Snapshot after it was published.
type Snapshot struct {
	Cluster, Namespace, Name, Version string
	// Tick counts the ticks of the loop. At is the time of this tick, on CLOCK_BOOTTIME.
	Tick uint64
	At   cluster.Instant
	TTL  cluster.Span
	// Wall is the time of this tick by the wall clock, in Unix nanoseconds. It is only shown to
	// people.
	Wall int64
	// Hold is this member's own leadership, or zero if it has none. The leadership is valid only
	// until Hold.Deadline, even if the loop hangs and publishes no newer Snapshot.
	Hold core.Hold
	// Postgres and View are the latest observations. They are nil before the first observation.
	Postgres *core.Postgres
	View     *cluster.View
	Deadman  core.Deadman
	Job      *core.Job
	// Reason says why the core chose the last plan. Plan contains the actions of that plan. Recent
	// contains the last changes of the rule, the newest at the end.
	Reason  core.Reason
	Plan    []core.ActionKind
	Recent  []Decision
	Plugins []Plugin
	// DCSSeen is the time of the last answer of the DCS on CLOCK_BOOTTIME. DCSSeenUnix is the same
	// time in Unix seconds.
	DCSSeen     cluster.Instant
	DCSSeenUnix int64
	// DCSLatency says how long calls to the DCS take.
	DCSLatency Latency
	// Stale contains the sorted names of the members whose records have not changed for a long
	// time. Their supervisors are considered dead.
	Stale []string
	// LeaderLive is true if the leadership in View is in force, by this member's own clock.
	LeaderLive bool
	// LeaderSuspected is true if this member has a reason to replace the leader before the leadership
	// expires.
	LeaderSuspected bool
	// LeaderRenewed is when this member last saw a change of the leader record.
	LeaderRenewed cluster.Instant
	// TakenBy is the rule by which this member took its present leadership. It is empty if an earlier
	// process took the leadership.
	TakenBy cluster.RuleID
	// RoutedEpoch is the epoch whose primary the routers of this host know. It is 0 if they know no
	// primary, or if there are no routers.
	RoutedEpoch cluster.Epoch
	Watchdog    Watchdog
	// Heard contains the last messages of the other supervisors. Probe contains the answers of
	// another member's PostgreSQL. Heartbeats counts datagrams.
	Heard      []core.Heard
	Probe      core.Probe
	Heartbeats Heartbeats
	// Handover is the last handover that this member saw.
	Handover Handover
	// VotedEpoch is the current epoch if this member has voted in it or is about to vote. Such a
	// member receives no WAL. Otherwise it is 0.
	VotedEpoch cluster.Epoch
	// MaximumLag is how many bytes a standby may be behind the leader and still replace the leader.
	MaximumLag uint64
	// Warnings are sentences about this host that somebody should read.
	Warnings []string
	// CannotServe is what this member says in cluster.Member.CannotServe. It is also known without the
	// DCS.
	CannotServe cluster.Defect
	// CannotFence says why the supervisor has failed to prove that it can fence, and what to change.
	// It is one of the Warnings, or empty.
	CannotFence string
	// Dismantled says that this member was the last one of a dismantled cluster, and has left.
	Dismantled bool
}

// LeaderEnd returns the greatest WAL position that the leader is known to have reached, or 0 if
// none is known.
func (s *Snapshot) LeaderEnd() cluster.LSN {
	if s.View == nil {
		return 0
	}
	leader := s.View.Leader.Value
	end := max(leader.LSN, s.View.Member(leader.Holder).Value.LSN)
	if s.Postgres != nil {
		end = max(end, s.Postgres.Received)
	}
	return end
}

// Cohort returns the cohort of the current epoch. If the cohort has no members, durability is
// asynchronous.
func (s *Snapshot) Cohort() cluster.Cohort {
	if s.View == nil || s.View.Cohort.Value.Epoch != s.View.Epoch.Value.Epoch {
		return cluster.Cohort{}
	}
	return s.View.Cohort.Value
}

// Leads reports whether this member was the leader and its PostgreSQL was the primary at the time
// of the snapshot.
func (s *Snapshot) Leads() bool {
	return s.Hold.Valid(s.At) && s.Postgres != nil && s.Postgres.Role == cluster.RolePrimary && !s.Postgres.FellShort
}

// Decision is one change of the rule that decides.
type Decision struct {
	// AtUnixNano is the time by the wall clock. It is only shown to people.
	AtUnixNano int64
	Epoch      cluster.Epoch
	Reason     core.Reason
	Plan       []core.ActionKind
}

// KindDCS is the Plugin.Kind of the plugin for the DCS.
const KindDCS = "dcs"

// KindRouter is the Plugin.Kind of the plugins for routers.
const KindRouter = "router"

// Plugin is the state of a plugin process, as the supervisor sees it.
type Plugin struct {
	Name, Kind, Version string
	PID                 int
	Up, Healthy         bool
	Restarts            int
	Message             string
	// Remark is something that an operator should know about a plugin that works.
	Remark string
	// Servers is how many servers a DCS has, and ServersAnswering how many of them answer. Both are
	// 0 if the plugin does not know.
	Servers, ServersAnswering int
	// Voters are the servers that vote in a DCS, if the plugin knows them.
	Voters []dcsdata.Voter
	// Blocked says that a router has passed no clients for some time. Passing says that it has passed
	// them for as long.
	Blocked, Passing bool
}

// Watchdog is the state of /dev/watchdog.
type Watchdog struct {
	Mode  string
	Armed bool
	// Failed is true if the device is required but cannot be used. Then this member may not lead.
	Failed bool
	// Timeout is the timeout that the driver really uses. It is 0 before the device was set. Fires
	// is the time when the device resets the host if nobody feeds the device. It is 0 if the device
	// does not run or was not fed yet.
	Timeout time.Duration
	Fires   cluster.Instant
	// LastReset says why the host booted, as far as the driver knows. It is empty if the driver
	// does not know.
	LastReset string
	// Message says why the device is not used, or what an operator should know about a device that
	// is used. It may be empty.
	Message string
}

// Heartbeats counts the datagrams between supervisors since this supervisor started.
type Heartbeats struct {
	// Authenticated is true if the configuration has a secret for heartbeats.
	Authenticated          bool
	Received, Sent, Unsent uint64
	// Dropped counts the datagrams that were ignored, by reason.
	Dropped map[string]uint64
}

// SettingsChange is a request to change the PostgreSQL parameters for the whole cluster.
type SettingsChange struct {
	// Parameters contains the new values by name. Nil removes a parameter.
	Parameters map[string]*string
	// Replace also removes every parameter that Parameters does not name.
	Replace bool
	// Base is the number of the revision that the caller has read. The change is refused if another
	// revision is in force. With nil, this does not matter.
	Base *uint64
	// DryRun only checks the parameters with the PostgreSQL of this member.
	DryRun bool
	// Reason is what the caller says about the change. By is the name of the caller.
	Reason, By string
}

// SettingsKeeper takes changes of the PostgreSQL parameters for the whole cluster. Change returns
// the new revision, which is pending until the members have checked it. If nothing would change, it
// returns the revision in force. The error contains a *cluster.Refusal if the change was refused.
type SettingsKeeper interface {
	Change(context.Context, SettingsChange) (cluster.SettingsRevision, error)
}
