// SPDX-License-Identifier: Apache-2.0

package modelcheck

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// scope is a search that is small enough to be completed: its start, and the events that may
// happen.
type scope struct {
	name   string
	start  func(*model) world
	bounds Bounds
}

// allScopes returns all searches. Each search combines a few kinds of events and tries them in
// every order, because faults may be harmful only in combination. The real core has made the
// cluster in which each search starts.
func allScopes() []scope {
	base := Bounds{Nodes: 3, K: 1, Epochs: 2, Commits: 1, Votes: 2, Suspicions: 2}
	with := func(change func(*Bounds)) Bounds { b := base; change(&b); return b }
	return []scope{
		{"election", (*model).steadyWorld, with(func(b *Bounds) { b.Commits = 2 })},
		{"election, two of two", (*model).steadyWorld, with(func(b *Bounds) { b.K, b.Commits = 2, 2 })},
		{"election, three epochs", (*model).steadyWorld, with(func(b *Bounds) { b.K, b.Epochs = 2, 3 })},
		{"election, four members", (*model).steadyWorld,
			with(func(b *Bounds) { b.Nodes, b.Votes, b.Suspicions = 4, 3, 3 })},
		{"the leader returns", (*model).steadyWorld, with(func(b *Bounds) { b.Votes, b.Returns = 3, 1 })},
		{"the leader returns twice", returned, with(func(b *Bounds) { b.Votes, b.Returns, b.Lost = 2, 1, 1 })},
		{"the leader's disk hangs", (*model).steadyWorld, with(func(b *Bounds) { b.Votes, b.Returns, b.Stalled = 3, 1, true })},
		{"the leader's disk hangs, crash", (*model).steadyWorld, with(func(b *Bounds) { b.Crashes, b.Votes, b.Stalled = 1, 1, true })},
		{"voted, crash", voted, with(func(b *Bounds) { b.Crashes, b.Suspicions, b.Votes = 1, 1, 1 })},
		{"voted, answers lost", voted, with(func(b *Bounds) { b.Lost, b.Suspicions, b.Votes, b.Returns = 1, 1, 2, 1 })},
		{"the leader's host is reset", leaderHostReset, with(func(b *Bounds) { b.Commits = 2 })},
		{"the leader's PostgreSQL dies", givingUp, with(func(b *Bounds) { b.Commits, b.Suspicions, b.Lost = 2, 1, 1 })},
		{"elected", elected, with(func(b *Bounds) { b.Crashes, b.Suspicions, b.Votes = 1, 0, 0 })},
		{"elected, answers lost", elected,
			with(func(b *Bounds) { b.Lost, b.Crashes, b.Suspicions, b.Votes = 1, 1, 0, 0 })},
		{"crash", (*model).steadyWorld, with(func(b *Bounds) { b.Crashes, b.Repairs = 1, 1 })},
		{"crash, two of two", (*model).steadyWorld,
			with(func(b *Bounds) { b.K, b.Crashes, b.Suspicions, b.Votes = 2, 1, 1, 1 })},
		{"two crashes", (*model).steadyWorld,
			with(func(b *Bounds) { b.K, b.Crashes, b.Suspicions, b.Votes = 2, 2, 1, 1 })},
		{"answers lost, PostgreSQL refuses", (*model).steadyWorld,
			with(func(b *Bounds) { b.Lost, b.Returns, b.Refusals = 1, 1, 1 })},
		{"standbys come and go, PostgreSQL refuses", (*model).steadyWorld,
			with(func(b *Bounds) { b.Absences, b.Suspicions, b.Votes, b.Refusals = 1, 1, 1, 1 })},
		{"standbys come and go, two of two", (*model).steadyWorld,
			with(func(b *Bounds) { b.K, b.Absences, b.Suspicions, b.Votes = 2, 1, 1, 1 })},
		{"two zones, standbys come and go", (*model).steadyWorld,
			with(func(b *Bounds) { b.Zones, b.Absences, b.Suspicions, b.Votes = true, 2, 1, 1 })},
		{"two zones, answers lost", (*model).steadyWorld,
			with(func(b *Bounds) { b.Zones, b.Absences, b.Suspicions, b.Votes, b.Lost = true, 1, 1, 1, 1 })},
		{"a standby comes back", withoutC, with(func(b *Bounds) { b.Absences, b.Suspicions, b.Votes = 1, 1, 2 })},
		{"the cohort shrinks in an election", shrinking,
			with(func(b *Bounds) { b.Votes, b.Suspicions, b.Lost = 1, 1, 1 })},
		{"cohort changes, answers lost", (*model).steadyWorld,
			with(func(b *Bounds) { b.Epochs, b.Absences, b.Suspicions, b.Votes, b.Lost = 1, 2, 0, 0, 1 })},
		{"cohort changes, crash", (*model).steadyWorld, with(func(b *Bounds) { b.Epochs, b.Absences, b.Suspicions, b.Votes, b.Crashes = 1, 2, 0, 0, 1 })},
		{"cohort changes, at least one", (*model).steadyWorld, with(func(b *Bounds) { b.MinSync, b.Epochs, b.Absences, b.Suspicions, b.Votes = 1, 1, 3, 0, 0 })},
		{"the deadline passes", (*model).steadyWorld,
			with(func(b *Bounds) { b.Deadlines, b.Renewals, b.Suspicions = 1, 1, 1 })},
		{"any intent", renewed, with(func(b *Bounds) { b.Intents, b.Repairs = 1, 1 })},
		{"intents change, crash", renewed,
			with(func(b *Bounds) { b.Intents, b.Repairs, b.Crashes, b.Suspicions, b.Votes = 2, 1, 1, 1, 1 })},
		{"intent to copy a standby that lags", wanting("a copy from C", b), with(func(b *Bounds) { b.Repairs = 1 })},
		{"intent to do everything on the leader", wanting("everything", a), base},
		{"an old tail", oldTail, with(func(b *Bounds) { b.Epochs, b.Commits, b.Suspicions = 3, 4, 2 })},
		{"rewinding", rewinding, with(func(b *Bounds) { b.Epochs, b.Commits, b.Repairs = 3, 3, 1 })},
		{"rewinding, answers lost", rewinding,
			with(func(b *Bounds) { b.Epochs, b.Commits, b.Repairs, b.Lost = 3, 2, 1, 1 })},
		{"an older disk", olderDisk, with(func(b *Bounds) { b.Disks, b.Suspicions = 1, 3 })},
		{"an older disk, a late renewal", olderDiskLateRenewal, with(func(b *Bounds) { b.Disks, b.Suspicions = 1, 2 })},
		{"unreadable WAL", unreadable(false, c), with(func(b *Bounds) { b.Epochs, b.Suspicions = 3, 0 })},
		{"unreadable WAL, the only copy", unreadable(false), with(func(b *Bounds) { b.Epochs, b.Suspicions, b.Votes = 3, 0, 3 })},
		{"unreadable WAL, accepts no connections, crash", unreadable(true, c),
			with(func(b *Bounds) { b.Epochs, b.Suspicions, b.Crashes = 3, 0, 1 })},
		{"the leader's files lose WAL", lostTail, with(func(b *Bounds) { b.LostTail, b.Suspicions, b.Votes = true, 1, 3 })},
		{"switchover without a clean shutdown", steadyWithOperation(cluster.Operation{Kind: cluster.Switchover, From: "A",
			To: "C"}), with(func(b *Bounds) { b.Suspicions, b.Unclean = 0, true })},
		{"accepts no connections", (*model).steadyWorld, with(func(b *Bounds) { b.Closed = 1 })},
		{"accepts no connections, crash", (*model).steadyWorld,
			with(func(b *Bounds) { b.Closed, b.Crashes, b.Suspicions, b.Votes = 1, 1, 1, 1 })},
		{"started without the DCS, accepts no connections", startedBlind, with(func(b *Bounds) { b.Commits = 2 })},
		{"started alone, accepts no connections, crash", startedBlind, with(func(b *Bounds) { b.Commits, b.Crashes, b.Renewals, b.Suspicions, b.Votes = 2, 1, 1, 0, 0 })},
		{"switchover", steadyWithOperation(cluster.Operation{Kind: cluster.Switchover, From: "A",
			To: "B"}), with(func(b *Bounds) { b.Suspicions = 1 })},
		{"a defect of the leader", withDefects, with(func(b *Bounds) { b.Suspicions, b.Defective = 1, 1<<a })},
		{"a defect of all members, election", withDefects, with(func(b *Bounds) { b.Defective = 1<<3 - 1 })},
		{"a standby cannot fence, crash", cannotFence, with(func(b *Bounds) { b.Crashes, b.Suspicions, b.Votes = 1, 1, 1 })},
		{"restart in place is requested", steadyWithOperation(restartInPlace), with(func(b *Bounds) { b.Suspicions = 1 })},
		{"restart in place is requested, the leader says that PostgreSQL is gone",
			steadyWithOperation(restartInPlace), with(func(b *Bounds) { b.Gone = true })},
		{"restart in place", restarting, with(func(b *Bounds) { b.Commits = 2 })},
		{"restart in place, crash", restarting,
			with(func(b *Bounds) { b.Commits, b.Crashes, b.Suspicions, b.Votes = 2, 1, 1, 1 })},
		{"paused, PostgreSQL is restarted by hand", pausedWithoutServer,
			with(func(b *Bounds) { b.Commits, b.Crashes, b.Absences = 2, 1, 1 })},
		{"paused, PostgreSQL is started by hand after a restart of the host", pausedHostReset,
			with(func(b *Bounds) { b.Commits, b.Votes, b.Suspicions = 3, 2, 1 })},
		{"settings are lowered", lowering, with(func(b *Bounds) { b.Crashes, b.Suspicions, b.Votes = 1, 0, 0 })},
		{"failover that is not forced",
			steadyWithOperation(cluster.Operation{Kind: cluster.Failover, To: "B"}),
			with(func(b *Bounds) { b.Suspicions = 1 })},
		{"forced failover", steadyWithOperation(cluster.Operation{Kind: cluster.Failover, To: "B",
			Force: true}), with(func(b *Bounds) { b.Suspicions = 1 })},
	}
}

// withDefects is an initial state in which the nodes of Bounds.Defective are about to find their
// defects.
func withDefects(m *model) world {
	defective := m.bounds.Defective
	m.bounds.Defective = 0
	w := m.steadyWorld()
	m.bounds.Defective = defective
	clear(m.steps) // these results are from before the defects
	clear(m.locals)
	return w
}

// restartInPlace asks A to restart PostgreSQL and to lead again.
var restartInPlace = cluster.Operation{Kind: cluster.Switchover, From: "A", To: "A"}

// steadyWithOperation returns an initial state in which an operator has just asked a steady cluster
// for an operation.
func steadyWithOperation(op cluster.Operation) func(*model) world {
	return func(m *model) world {
		w := m.steadyWorld()
		op.ID, op.State = "op", cluster.Pending
		w.store = m.stores.idOf(m.stores.get(w.store).withWrites([]cluster.Write{{Key: cluster.KeyOperation, Record: op}}))
		return w
	}
}
