// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// copyMember copies the data directory of another member.
func copyMember(replace bool) func(*facts) Plan {
	return func(f *facts) Plan {
		return Plan{{Kind: ActClone, Epoch: f.currentEpoch(), Peer: f.copySource(), Replace: replace}}
	}
}

// copySource returns the member to copy. An operator may have named it. Otherwise it is the first
// standby with the tag clonefrom that streams the leader's own history, which spares the leader the
// work. It is the leader if there is no such standby, and after a copy has failed. The new copy
// receives missing WAL before it counts as a standby.
func (f *facts) copySource() *Peer {
	source := f.requestedSource()
	if f.ownCopy().From != "" || f.s.retryOf(ActClone).Failures > 0 {
		return source
	}
	for _, x := range f.view.Members {
		m := x.Value
		if m.HasTag("clonefrom") && m.Name != f.p.Self.Name && f.isSettledStandby(m) {
			return f.asSource(m)
		}
	}
	return source
}

// requestedSource returns the member that an operator wants to be copied to this member. It returns
// the leader if the operator named no member, or if the named member was forgotten.
func (f *facts) requestedSource() *Peer {
	if named := f.view.Member(f.ownCopy().From); named.Exists() {
		return f.asSource(named.Value)
	}
	return f.leaderAsSource()
}

// isSettledStandby reports whether a standby streams the leader's own history and has nothing else
// to do.
func (f *facts) isSettledStandby(m cluster.Member) bool {
	running := m.Status == cluster.StatusRunning && m.Role == cluster.RoleStandby
	if !running || !f.memberAlive(m.Name) || m.Job != "" {
		return false
	}
	streams := m.Streaming && m.Upstream == f.leader.Holder
	return streams && m.Timeline >= f.view.Epoch.Value.Timeline && !m.MayLackWAL
}

// standbyDuties returns the regular work of a standby.
func standbyDuties(f *facts) Plan { return append(f.disarmDeadman(), f.applySettings()...) }

// standbyRules apply when another member leads.
func standbyRules() section {
	return section{"standby", nil, slices.Concat(replaceDataRules(), followLeaderRules())}
}

// replaceDataRules rewind or replace this member's data if the data do not fit the leader's
// history.
func replaceDataRules() []rule {
	return []rule{
		newRule("S-005", []literal{is(recoveringFromFormerLeader)}, fencePostgres, []ActionKind{ActFence},
			"PostgreSQL waits for WAL from a former leader. The supervisor restarts PostgreSQL as a standby of the "+
				"new leader."),
		newRule("S-007", []literal{is(startingWithForkedWAL), is(leaderIsOpen)}, fencePostgres, []ActionKind{ActFence},
			"PostgreSQL starts with WAL that the leader lacks, and could never stream. The supervisor kills "+
				"PostgreSQL to rewind the data."),
		newRule("S-008", []literal{is(repairRunning), is(copyRequested), is(leaderIsOpen), is(mayClone)}, cancelJob, []ActionKind{ActCancel},
			"An operator asked for a new clone. The supervisor cancels the action under way."),
		newRule("S-010", []literal{is(jobRunning)}, doNothing, nil,
			"Following: an action is under way."),
		newRule("S-020", []literal{not(pgKnown)}, doNothing, nil,
			"Following: the supervisor waits until the state of PostgreSQL is known."),
		newRule("S-030", []literal{is(pgLeftovers)}, fencePostgres, []ActionKind{ActFence},
			"PostgreSQL is down, but processes are left. The supervisor kills these processes first."),
		newRule("S-040", []literal{is(copyRequested), not(leaderIsOpen)}, doNothing, nil,
			"An operator asked for a new clone. The supervisor waits until the leader accepts writes."),
		newRule("S-045", []literal{is(copyRequested), is(pgStandby), not(mayStop)}, standbyDuties, []ActionKind{ActDisarm, ActApply},
			"An operator asked for a new clone, but the clone cannot begin yet. PostgreSQL runs until the next attempt."),
		newRule("S-050", []literal{is(copyRequested), is(mayClone), not(pgDown), not(pgAbsent), not(pgUnusable)}, func(f *facts) Plan {
			return Plan{{Kind: ActStop, Epoch: f.currentEpoch(), Peer: f.requestedSource(), Replace: true}}
		}, []ActionKind{ActStop},
			"An operator asked for a new clone. The supervisor stops PostgreSQL if the other member can be cloned."),
		newRule("S-060", []literal{is(copyRequested), is(mayClone)}, copyMember(true), []ActionKind{ActClone},
			"An operator asked for a new clone. The supervisor copies the data of another member."),
		newRule("S-070", []literal{is(identityForeign)}, doNothing, nil,
			"The data directory belongs to another cluster and stays as it is. Run pgvigil reinit to replace the data."),
		newRule("S-080", []literal{is(pgUnusable), not(rewindInterrupted)}, doNothing, nil,
			"The data directory is unusable and stays as it is. Run pgvigil reinit to replace the data."),
		newRule("S-085", []literal{is(onlyCopy)}, doNothing, nil,
			"A former primary lost WAL that this standby has, so the data here may have acknowledged commits that "+
				"the leader lacks. The data stays as it is. Run pgvigil reinit to replace the data."),
		newRule("S-090", []literal{is(clusterPaused), not(pgStandby), not(endedByPgvigil)}, doNothing, nil,
			"The cluster is paused. The supervisor does not start PostgreSQL here."),
		newRule("S-100", []literal{is(pgAbsent), is(leaderIsOpen), is(mayClone)}, copyMember(false), []ActionKind{ActClone},
			"New member: the supervisor copies the data of another member."),
		newRule("S-110", []literal{is(pgAbsent)}, doNothing, nil,
			"New member: the supervisor waits until the leader can be cloned."),
		newRule("S-120", []literal{is(cloneDue), not(mayReplace)}, doNothing, nil,
			"The data here cannot follow the leader, and remove_data_on_rewind_failure is off. Run pgvigil reinit to "+
				"replace the data."),
		newRule("S-130", []literal{is(cloneDue), is(leaderIsOpen), is(mayClone)}, copyMember(true), []ActionKind{ActClone},
			"The data here cannot follow the leader. The supervisor replaces the data by a clone of another member."),
		newRule("S-140", []literal{is(cloneDue)}, doNothing, nil,
			"The data here cannot follow the leader. The supervisor waits until the leader can be cloned."),
		newRule("S-150", []literal{is(pgDown), is(needsRewind), is(leaderIsOpen), is(mayRewind)}, func(f *facts) Plan {
			return Plan{{Kind: ActRewind, Epoch: f.currentEpoch(), Peer: f.leaderAsSource()}}
		}, []ActionKind{ActRewind},
			"The data here may not fit the history of the leader. The supervisor rewinds the data."),
		newRule("S-155", []literal{is(pgDown), is(needsRewind), is(rewindStuck), not(mayRewind), is(mayStart), is(consistentByItself)}, startWithoutLeader, []ActionKind{ActStart},
			"The rewind of the data here fails repeatedly. Until the next attempt, PostgreSQL runs as a standby that "+
				"serves reads."),
		newRule("S-160", []literal{is(pgDown), is(needsRewind)}, doNothing, nil,
			"The data here must be rewound. The supervisor waits until the leader is ready for the rewind."),
	}
}

// followLeaderRules start PostgreSQL as a standby, and have it follow the leader.
func followLeaderRules() []rule {
	return []rule{
		newRule("S-165", []literal{is(pgDown), not(walBeforeFork), is(mayStart)}, startWithoutLeader, []ActionKind{ActStart},
			"PostgreSQL here may have WAL that the leader lacks. The supervisor starts PostgreSQL as a standby, to "+
				"learn where its WAL ends."),
		newRule("S-170", []literal{is(pgDown), is(mayStart)}, func(f *facts) Plan {
			return Plan{{Kind: ActStart, Epoch: f.currentEpoch(), Peer: f.leaderAsSource()}}
		}, []ActionKind{ActStart},
			"The supervisor starts PostgreSQL as a standby of the leader."),
		newRule("S-180", []literal{is(pgDown)}, doNothing, nil,
			"PostgreSQL did not start, or it crashed soon after each start. The supervisor waits before the next "+
				"attempt."),
		nextStepAfter(newRule("S-190", []literal{is(pgStandby), is(walPastFork), is(leaderIsOpen), is(mayStop), is(mayRewind)}, stopToReplace, []ActionKind{ActStop},
			"This standby has WAL that the leader lacks. The supervisor stops PostgreSQL to rewind the data, if the "+
				"leader answers.")),
		nextStepAfter(newRule("S-191", []literal{is(pgStandby), is(pgClosed), is(leaderIsOpen), not(walBeforeFork), is(mayRewind)}, func(f *facts) Plan { return Plan{f.stopPostgres()} }, []ActionKind{ActStop},
			"This standby accepts no connections and may have WAL that the leader lacks. The supervisor stops "+
				"PostgreSQL to rewind the data if necessary.")),
		newRule("S-192", []literal{is(pgStandby), is(pgClosed), is(leaderIsOpen)}, func(f *facts) Plan { return Plan{f.stopPostgres()} }, []ActionKind{ActStop},
			"This standby was started for an election and accepts no connections. The supervisor restarts PostgreSQL "+
				"as a standby of the leader."),
		newRule("S-194", []literal{is(pgStandby), is(pgClosed)}, doNothing, nil,
			"This standby was started for an election and accepts no connections. The supervisor waits until the "+
				"leader accepts writes."),
		newRule("S-195", []literal{is(pgStandby), not(followsLeader), not(walBeforeFork), not(streamOverdue)}, doNothing, nil,
			"Another member leads. The supervisor first learns whether this standby has WAL that the leader lacks."),
		newRule("S-198", []literal{is(pgStandby), not(followsLeader), is(followHopeless), is(leaderIsOpen)}, func(f *facts) Plan { return Plan{f.stopPostgres()} }, []ActionKind{ActStop},
			"PostgreSQL could not be set to follow the leader while it runs. The supervisor restarts PostgreSQL as a "+
				"standby of the leader."),
		newRule("S-200", []literal{is(pgStandby), not(followsLeader), is(walBeforeFork), is(mayFollow)}, func(f *facts) Plan {
			return append(f.disarmDeadman(), Action{Kind: ActFollow, Epoch: f.currentEpoch(), Peer: f.leaderAsSource()})
		}, []ActionKind{ActDisarm, ActFollow},
			"Another member leads. The supervisor sets this standby to follow the leader."),
		newRule("S-205", []literal{is(pgStandby), not(followsLeader), is(walBeforeFork)}, func(f *facts) Plan { return f.disarmDeadman() }, []ActionKind{ActDisarm},
			"PostgreSQL could not be set to follow the leader. The supervisor waits a moment before the next attempt."),
		newRule("S-208", []literal{is(pgStandby), is(restartDue), is(leaderIsOpen), is(mayStop)}, func(f *facts) Plan { return Plan{f.stopPostgres()} }, []ActionKind{ActStop},
			"An operator asked for a restart, and this standby is next. The supervisor stops PostgreSQL to start it "+
				"again."),
		newRule("S-210", []literal{is(pgStandby), is(walArriving)}, standbyDuties, []ActionKind{ActDisarm, ActApply},
			"Following: PostgreSQL streams WAL from the leader."),
		newRule("S-215", []literal{is(pgStandby), is(restartsInPlace)}, standbyDuties, []ActionKind{ActDisarm, ActApply},
			"Following: the leader restarts PostgreSQL and then leads again. This member waits for the leader."),
		nextStepAfter(newRule("S-220", []literal{is(pgStandby), is(leaderIsOpen), is(streamOverdue), is(mayStop), is(mayRewind), not(clusterPaused)}, stopToReplace, []ActionKind{ActStop},
			"This standby has not received WAL from the leader for a long time. The supervisor stops PostgreSQL only "+
				"if the data must be rewound or cloned.")),
		newRule("S-230", []literal{is(pgStandby)}, standbyDuties, []ActionKind{ActDisarm, ActApply},
			"Following: PostgreSQL waits for WAL from the leader."),
		newRule("S-235", []literal{is(pgPositionUnknown), is(pgRecovers), not(followsLeader), is(leaderIsOpen)}, func(f *facts) Plan { return Plan{f.stopPostgres()} }, []ActionKind{ActStop},
			"This standby accepts no connections and does not follow the leader. The supervisor restarts PostgreSQL "+
				"as a standby of the leader."),
		newRule("S-238", []literal{is(pgStopping), is(mayStop)}, finishShutdown, []ActionKind{ActStop},
			"PostgreSQL shuts down and may wait for its sessions for ever. The supervisor finishes the shutdown."),
		newRule("S-240", nil, doNothing, nil,
			"Following: PostgreSQL is starting or stopping."),
	}
}

// stopToReplace stops a standby that has to be rewound or copied. The plugin leaves PostgreSQL
// running if that is not necessary, or if the leader does not answer. A wrong password or a refused
// connection is no reason to replace data.
func stopToReplace(f *facts) Plan {
	a := f.stopPostgres()
	a.Peer = f.leaderAsSource()
	return Plan{a}
}
