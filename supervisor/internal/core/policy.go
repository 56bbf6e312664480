// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// Policy is the checked configuration, in the units that the core uses.
type Policy struct {
	Self Self
	// TTL is how long a leadership of this member lasts without a renewal.
	TTL cluster.Span
	// DriftPPM is how much the speeds of two hosts' clocks may differ, in millionths.
	DriftPPM int64
	// Watchdog is how long after a renewal the watchdog device resets the host; 0 if there is none.
	Watchdog cluster.Span
	// Quorum asks for quorum durability. SyncStandbys standbys must then acknowledge each commit.
	// If fewer standbys are fit, the number is lower, but never below MinSync.
	Quorum       bool
	SyncStandbys int
	MinSync      int
	// PreferOtherZone leaves standbys in the leader's zone out of the cohort while SyncStandbys
	// standbys in other zones stream.
	PreferOtherZone bool
	// Failsafe lets a leader with asynchronous durability go on without the DCS, as long as all other
	// members promise not to take over.
	Failsafe bool
	// SuspectAfter is how long a leader's supervisor may be silent before it is suspected.
	SuspectAfter cluster.Span
	// MaximumLag is how many bytes a candidate may be behind the last known position of the leader.
	MaximumLag uint64
	// StopPatience is how long a planned stop of PostgreSQL may make no progress before its
	// sessions are killed.
	StopPatience cluster.Span
	// StartTimeout is how long an elected member may make no progress in opening PostgreSQL before it
	// gives up its leadership; 0 is without limit.
	StartTimeout cluster.Span
	// Routers says that this host has routers, which must be told where the primary is.
	Routers bool
	// Reclone allows to replace a data directory that cannot be rewound.
	Reclone bool
}

// Self describes this supervisor: the part of its member record that does not depend on PostgreSQL.
type Self struct {
	Name, Instance, Token string
	API                   string
	Host                  string
	Port                  uint16
	Version               string
	NoFailover            bool
	Priority              int
	Tags                  map[string]string
	// CannotFence is copied to Member.CannotFence.
	CannotFence bool
}

// The following times are derived from the configuration. Safety and liveness depend on these
// relations:
//
//   - The fence margin is longer than the time to kill every backend, so that a fenced primary is
//     down before its deadline.
//   - The deadman margin is shorter than the fence margin, so that the loop acts first, and the
//     kernel acts only if the loop cannot.
//   - The loop and the kernel both act before the watchdog resets the host, if the time between two
//     renewals allows this.
//   - The leader renews its leadership four times in a TTL, so that one lost answer has no effect.

// RenewEvery is the interval between two renewals of the leadership.
func (p Policy) RenewEvery() cluster.Span { return p.TTL / 4 }

// FenceMargin is how long before the end of the leadership the supervisor kills a primary whose
// leadership was not renewed.
func (p Policy) FenceMargin() cluster.Span { return p.killTime() + p.watchdogReserve() }

// killTime is how long it may take to end all processes of PostgreSQL. This takes longer on a busy
// machine, so the time grows with the TTL.
func (p Policy) killTime() cluster.Span {
	return min(max(p.TTL/8, 400*cluster.Millisecond), 1500*cluster.Millisecond)
}

// watchdogReserve is how long before the end of the leadership the watchdog resets the host. It is
// limited, so that a renewal which is late by half its interval does not cause fencing.
func (p Policy) watchdogReserve() cluster.Span {
	if p.Watchdog == 0 {
		return 0
	}
	return max(min(p.TTL-p.Watchdog, p.TTL*5/8-p.killTime()), 0)
}

// DeadmanMargin is how long before the end of the leadership the deadman kills a primary whose
// leadership was not renewed.
func (p Policy) DeadmanMargin() cluster.Span {
	return min(max(p.TTL/12, 250*cluster.Millisecond), cluster.Second) + p.watchdogReserve()
}

// MemberRecordInterval is the longest time between two writes of a member record.
func (p Policy) MemberRecordInterval() cluster.Span {
	return min(max(p.TTL*2/3, 500*cluster.Millisecond), 5*cluster.Second)
}

// MemberTTL is the age at which a member record means that its supervisor is dead.
func (p Policy) MemberTTL() cluster.Span { return p.MemberRecordInterval() * 5 / 2 }

// RaceGrace is how long a candidate waits for the other candidates to publish their positions.
func (p Policy) RaceGrace() cluster.Span { return 300 * cluster.Millisecond }

// ReapGrace is how long the launcher may take to end the processes that a dead postmaster left.
// After that the supervisor ends them.
func (p Policy) ReapGrace() cluster.Span { return 150 * cluster.Millisecond }

// PositionGrace is how long a running PostgreSQL may take to report its position. After that an
// election continues without it.
func (p Policy) PositionGrace() cluster.Span { return 2 * cluster.Second }

// EndGrace is how long a leader whose PostgreSQL ended tries to find the end of its WAL. After that
// it gives up its leadership without saying where the WAL ends.
func (p Policy) EndGrace() cluster.Span { return cluster.Second }

// ReturnGrace is how long candidates that lack WAL wait for the return of the old leader, which has
// all WAL.
func (p Policy) ReturnGrace() cluster.Span { return p.TTL }

// StreamGrace is how long a standby may fail to stream from its leader before the next way is
// tried: rewinding, then a fresh copy.
func (p Policy) StreamGrace() cluster.Span { return max(p.TTL, 5*cluster.Second) }

// HeartbeatInterval is the interval between two heartbeats to the other supervisors.
func (p Policy) HeartbeatInterval() cluster.Span { return 200 * cluster.Millisecond }

// ProbeAfter is how long a leader's supervisor may be silent before the other members ask its
// PostgreSQL for a sign of life. Heartbeats that arrive in time cause no probe.
func (p Policy) ProbeAfter() cluster.Span { return max(p.SuspectAfter/3, p.HeartbeatInterval()*5/4) }

// SuspectBusyAfter replaces SuspectAfter while the kernel of the leader's host answers. The host is
// not lost then, and its processes may only be waiting for a processor.
func (p Policy) SuspectBusyAfter() cluster.Span { return max(p.SuspectAfter, 800*cluster.Millisecond) }

// ProbeGrace is how long PostgreSQL may take to answer a probe.
func (p Policy) ProbeGrace() cluster.Span { return 300 * cluster.Millisecond }

// AloneAfter is how long the heartbeats of a leader may stay unanswered before the leader reports
// this in its heartbeats. The other members then ask its PostgreSQL for a sign of life.
func (p Policy) AloneAfter() cluster.Span { return 2 * p.ProbeAfter() }

// AbsenceGrace is how long a host may refuse connections to a silent supervisor. This is the time
// to restart the supervisor. systemd accepts connections for as long as it will restart the
// supervisor.
func (p Policy) AbsenceGrace() cluster.Span { return cluster.Second }

// BallotGrace is how long a member that could take over waits for members that may have more WAL.
func (p Policy) BallotGrace() cluster.Span { return 200 * cluster.Millisecond }

// RestartGrace is how long a leader that gave up leaves its PostgreSQL stopped, so that the other
// members can elect one of them. Starting it earlier would usually fail.
func (p Policy) RestartGrace() cluster.Span { return cluster.Second }

// SyncGrace is how long a synchronous standby may be missing before commits no longer wait for it.
func (p Policy) SyncGrace() cluster.Span { return max(p.TTL, 2*cluster.Second) }

// AskAfter is how long after the last renewal a leader asks its cohort for promises. After this
// time a renewal is overdue, and there is still enough time before the leader would be fenced.
func (p Policy) AskAfter() cluster.Span {
	fenced := p.TTL.ShorterByDrift(p.DriftPPM) - p.FenceMargin()
	return p.RenewEvery() + (fenced-p.RenewEvery())/3
}

// PromiseSpan is the duration of the promises that a leader requests. It is the time until the
// leader would be fenced, plus three heartbeat intervals. A longer promise would delay the
// replacement of a leader that can send and cannot receive. It is never longer than a TTL.
func (p Policy) PromiseSpan() cluster.Span {
	return min(p.TTL, p.FenceMargin()+max(p.RenewEvery(), 3*p.HeartbeatInterval()))
}

// OperationTimeout is how long an operation may be pending without progress.
func (p Policy) OperationTimeout() cluster.Span { return 60 * cluster.Second }

// UnreachedGrace is how long the REST interface of a live member may accept no connection before
// this is reported. A restart of the supervisor is shorter.
func (p Policy) UnreachedGrace() cluster.Span { return 3 * cluster.Second }

// viewTTL is the age at which a view of the DCS is too old to act on.
func (p Policy) viewTTL() cluster.Span { return p.TTL }
