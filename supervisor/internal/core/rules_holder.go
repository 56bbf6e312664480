// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// withLeaderDuties combines the regular work of a leader with the actions of a rule.
func withLeaderDuties(more func(*facts) Plan) func(*facts) Plan {
	return func(f *facts) Plan { return append(f.leaderDuties(), more(f)...) }
}

var leaderActions = []ActionKind{ActCommit, ActArm, ActDisarm}

func leaderActionsAnd(k ...ActionKind) []ActionKind {
	return append(append([]ActionKind{}, leaderActions...), k...)
}

func giveUpLeadership(f *facts) Plan { return Plan{f.releaseLeadership()} }

// holderRules apply while this member holds the leadership.
func holderRules() section {
	return section{"holder", []literal{is(holdingLeadership)}, slices.Concat([]rule{
		newRule("P-005", []literal{is(promotionFellShort), is(maybeWritable)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"PostgreSQL replayed less WAL than this member was elected with. The supervisor kills PostgreSQL, so that "+
				"a member that has this WAL can lead."),
		newRule("P-007", []literal{is(pgPrimary), is(commitsIsolated), not(clusterPaused)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"This primary reaches no member and no DCS, so its commits can only wait. The supervisor kills PostgreSQL, so "+
				"that the clients look for the next primary."),
		newRule("P-010", []literal{is(pgHung)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"PostgreSQL has not answered for a whole TTL. The supervisor kills PostgreSQL, so that another member "+
				"can lead."),
		newRule("P-012", []literal{is(recordsLost), is(pgPrimary), is(noOtherLeaderPossible)}, withLeaderDuties(takeOver), leaderActions,
			"The DCS has lost the cluster's records. This primary continues, and the supervisor writes the records "+
				"again."),
		newRule("P-014", []literal{is(recordsLost), is(pgPrimary)}, (*facts).leaderDuties, leaderActions,
			"The DCS has lost the cluster's records. This primary continues and waits until its standbys confirm "+
				"that no other member took over."),
		newRule("P-016", []literal{is(pgPrimary), is(laterEpochRemembered)}, withLeaderDuties(takeOver), leaderActions,
			"A member remembers a later epoch than this leader's. The leader begins a new epoch, so that the member "+
				"follows."),
		newRule("P-017", []literal{is(openOverdue), is(maybeWritable)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"The promotion has made no progress for primary_start_timeout. The supervisor kills PostgreSQL, so that "+
				"another member can lead."),
		newRule("P-018", []literal{is(openOverdue), is(pgKnown), not(epochUsed)}, giveUpLeadership, []ActionKind{ActCommit},
			"The start of PostgreSQL has made no progress for primary_start_timeout. This member gives up the leadership, "+
				"so that another member can lead."),
		newRule("P-020", []literal{is(jobRunning)}, (*facts).leaderDuties, leaderActions,
			"Leading: an action is under way."),
		newRule("P-030", []literal{not(pgKnown)}, (*facts).leaderDuties, leaderActions,
			"Leading: the supervisor waits until the state of PostgreSQL is known."),
		newRule("P-040", []literal{is(pgLeftovers)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"PostgreSQL is down, but processes are left that may still commit. The supervisor kills these processes "+
				"first."),
		newRule("P-050", []literal{is(identityForeign), not(pgPrimary), not(maybeWritable)}, giveUpLeadership, []ActionKind{ActCommit},
			"The data directory belongs to another cluster. This member gives up the leadership."),
		newRule("P-055", []literal{is(pgPrimary), is(handoverRequested), not(ownWritesSeen)}, (*facts).leaderDuties, leaderActions,
			"Leading: an operator asked for a handover. The supervisor reads the DCS again first, because its view "+
				"is older than its own last write."),
		newRule("P-060", []literal{is(pgPrimary), is(handoverRequested), is(handoverImpossible)}, withLeaderDuties(func(f *facts) Plan {
			return Plan{f.endOperation(f.op, cluster.Failed, f.handoverBlocker())}
		}), leaderActionsAnd(),
			"Leading: the requested handover is not possible. The result of the operation says why."),
		newRule("P-070", []literal{is(pgPrimary), is(handoverRequested), not(checkpointed)}, withLeaderDuties(func(f *facts) Plan {
			return Plan{{Kind: ActCheckpoint, Epoch: f.currentEpoch()}}
		}), leaderActionsAnd(ActCheckpoint),
			"Leading: PostgreSQL makes a checkpoint before the handover, so that the shutdown is short."),
		newRule("P-075", []literal{is(pgPrimary), is(handoverRequested), is(poolerStuck)}, withLeaderDuties(func(f *facts) Plan {
			return Plan{f.endOperation(f.op, cluster.Failed, f.poolerStuck())}
		}), leaderActions,
			"Leading: a pooler cannot hold clients back, so the supervisor cancels the handover."),
		newRule("P-077", []literal{is(pgPrimary), is(handoverRequested), is(caughtUp), not(handoverBegun)}, withLeaderDuties(func(f *facts) Plan {
			return Plan{f.markBegun()}
		}), leaderActions,
			"Leading: the candidate has caught up. The handover begins and cannot be cancelled any more."),
		newRule("P-080", []literal{is(pgPrimary), is(handoverRequested), is(caughtUp), is(clientsHeld)}, withLeaderDuties(func(f *facts) Plan {
			a := f.stopPostgres()
			a.Patience = min(a.Patience, handoverPatience)
			return Plan{a}
		}), leaderActionsAnd(ActStop),
			"Leading: the candidate has caught up. The supervisor shuts PostgreSQL down for the handover."),
		newRule("P-085", []literal{is(pgPrimary), is(handoverRequested), is(caughtUp)}, (*facts).leaderDuties, leaderActions,
			"Leading: the handover waits until the poolers hold clients back."),
		newRule("P-090", []literal{is(pgPrimary), is(handoverRequested)}, (*facts).leaderDuties, leaderActions,
			"Leading: the handover waits until the candidate has caught up."),
		newRule("P-091", []literal{is(pgPrimary), is(defectConfirmed), is(successorServes), not(clusterPaused), is(ownWritesSeen)}, withLeaderDuties((*facts).handOverDefect), leaderActions,
			"Leading: this primary cannot serve new clients. The supervisor asks for a switchover to a member that can."),
		newRule("P-092", []literal{is(pgPrimary), is(defectConfirmed), is(restartMayCure), not(clusterPaused), is(ownWritesSeen)}, withLeaderDuties((*facts).restartDefect), leaderActions,
			"Leading: this primary cannot serve new clients, and no member can replace it. The supervisor asks for a "+
				"restart of PostgreSQL here."),
		newRule("P-094", []literal{is(pgPrimary), is(letsExpire)}, (*facts).leaderDuties, leaderActions,
			"Leading: commits wait for the disk. The supervisor does not renew the leadership, so that another "+
				"member can take over."),
		newRule("P-095", []literal{is(pgPrimary), is(reachedByFew), is(successorReached), not(unreachedHandedOver), not(clusterPaused), is(ownWritesSeen)}, withLeaderDuties((*facts).requestHandover), leaderActions,
			"Leading: load balancers on most hosts do not find this primary, because their health checks do not "+
				"arrive here. The supervisor asks for a switchover to a member that they find."),
		newRule("P-096", []literal{is(pgPrimary), is(waitsForDisk)}, (*facts).leaderDuties, leaderActions,
			"Leading: commits wait for the disk. The primary continues until its disk works again, or until "+
				"another member takes over."),
		newRule("P-098", []literal{is(pgPrimary), is(restartDue), is(ownWritesSeen)}, withLeaderDuties((*facts).handOverToRestart), leaderActions,
			"Leading: an operator asked for a restart, and only this leader is left. The supervisor asks for the "+
				"handover that restarts PostgreSQL here."),
		newRule("P-100", []literal{is(pgPrimary)}, withLeaderDuties((*facts).applySettings), leaderActionsAnd(ActApply),
			"Leading: the primary accepts writes."),
	}, unopenedRules())}
}

// unopenedRules apply while this member holds the leadership and its PostgreSQL is not an open
// primary: not yet, or not any more.
func unopenedRules() []rule {
	return []rule{
		newRule("P-110", []literal{is(pgStandby), is(maybeWritable), is(promoteHopeless)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"The promotion has failed three times. The supervisor kills PostgreSQL, so that another member can lead."),
		newRule("P-115", []literal{is(pgStandby), is(maybeWritable), not(syncReady)}, withLeaderDuties(applyChangedSettings), leaderActionsAnd(ActApply),
			"The result of the promotion is not known. The supervisor sets the synchronous standbys before the next "+
				"attempt."),
		newRule("P-120", []literal{is(pgStandby), is(maybeWritable), not(deadmanArmed)}, (*facts).leaderDuties, leaderActions,
			"The result of the promotion is not known. The supervisor arms the deadman before the next attempt."),
		newRule("P-130", []literal{is(pgStandby), is(maybeWritable), is(mayPromote)}, withLeaderDuties(promotePostgres), leaderActionsAnd(ActPromote),
			"The result of the promotion is not known. The supervisor promotes PostgreSQL again."),
		newRule("P-140", []literal{is(pgStandby), is(maybeWritable)}, (*facts).leaderDuties, leaderActions,
			"The result of the promotion is not known. The supervisor waits before the next attempt."),
		newRule("P-150", []literal{is(pgStandby), is(epochUsed)}, giveUpLeadership, []ActionKind{ActCommit},
			"The primary of this epoch has ended, and PostgreSQL runs as a standby. This member gives up the "+
				"leadership for a new election."),
		newRule("P-160", []literal{is(pgStandby), not(watchdogReady)}, giveUpLeadership, []ActionKind{ActCommit},
			"Fencing or the required watchdog does not work. This member gives up the leadership."),
		newRule("P-170", []literal{is(pgStandby), is(identityMissing), is(ownWritesSeen)}, withLeaderDuties(func(f *facts) Plan {
			return Plan{f.fixIdentity()}
		}), leaderActionsAnd(),
			"First leader: the supervisor records the system identifier before PostgreSQL opens for writes."),
		newRule("P-172", []literal{is(pgStandby), is(pgClosed), not(syncReady)}, withLeaderDuties(func(f *facts) Plan {
			return Plan{f.stopPostgres()}
		}), leaderActionsAnd(ActStop),
			"Elected: PostgreSQL accepts no connections and has the wrong synchronous standbys. The supervisor "+
				"restarts PostgreSQL with the right standbys."),
		newRule("P-173", []literal{is(pgStandby), is(restartLowersSettings), is(handedOver)}, withLeaderDuties(func(f *facts) Plan {
			a := f.stopPostgres()
			a.Patience = min(a.Patience, handoverPatience)
			return Plan{a}
		}), leaderActionsAnd(ActStop),
			"Elected in a planned handover: the supervisor restarts PostgreSQL to lower settings such as "+
				"max_connections."),
		newRule("P-174", []literal{is(pgStandby), not(syncReady), is(applyHopeless)}, withLeaderDuties(func(f *facts) Plan {
			return Plan{f.stopPostgres()}
		}), leaderActionsAnd(ActStop),
			"Elected: PostgreSQL does not apply the new synchronous standbys. The supervisor restarts PostgreSQL "+
				"with the new standbys."),
		newRule("P-175", []literal{is(pgStandby), not(syncReady)}, withLeaderDuties(applyChangedSettings), leaderActionsAnd(ActApply),
			"Elected: the supervisor sets the synchronous standbys before PostgreSQL opens for writes."),
		newRule("P-180", []literal{is(pgStandby), not(deadmanArmed)}, (*facts).leaderDuties, leaderActions,
			"Elected: the supervisor first arms the deadman."),
		newRule("P-190", []literal{is(pgStandby), is(mayPromote), not(identityMissing)}, withLeaderDuties(promotePostgres), leaderActionsAnd(ActPromote),
			"Elected: the supervisor promotes PostgreSQL."),
		newRule("P-200", []literal{is(pgStandby)}, (*facts).leaderDuties, leaderActions,
			"Elected: PostgreSQL cannot be promoted yet."),
		newRule("P-205", []literal{is(pgDown), is(epochOpened), is(clusterPaused), not(handoverRequested), not(endedByPgvigil)}, (*facts).leaderDuties, leaderActions,
			"The cluster is paused, and PostgreSQL here has ended. This member keeps the leadership until somebody "+
				"starts PostgreSQL, or runs pgvigil resume or pgvigil failover."),
		newRule("P-210", []literal{is(pgDown), is(epochUsed)}, giveUpLeadership, []ActionKind{ActCommit},
			"The primary has ended completely. This member gives up the leadership and records where its WAL ends."),
		newRule("P-220", []literal{is(pgDown), is(mayStart)}, withLeaderDuties(startToLead), leaderActionsAnd(ActStart),
			"Elected, but PostgreSQL is down. The supervisor starts PostgreSQL as a standby first."),
		newRule("P-230", []literal{is(pgAbsent), is(identityMissing), is(mayBootstrap)}, withLeaderDuties(func(f *facts) Plan {
			return Plan{{Kind: ActBootstrap, Epoch: f.currentEpoch()}}
		}), leaderActionsAnd(ActBootstrap),
			"First leader: the supervisor creates a new database cluster."),
		newRule("P-240", []literal{is(pgDown)}, giveUpLeadership, []ActionKind{ActCommit},
			"Elected, but PostgreSQL does not start. This member gives up the leadership."),
		newRule("P-245", []literal{is(pgAbsent), is(maybeWritable)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"The data directory is gone, but PostgreSQL may still accept writes. The supervisor kills PostgreSQL "+
				"first."),
		newRule("P-250", []literal{is(pgAbsent)}, giveUpLeadership, []ActionKind{ActCommit},
			"Elected, but there is no data directory. This member gives up the leadership."),
		newRule("P-260", []literal{is(pgUnusable), is(maybeWritable)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"The data directory became unusable, but PostgreSQL may still accept writes. The supervisor kills "+
				"PostgreSQL first."),
		newRule("P-270", []literal{is(pgUnusable)}, giveUpLeadership, []ActionKind{ActCommit},
			"Elected, but the data directory is unusable. This member gives up the leadership."),
		newRule("P-275", []literal{is(pgPositionUnknown), not(maybeWritable)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"Elected, but PostgreSQL accepts no connections. The supervisor kills PostgreSQL to start it again."),
		newRule("P-277", []literal{is(pgPositionUnknown), is(pgClosed), is(promoteFailed)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"The promotion failed, and PostgreSQL accepts no connections any more. The supervisor kills PostgreSQL, "+
				"so that another member can lead."),
		newRule("P-278", []literal{is(pgClosedForLong), is(pgRecovers)}, withLeaderDuties(fencePostgres), leaderActionsAnd(ActFence),
			"The result of the promotion is not known, and PostgreSQL has accepted no connections for a TTL. The "+
				"supervisor kills PostgreSQL, so that another member can lead."),
		newRule("P-279", []literal{is(pgStopping), not(clusterPaused), is(mayStop)}, withLeaderDuties(finishShutdown), leaderActionsAnd(ActStop),
			"PostgreSQL shuts down and may wait for its sessions for ever. The supervisor finishes the shutdown, so "+
				"that another member can lead."),
		newRule("P-280", nil, (*facts).leaderDuties, leaderActions,
			"Leading: PostgreSQL is starting or stopping."),
	}
}

func finishShutdown(f *facts) Plan { return Plan{f.stopPostgres()} }

// promotePostgres opens PostgreSQL for writes on a timeline that no other epoch can use.
func promotePostgres(f *facts) Plan {
	return Plan{{Kind: ActPromote, Epoch: f.s.Hold.Epoch, Members: f.otherMembers(), Timeline: f.reservedTimeline() - 1, Sync: f.nextSyncSet(),
		Elected: f.s.Hold.Record.Elected}}
}

// startToLead starts PostgreSQL as a standby without an upstream. The next action promotes it.
func startToLead(f *facts) Plan {
	plan := startWithoutLeader(f)
	plan[0].Leads = true
	return plan
}

func applyChangedSettings(f *facts) Plan { return f.applySettings() }

// reservedTimeline returns the timeline number for the promotion: the one that this epoch reserved,
// or at least the next one after the current timeline.
func (f *facts) reservedTimeline() cluster.Timeline {
	return max(f.pg.Timeline+1, f.s.Hold.Record.Reserved)
}
