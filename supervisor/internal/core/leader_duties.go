// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// leaderDuties returns what a leader always does: renew the leadership in time, keep the deadman
// armed, and write the records that only a leader may write.
func (f *facts) leaderDuties() Plan {
	var plan Plan
	plan = append(plan, f.armDeadman()...)
	if f.recordsLost() {
		return plan // there is nothing to renew
	}
	if f.renewalDue() {
		plan = append(plan, f.renewLeadership())
	}
	return append(plan, f.leaderRecords()...)
}

// renewalDue reports whether a quarter of the TTL has passed, or the content of the leader record
// must change. At the end of a pause, the leader arms the deadman before it changes the record,
// because the lease starts to expire for the other members as soon as the record changes. A leader
// that makes way for another member lets its leadership expire.
func (f *facts) renewalDue() bool {
	h := f.s.Hold
	if h.Record.Handover != f.handoverToSay() || h.Record.Namesake == 0 && f.namesakeToSay() != 0 {
		return true
	}
	if h.Record.Paused != f.pauseWanted() {
		return f.pauseWanted() || f.deadmanBeforeDeadline()
	}
	if f.letsLeadershipExpire() {
		return false
	}
	return h.Record.TTL != f.ttlToSay() || f.o.Now >= h.RenewedAt.Add(f.p.RenewEvery())
}

// ttlToSay returns the TTL for the leader record. A shorter TTL is written only after this member
// itself counts by it and the deadman is set accordingly. As soon as the record contains the
// shorter TTL, other members may count by it.
func (f *facts) ttlToSay() cluster.Span {
	h := f.s.Hold
	if f.p.TTL >= h.Record.TTL || h.Indefinite {
		return f.p.TTL
	}
	countsAlready := h.Deadline <= f.o.Now.Add(f.p.TTL)
	if countsAlready && f.deadmanBeforeDeadline() {
		return f.p.TTL
	}
	return h.Record.TTL
}

// deadmanBeforeDeadline reports whether the deadman ends a writable PostgreSQL before the deadline
// of the leadership.
func (f *facts) deadmanBeforeDeadline() bool {
	if !f.s.Writable {
		return true
	}
	if f.o.Postgres == nil {
		return false
	}
	d := f.o.Deadman
	if !f.pg.Launched && !d.Present {
		return true // PostgreSQL was adopted and has no deadman
	}
	return d.ArmedUntil != 0 && d.ArmedUntil <= f.s.Hold.Deadline
}

// pauseWanted reports whether the leader record should say that the cluster is paused. Before the
// DCS was read, the record stays as it is.
func (f *facts) pauseWanted() bool {
	if f.o.View == nil {
		return f.s.Hold.Record.Paused
	}
	return f.view.Config.Value.Paused
}

// armDeadman sets the deadman to the end of the leadership: before PostgreSQL may become writable,
// and with every renewal.
func (f *facts) armDeadman() Plan {
	d := f.o.Deadman
	if !f.pg.Launched && !d.Present {
		return nil
	}
	want := f.s.Hold.Deadline.Add(-f.p.DeadmanMargin())
	switch {
	case f.s.Hold.Indefinite && d.ArmedUntil != 0:
		return Plan{{Kind: ActDisarm, Epoch: f.s.Hold.Epoch}}
	case !f.s.Hold.Indefinite && d.ArmedUntil != want:
		return Plan{{Kind: ActArm, Epoch: f.s.Hold.Epoch, Until: want}}
	}
	return nil
}

// disarmDeadman switches the deadman off when PostgreSQL is proven to be a standby and stays one.
func (f *facts) disarmDeadman() Plan {
	if f.o.Deadman.ArmedUntil != 0 && !f.s.Writable && pgStandby.holds(f) {
		return Plan{{Kind: ActDisarm, Epoch: f.currentEpoch()}}
	}
	return nil
}

// leaderRecords writes the records that are still missing after the primary has opened.
func (f *facts) leaderRecords() Plan {
	open := pgPrimary.holds(f) && !f.pg.FellShort
	if !open || !dcsReachable.holds(f) || !ownWritesSeen.holds(f) {
		return nil
	}
	if identityMissing.holds(f) && f.pg.SystemID != 0 {
		return Plan{f.fixIdentity()}
	}
	if !f.historyRecorded() {
		return Plan{f.recordHistory()}
	}
	if f.pg.Closed {
		return nil // the standbys that stream are not known
	}
	return f.keepCohort()
}

// historyRecorded reports whether the history contains the leadership of this member.
func (f *facts) historyRecorded() bool {
	return slices.ContainsFunc(f.view.History, func(h cluster.Versioned[cluster.History]) bool { return h.Value.Epoch == f.s.Hold.Epoch })
}

// applySettings updates settings and replication slots when the members have changed or PostgreSQL
// was restarted. After a failure, it waits before the next attempt, unless the synchronous standbys
// of the primary change. Otherwise a missing replication slot could keep commits waiting for a lost
// standby.
func (f *facts) applySettings() Plan {
	if f.recordsLost() || f.pg.Closed || !f.cohortKnown() {
		return nil
	}
	inForce := f.s.Applied == f.applyKey() && f.syncReady()
	if inForce && !f.hasLeftoverSlot() {
		return nil
	}
	set := f.nextSyncSet()
	if !f.mayTry(ActApply) && !f.changesSyncSet(set) {
		return nil
	}
	return Plan{{
		Kind: ActApply, Epoch: f.currentEpoch(), Members: f.otherMembers(), Sync: set,
		Settle: set.K > 0 || f.s.SyncProven.K > 0,
	}}
}

// leftoverSlotPause is the time between two attempts to drop a slot that is still in use.
const leftoverSlotPause = 5 * cluster.Second

// hasLeftoverSlot reports whether PostgreSQL should try again to drop the slot of a member that is
// gone. A slot cannot be dropped while PostgreSQL still has a connection of this member.
func (f *facts) hasLeftoverSlot() bool {
	return len(f.pg.Slots) > len(f.otherMembers()) && f.hasLasted(f.s.LastJobEnd, leftoverSlotPause)
}

// changesSyncSet reports whether the open primary was last told to wait for other standbys.
func (f *facts) changesSyncSet(set SyncSet) bool {
	return pgPrimary.holds(f) && f.s.SyncRequested.String() != set.String()
}

// applyKey identifies the settings and slots of an ActApply.
func (f *facts) applyKey() string {
	return string(f.pg.Role) + " " + strings.Join(f.otherMembers(), " ") + " " + f.nextSyncSet().String()
}

// reportAndRoute returns the actions that every supervisor needs in addition to the plan of its
// rule. They write the member record, make the poolers hold clients back or let them go, and update
// the routers unless the plan already does so.
func (f *facts) reportAndRoute(plan Plan) Plan {
	if f.postgresNotSeenYet() {
		return nil
	}
	out := append(f.publishMember(), f.holdClientsBack()...)
	told := func(a Action) bool { return a.Routes != nil }
	if slices.ContainsFunc(plan, told) || slices.ContainsFunc(out, told) {
		return out
	}
	return append(out, f.tellRouters()...)
}

// postgresNotSeenYet reports whether this process has not seen PostgreSQL yet, while the record of
// the previous process is still recent. The record is left alone then. Routers would take "not
// known" for "gone" and would notice a restart of the supervisor.
func (f *facts) postgresNotSeenYet() bool {
	return f.o.Postgres == nil && f.view.Member(f.p.Self.Name).Value.Token == f.p.Self.Token &&
		f.o.Now.Sub(f.ownRecordSince()) < f.p.MemberTTL()
}

// publishMember writes the member record when something changed, and regularly as a sign of life.
func (f *facts) publishMember() Plan {
	if !dcsReachable.holds(f) || !ownWritesSeen.holds(f) || !f.s.Claim.Done {
		return nil
	}
	cur := f.view.Member(f.p.Self.Name)
	own := f.memberRecord()
	if cur.Exists() && cluster.SameMember(cur.Value, own) && f.o.Now.Sub(f.ownRecordSince()) < f.p.MemberRecordInterval() {
		return nil
	}
	own.Beat = cur.Value.Beat
	if !f.o.Unstored { // the counter must be stored first; otherwise this disk would look older than the DCS
		own.Beat++
	}
	return Plan{{Kind: ActCommit, Epoch: f.currentEpoch(), Commit: &Commit{
		Purpose: CommitMember, Compares: []cluster.Compare{{Key: cluster.KeyMember(own.Name), Rev: cur.Rev}},
		Writes: []cluster.Write{{Key: cluster.KeyMember(own.Name), Record: own}},
	}}}
}

// ownRecordSince returns when this member last saw a change of its own record.
func (f *facts) ownRecordSince() cluster.Instant {
	return f.memberSeen(f.p.Self.Name).At
}

// memberSeen returns when this member last saw a change of a member's record. It is zero if the
// member has no record.
func (f *facts) memberSeen(name string) MemberSeen {
	for _, m := range f.s.Members {
		if m.Name == name {
			return m
		}
	}
	return MemberSeen{}
}

// memberRecord returns the member record that the DCS should contain now.
func (f *facts) memberRecord() cluster.Member {
	self, pg := f.p.Self, f.pg
	m := cluster.Member{
		Name: self.Name, Instance: self.Instance, Token: self.Token, API: self.API, Host: self.Host, Port: self.Port,
		Version: self.Version, NoFailover: self.NoFailover, Priority: self.Priority,
		Tags:    self.Tags,
		Message: f.statusMessage(),
		Status:  pg.Status, Role: pg.Role, SystemID: pg.SystemID, ServerVersion: pg.ServerVersion,
		Timeline: pg.Timeline, LSN: pg.LSN, Replayed: pg.Replayed, WalEpoch: f.s.WalEpoch,
		Streaming: receivesWAL(
			&pg,
		), Upstream: pg.Upstream, Checkpointed: pg.Checkpointed, PendingRestart: pg.PendingRestart,
		Postmaster: pg.postmaster(),
	}
	if f.o.Job != nil {
		m.Job = string(f.o.Job.Kind)
	}
	// After the leader has released its leadership, its last WAL may still be arriving. The
	// position that a candidate publishes must be final.
	if arriving := f.leader.Released && receivesWAL(&pg); f.s.LeaderlessSince != 0 && !arriving {
		m.ElectionEpoch = f.s.LeaderlessEpoch
	}
	positionUnknown := pg.Status == cluster.StatusStarting && !pg.Closed
	if m.Role == cluster.RoleStandby && (f.s.Writable || positionUnknown) {
		// PostgreSQL is being promoted or its position is not known, so other members must not
		// count it as a candidate.
		m.Role = cluster.RoleUnknown
	}
	if m.Role == cluster.RolePrimary && pg.FellShort {
		m.Role = cluster.RoleUnknown // nobody may be rewound to this timeline
	}
	m.Closed, m.Stalled, m.CannotFence = pg.Closed, pg.Stalled, self.CannotFence
	m.Detached, m.MayLackWAL, m.MustReach = f.hasVoted(), f.s.MayLackWAL, f.s.MustReach
	m.Witness, m.OnlyCopy = pg.LSN != 0 && f.isWitness(), f.mayHoldOnlyCopy()
	m.Pools = f.o.Poolers.Any
	if f.s.HeldBack != "" && f.s.HeldBack == f.o.Poolers.Held {
		m.Held, m.Stuck = f.o.Poolers.Held, f.o.Poolers.Stuck
	}
	m.Memory = f.ownMemory()
	m.Unreached = UnreachedMembers(f.s, f.o, f.p)
	m.CannotServe, m.CannotConnect, m.TestedFor = f.ownDefect(), f.failedConnections(), f.testedFor()
	return f.o.Notes.AddTo(m)
}

// statusMessage returns the most important message for an administrator. The first of these that
// exists counts: commits that only this member may have, a message of PostgreSQL, what to do about
// Patroni, the last failure that is being retried, and a missing deadman.
func (f *facts) statusMessage() string {
	if f.mayHoldOnlyCopy() {
		return "the data here may have acknowledged commits that the leader lacks, because a former primary lost WAL; " +
			"save these commits, then run pgvigil reinit " + f.p.Self.Name
	}
	if f.pg.Message != "" {
		return f.pg.Message
	}
	if patroniDecides.holds(f) {
		return f.patroniMessage()
	}
	if identityForeign.holds(f) {
		return "the data directory belongs to another cluster"
	}
	if f.pg.FellShort {
		return "PostgreSQL cannot replay all WAL that this member has received: check the disk"
	}
	if missing := f.missingMembers(); len(missing) > 0 {
		return "the DCS has lost the cluster's records, and this member waits for " + strings.Join(missing, ", ") +
			"; if a missing member will never come back, choose a leader: pgvigil failover --candidate NAME --accept-data-loss"
	}
	for _, r := range f.s.Retries {
		switch {
		case f.failureIsOver(r):
		case r.Kind == ActStop && pgStandby.holds(f):
			return r.Message // why PostgreSQL was not stopped for a rewind or copy
		default:
			return string(r.Kind) + ": " + r.Message
		}
	}
	if pgStandby.holds(f) && f.pg.ReplayPaused {
		return "WAL replay is paused: reads here are old, and a failover may have to wait; run select pg_wal_replay_resume()"
	}
	if differing := f.differingSettings(); differing != "" {
		return differing
	}
	if f.pg.Status == cluster.StatusRunning && !f.pg.Launched && !f.o.Deadman.Present {
		return "PostgreSQL was adopted and has no deadman until PostgreSQL is restarted (pgvigil restart --all)"
	}
	return ""
}

// failureIsOver reports whether an earlier failure does not matter any more, because PostgreSQL
// leads or streams from the leader. Failures that prepare a planned stop matter while an operator
// asks for that stop.
func (f *facts) failureIsOver(r Retry) bool {
	arrived := f.isOpenLeader() || f.streamsFromLeader() && f.pg.Timeline >= f.view.Epoch.Value.Timeline
	return arrived && !f.stillMatters(r.Kind) && f.ownCopy().ID == ""
}

// stillMatters reports whether the failure of an action matters although PostgreSQL leads or
// streams.
func (f *facts) stillMatters(failed ActionKind) bool {
	stopping := f.op.ID != "" || f.o.Stopping
	switch failed {
	case ActApply:
		return true
	case ActCheckpoint:
		return stopping
	case ActStop:
		return stopping && !pgStandby.holds(f)
	}
	return false
}

// routeEvery is the interval at which unchanged routes are sent to the routers again.
const routeEvery = 5 * cluster.Second

// tellRouters tells the routers where the primary is, when something changed and every few seconds.
// Without current records from the DCS the routers learn only one new thing: that PostgreSQL here
// is no primary any more. Everything else is repeated while the leadership is in force.
func (f *facts) tellRouters() Plan {
	told := f.s.Routed
	switch {
	case !f.p.Routers:
		return nil
	case !dcsReachable.holds(f) || f.recordsLost():
		switch {
		case told == nil:
			return nil
		case told.OwnRole == cluster.RolePrimary && !f.isOpenLeader():
			r := f.withoutLocalPrimary(*told)
			return Plan{{Kind: ActRoute, Epoch: r.Epoch, Routes: &r}}
		case told.CutOff != f.isCutOff(), told.PrimaryBlocked:
			r := *told
			r.CutOff, r.PrimaryBlocked = f.isCutOff(), false
			return Plan{{Kind: ActRoute, Epoch: r.Epoch, Routes: &r}}
		case told.Primary == nil || !f.inForce() || f.o.Now.Sub(f.s.RoutedAt) < routeEvery:
			return nil
		}
		return Plan{{Kind: ActRoute, Epoch: told.Epoch, Routes: told}}
	}
	r := f.currentRoutes()
	if told != nil && sameRoutes(*told, r) && f.o.Now.Sub(f.s.RoutedAt) < routeEvery {
		return nil
	}
	return Plan{{Kind: ActRoute, Epoch: r.Epoch, Routes: &r}}
}

// isOpenLeader reports whether PostgreSQL here is the rightful primary and is not being stopped.
func (f *facts) isOpenLeader() bool {
	stopping := f.o.Job != nil && f.o.Job.Kind == ActStop
	open := pgPrimary.holds(f) && !f.pg.FellShort
	return open && f.holdsLeadership() && !stopping
}

// currentRoutes returns where clients should go. It names a primary only while its leadership is in
// force.
func (f *facts) currentRoutes() Routes {
	r := Routes{Epoch: f.currentEpoch(), OwnRole: cluster.RoleUnknown, CutOff: f.isCutOff()}
	for _, m := range f.view.Members {
		e := endpointOf(m.Value, f.memberSeen(m.Value.Name).Leader)
		leads := m.Value.Role == cluster.RolePrimary && m.Value.Name == f.leader.Holder && f.inForce()
		// The record of a leader also grows old while its supervisor restarts.
		alive := f.memberAlive(m.Value.Name) || leads && leaderLive(f.s, f.o, f.p)
		switch {
		case !alive || m.Value.Status != cluster.StatusRunning:
		case leads && m.Value.Job != string(ActStop):
			r.Primary, r.PrimaryBlocked = &e, f.isBlockedFrom(m.Value)
		case m.Value.Role == cluster.RoleStandby && m.Value.Tags["noloadbalance"] != "true":
			r.Replicas = append(r.Replicas, e)
		}
	}
	switch {
	case f.isOpenLeader():
		r.OwnRole = cluster.RolePrimary
	case pgStandby.holds(f):
		r.OwnRole = cluster.RoleStandby
	default:
		return f.withoutLocalPrimary(r)
	}
	return r
}

// withoutLocalPrimary returns the routes without a primary on this host.
func (f *facts) withoutLocalPrimary(r Routes) Routes {
	r.OwnRole = cluster.RoleUnknown
	if r.Primary != nil && r.Primary.Name == f.p.Self.Name {
		r.Primary = nil
	}
	return r
}

// stopPostgres returns the orderly shutdown of PostgreSQL. If it is a primary, the routers learn
// first that nobody should connect to it any more.
func (f *facts) stopPostgres() Action {
	a := Action{Kind: ActStop, Epoch: f.currentEpoch(), Patience: f.p.StopPatience}
	if f.p.Routers && pgPrimary.holds(f) {
		r := f.withoutLocalPrimary(f.currentRoutes())
		a.Routes = &r
	}
	return a
}

// endpointOf returns a member as clients reach it. The argument leader is the last known position
// of the leader when the member wrote its record.
func endpointOf(m cluster.Member, leader cluster.LSN) Endpoint {
	e := Endpoint{Peer: Peer{Name: m.Name, Host: m.Host, Port: m.Port}, Tags: m.Tags}
	if m.Role == cluster.RoleStandby {
		e.LagBytes = max(leader, m.LSN).BytesPast(m.Replayed)
	}
	return e
}

// sameRoutes reports whether two sets of routes are the same. It ignores the lag of the replicas.
func sameRoutes(a, b Routes) bool {
	if a.Epoch != b.Epoch || a.OwnRole != b.OwnRole || a.CutOff != b.CutOff {
		return false
	}
	if (a.Primary == nil) != (b.Primary == nil) || a.PrimaryBlocked != b.PrimaryBlocked {
		return false
	}
	if a.Primary != nil && a.Primary.Peer != b.Primary.Peer {
		return false
	}
	return slices.EqualFunc(a.Replicas, b.Replicas, func(x, y Endpoint) bool { return x.Peer == y.Peer })
}
