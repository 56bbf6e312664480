// SPDX-License-Identifier: Apache-2.0

package core

import (
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Situation is what a member knows at one instant. Its methods are the questions that operations
// may ask the core.
type Situation struct {
	// View is empty before the first read of the DCS.
	View   *cluster.View
	Policy *Policy
	// Now and Wall are those of the observation.
	Now  cluster.Instant
	Wall int64
	f    *facts
}

// Observe returns the situation after a new observation.
func Observe(s State, o Observation, p Policy) Situation { return Recall(updateState(s, o, p), o, p) }

// Recall returns the situation of a state that knows the observation already, such as the state
// that the last decision returned.
func Recall(s State, o Observation, p Policy) Situation {
	f := gatherFacts(s, o, p)
	return Situation{View: &f.view, Policy: &f.p, Now: o.Now, Wall: o.Wall, f: f}
}

// Self returns the name of this member.
func (x Situation) Self() string { return x.Policy.Self.Name }

// Leader returns the member that leads or has led last.
func (x Situation) Leader() string { return x.f.leader.Holder }

// ReachesDCS reports whether the DCS has answered lately.
func (x Situation) ReachesDCS() bool { return dcsReachable.holds(x.f) }

// MayWrite reports whether this member owns its name, and its view is good for a transaction.
func (x Situation) MayWrite() bool {
	return x.f.s.Claim.Done && x.ReachesDCS() && ownWritesSeen.holds(x.f)
}

// Paused reports whether the cluster is paused.
func (x Situation) Paused() bool { return clusterPaused.holds(x.f) }

// HasQuorumDurability reports whether the cluster has a cohort.
func (x Situation) HasQuorumDurability() bool { return hasQuorumDurability(x.f.o.View) }

// HasLeader reports whether a leadership is in force.
func (x Situation) HasLeader() bool { return x.f.inForce() }

// HasOpenLeader reports whether the PostgreSQL of the leader accepts writes.
func (x Situation) HasOpenLeader() bool { return x.f.isOpenLeader() || leaderIsOpen.holds(x.f) }

// Leads reports whether this member leads and its PostgreSQL is a primary.
func (x Situation) Leads() bool { return x.f.holdsLeadership() && pgPrimary.holds(x.f) }

// HandsOver reports whether a switchover or a failover is pending.
func (x Situation) HandsOver() bool { return x.f.op.ID != "" }

// IsAlive reports whether the supervisor of a member has given a sign of life lately.
func (x Situation) IsAlive(name string) bool { return x.f.memberAlive(name) }

// IsSettledStandby reports whether a member streams the leader's history and has nothing else to do.
func (x Situation) IsSettledStandby(m cluster.Member) bool { return x.f.isSettledStandby(m) }

// BelongsInCohort reports whether commits should wait for a member while it streams.
func (x Situation) BelongsInCohort(m cluster.Member) bool { return x.f.belongsInCohort(m) }

// WhyNotPromotable returns why the leader would not hand over to a member, or nothing.
func (x Situation) WhyNotPromotable(name string) string { return x.f.whyNotPromotable(name) }

// Objection returns why the self-tests speak against a switchover, or nothing. The next self-tests
// may withdraw an objection, for example after a network was repaired.
func (x Situation) Objection(op cluster.Operation) string { return x.f.switchoverObjection(op) }

// Postmaster identifies the server that runs on this member. It is empty if none runs.
func (x Situation) Postmaster() string { return x.f.pg.postmaster() }

// PostgresDown reports whether the PostgreSQL of this member is known to be down.
func (x Situation) PostgresDown() bool { return x.f.postgresDown() }

// IsWorking reports whether a long action runs on this member.
func (x Situation) IsWorking() bool { return x.f.o.Job != nil }

// Failures returns how an action of this member has failed since it last succeeded.
func (x Situation) Failures(k ActionKind) Retry { return x.f.s.retryOf(k) }

// Copied returns the source of the copy that the intent asked for, and whether it is complete.
func (x Situation) Copied() (from string, complete bool) { return x.f.s.CopiedFrom, x.f.s.Recloned }

// IsOverdue reports whether this member gives up an operation that has made no progress since an
// instant. The member that is responsible for the operation does so first.
func (x Situation) IsOverdue(since cluster.Instant, responsible bool) bool {
	return x.f.isOverdue(since, responsible)
}

// postmaster identifies the running server: see Member.Postmaster.
func (pg *Postgres) postmaster() string {
	if pg.PostmasterPID == 0 {
		return ""
	}
	return strconv.Itoa(pg.PostmasterPID) + "/" + strconv.FormatInt(pg.StartedUnix, 10)
}
