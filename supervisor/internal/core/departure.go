// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"
)

// Departure says how a member leaves the cluster.
type Departure string

const (
	// NoDeparture means that the member stays for now.
	NoDeparture Departure = ""
	// DepartStopped means that PostgreSQL stops before the supervisor ends.
	DepartStopped Departure = "stopped"
	// DepartRunning means that the supervisor ends, and PostgreSQL keeps running as a primary.
	DepartRunning Departure = "running"
)

// DepartureDue returns whether and how this member leaves the cluster now. It does so only if the
// intent asks for it and the cluster can do without the member.
func DepartureDue(s State, o Observation, p Policy) Departure {
	if !s.Intent.Leave {
		return NoDeparture
	}
	f := gatherFacts(s, o, p)
	switch {
	case !dcsReachable.holds(f), !ownWritesSeen.holds(f):
		return NoDeparture
	case f.isLoneServer():
		return DepartRunning
	case f.isDispensable():
		return DepartStopped
	}
	return NoDeparture
}

// isLoneServer reports whether this leader is the last member, and its PostgreSQL needs no
// supervisor: no deadman kills it, its commits wait for no standby, and it has no slots.
func (f *facts) isLoneServer() bool {
	unguarded := !f.pg.Launched || f.o.Deadman.Present && f.o.Deadman.ArmedUntil == 0
	return f.s.Hold.Indefinite && f.s.Hold.Record.Paused && unguarded && pgPrimary.holds(f) &&
		f.pg.SyncNames == "" && len(f.pg.Slots) == 0 && len(f.otherMembers()) == 0 &&
		f.o.Job == nil && !f.o.Stopping
}

// isDispensable reports whether the cluster goes on without this standby: another member leads for
// good, and no commit waits for this standby.
func (f *facts) isDispensable() bool {
	return f.leader.Holder != f.p.Self.Name && f.leader.Paused && leaderIsOpen.holds(f) &&
		!slices.Contains(f.view.Cohort.Value.Members, f.p.Self.Name)
}
