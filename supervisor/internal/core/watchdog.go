// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// These results of WatchdogUntil are not deadlines.
const (
	// StopWatchdog stops the device.
	StopWatchdog cluster.Instant = 0
	// StarveWatchdog leaves the device armed and does not feed it, so that it resets the host.
	StarveWatchdog cluster.Instant = 1
)

// IsWatchdogDeadline reports whether a result of WatchdogUntil is a deadline.
func IsWatchdogDeadline(until cluster.Instant) bool { return until > StarveWatchdog }

// WatchdogUntil returns until when the watchdog may be fed:
//
//   - the end of the leadership, while PostgreSQL is or may be writable here, or is about to be
//     promoted
//   - StarveWatchdog, while PostgreSQL may be writable without a leadership
//   - StopWatchdog, when PostgreSQL is known not to be writable, or when the leadership does not
//     expire because the cluster is paused
//
// The argument s is the state that Decide returned for o.
func WatchdogUntil(s State, o Observation, p Policy) cluster.Instant {
	f := gatherFacts(s, o, p)
	switch {
	case s.Hold.Indefinite:
		return StopWatchdog
	case (o.Postgres == nil || s.Writable) && s.Hold.Epoch == 0:
		return StarveWatchdog
	case maybeWritable.holds(f), pgStandby.holds(f) && f.holdsLeadership():
		return s.Hold.Deadline
	}
	return StopWatchdog
}
