// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// An operator can dismantle a cluster: pgvigil stops managing it, and the data stay. The cluster is
// paused from the first moment on, so no member takes over by itself, neither now nor later. Then
// the members leave in this order:
//
//  1. The leader makes its PostgreSQL wait for no standby (wantedCohort).
//  2. Each standby stops its PostgreSQL, and removes its own record.
//  3. When no other member is left, the leader removes all records. Its PostgreSQL keeps running.
//
// No member coordinates this. Each member learns from the records whether it may leave. So the work
// goes on after a restart of any supervisor.

// Departure says how a member leaves a cluster that is being dismantled.
type Departure string

const (
	// NoDeparture means that the member stays for now.
	NoDeparture Departure = ""
	// DepartStopped means that PostgreSQL stops before the supervisor ends.
	DepartStopped Departure = "stopped"
	// DepartRunning means that the supervisor ends, and PostgreSQL keeps running as a primary.
	DepartRunning Departure = "running"
)

// DepartureDue returns whether and how this member has to leave the cluster now.
func DepartureDue(s State, o Observation, p Policy) Departure {
	if o.View == nil || !o.View.Config.Value.Dismantling {
		return NoDeparture
	}
	f := gatherFacts(s, o, p)
	switch {
	case anyPending(&f.view).ID != "":
		return NoDeparture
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

// anyPending returns a pending operation. It is zero if none is pending.
func anyPending(v *cluster.View) cluster.Operation {
	for _, op := range append(v.PendingReinits(), v.Operation.Value, v.Restart.Value.Operation) {
		if op.State == cluster.Pending {
			return op
		}
	}
	return cluster.Operation{}
}

// BeginDismantling returns the transaction by which an operator begins to dismantle the cluster, or
// the reason why this is not possible now.
func BeginDismantling(s State, o Observation, p Policy) (Commit, *cluster.Refusal) {
	f := gatherFacts(s, o, p)
	if !dcsReachable.holds(f) {
		return Commit{}, newRefusal("the DCS cannot be reached")
	}
	if !f.inForce() {
		return Commit{}, newRefusal("no member leads: the data to keep are those of a leader")
	}
	if !f.isOpenLeader() && !leaderIsOpen.holds(f) {
		return Commit{}, newRefusal("PostgreSQL of the leader %s does not accept writes yet: try again later", f.leader.Holder)
	}
	if op := anyPending(&f.view); op.ID != "" {
		return Commit{}, newRefusal("a %s is under way: wait for the end, or run pgvigil cancel", op.Kind)
	}
	for _, name := range f.otherMembers() {
		if !f.memberAlive(name) {
			return Commit{}, newRefusal(
				"the supervisor of %[1]s is silent: start it, or remove the member with pgvigil forget %[1]s", name,
			)
		}
	}
	return Commit{
		Purpose:  CommitRecord,
		Compares: []cluster.Compare{{Key: cluster.KeyConfig, Rev: f.view.Config.Rev}},
		Writes:   []cluster.Write{{Key: cluster.KeyConfig, Record: cluster.Config{Paused: true, Dismantling: true}}},
	}, nil
}
