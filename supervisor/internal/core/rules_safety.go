// SPDX-License-Identifier: Apache-2.0

package core

func doNothing(*facts) Plan { return nil }

func fencePostgres(f *facts) Plan { return Plan{{Kind: ActFence, Epoch: f.currentEpoch()}} }

func exitSupervisor(f *facts) Plan { return Plan{{Kind: ActExit, Epoch: f.currentEpoch()}} }

// fenceRules apply when PostgreSQL may accept writes although this member does not lead, or its
// leadership is about to end.
func fenceRules() section {
	return section{"fence", []literal{is(maybeWritable), not(holdingLeadership)}, []rule{
		newRule("F-010", []literal{is(leadershipWasHeld)}, fencePostgres, []ActionKind{ActFence},
			"This member could not renew its leadership in time. The supervisor kills PostgreSQL before another "+
				"member can lead."),
		newRule("F-020", []literal{not(dcsRead)}, doNothing, nil,
			"PostgreSQL runs as a primary, but the supervisor has not read the DCS yet. Until then only the deadman "+
				"can kill PostgreSQL."),
		newRule("F-021", []literal{is(recordsLost), is(supervisorStopping)}, exitSupervisor, []ActionKind{ActExit},
			"Stopping: the DCS has lost the cluster's records. The supervisor leaves the primary here running."),
		newRule("F-022", []literal{is(recordsLost), is(pgPrimary), is(nameClaimed), is(watchdogReady), is(namedByOperator), is(lossAccepted)}, takeOver, []ActionKind{ActCommit},
			"The DCS has lost the cluster's records. The operator named this running primary, so this member takes "+
				"the leadership."),
		newRule("F-023", []literal{is(recordsLost), is(pgPrimary), is(nameClaimed), is(watchdogReady), is(allMembersBack)}, takeOver, []ActionKind{ActCommit},
			"The DCS has lost the cluster's records. Every member is back, and no member has more WAL than the "+
				"primary here, which leads now."),
		newRule("F-024", []literal{is(recordsLost)}, doNothing, nil,
			"The DCS has lost the cluster's records. The running primary here waits until every member is back, or "+
				"until an operator names a leader."),
		newRule("F-025", []literal{not(clusterBorn), is(supervisorStopping)}, exitSupervisor, []ActionKind{ActExit},
			"Stopping: this member has not adopted the primary here. The supervisor leaves the primary running."),
		newRule("F-030", []literal{not(clusterBorn), is(pgPrimary), is(nameClaimed), is(watchdogReady)}, takeOver, []ActionKind{ActCommit},
			"New cluster: this member adopts the running primary without a restart and becomes the first leader."),
		newRule("F-040", []literal{not(clusterBorn)}, doNothing, nil,
			"New cluster: the running primary here waits until this member can become the first leader."),
		newRule("F-042", []literal{is(identityForeign), is(supervisorStopping)}, exitSupervisor, []ActionKind{ActExit},
			"Stopping: the primary here has data of another cluster. The supervisor leaves the primary running."),
		newRule("F-044", []literal{is(identityForeign)}, doNothing, nil,
			"The primary here has data of another cluster, and the supervisor leaves the primary running. Check the "+
				"cluster name and data_dir."),
		newRule("F-045", []literal{is(identityMissing), is(supervisorStopping)}, exitSupervisor, []ActionKind{ActExit},
			"Stopping: the primary here never led this cluster. The supervisor leaves the primary running."),
		newRule("F-046", []literal{is(identityMissing)}, doNothing, nil,
			"Another member leads or led last, but the cluster has no system identifier yet. The supervisor leaves "+
				"the primary here running."),
		newRule("F-048", []literal{is(clusterPaused), is(ledLast)}, fencePostgres, []ActionKind{ActFence},
			"The cluster is paused, and the PostgreSQL of the last leader runs here without a leadership. The "+
				"supervisor restarts PostgreSQL, so that this member leads again."),
		newRule("F-050", nil, fencePostgres, []ActionKind{ActFence},
			"Another member leads or led last, so PostgreSQL here must not accept writes. The supervisor kills "+
				"PostgreSQL."),
	}}
}

// shutdownRules apply when the supervisor was asked to stop PostgreSQL and end.
func shutdownRules() section {
	stop := func(f *facts) Plan { return Plan{f.stopPostgres()} }
	return section{"shutdown", []literal{is(supervisorStopping)}, []rule{
		newRule("Q-005", []literal{is(longJobRunning), is(holdingLeadership)}, withLeaderDuties(cancelJob), leaderActionsAnd(ActCancel),
			"Stopping: the supervisor cancels the action under way."),
		newRule("Q-010", []literal{is(jobRunning), is(holdingLeadership)}, (*facts).leaderDuties, []ActionKind{ActCommit, ActArm, ActDisarm},
			"Stopping: the supervisor waits until the action under way has ended."),
		newRule("Q-020", []literal{is(holdingLeadership), is(pgDown), not(maybeWritable)}, func(f *facts) Plan { return Plan{f.releaseLeadership()} }, []ActionKind{ActCommit},
			"Stopping: PostgreSQL is down, so this member gives up the leadership."),
		newRule("Q-030", []literal{is(holdingLeadership), is(pgAbsent), not(maybeWritable)}, func(f *facts) Plan { return Plan{f.releaseLeadership()} }, []ActionKind{ActCommit},
			"Stopping: there is no PostgreSQL here, so this member gives up the leadership."),
		newRule("Q-035", []literal{is(holdingLeadership), is(pgPrimary), is(stopAwaitsPoolers)}, (*facts).leaderDuties, leaderActions,
			"Stopping: the supervisor waits until the poolers hold clients back."),
		newRule("Q-040", []literal{is(holdingLeadership)}, func(f *facts) Plan { return append(f.leaderDuties(), stop(f)...) }, []ActionKind{ActCommit, ActArm, ActDisarm, ActStop},
			"Stopping: the supervisor shuts PostgreSQL down, then this member gives up the leadership."),
		newRule("Q-045", []literal{is(longJobRunning)}, cancelJob, []ActionKind{ActCancel},
			"Stopping: the supervisor cancels the action under way."),
		newRule("Q-050", []literal{is(jobRunning)}, doNothing, nil,
			"Stopping: the supervisor waits until the action under way has ended."),
		newRule("Q-060", []literal{not(pgKnown)}, doNothing, nil,
			"Stopping: the supervisor waits until the state of PostgreSQL is known."),
		newRule("Q-070", []literal{not(pgDown), not(pgAbsent), not(pgUnusable)}, stop, []ActionKind{ActStop},
			"Stopping: the supervisor shuts PostgreSQL down."),
		newRule("Q-080", nil, exitSupervisor, []ActionKind{ActExit},
			"The supervisor ends."),
	}}
}

// blindRules apply when the DCS cannot be read and this member does not lead.
func blindRules() section {
	return section{"blind", []literal{not(dcsReachable)}, []rule{
		newRule("N-010", []literal{is(jobRunning)}, doNothing, nil,
			"The DCS cannot be reached. The action under way continues."),
		newRule("N-020", []literal{is(pgLeftovers)}, fencePostgres, []ActionKind{ActFence},
			"The DCS cannot be reached. The supervisor kills processes that a stopped PostgreSQL left behind."),
		newRule("N-025", []literal{is(pgDown), is(pauseRemembered), not(endedByPgvigil)}, doNothing, nil,
			"The DCS cannot be reached, and the cluster was paused. The supervisor does not start PostgreSQL here."),
		newRule("N-030", []literal{is(pgKnown), is(pgDown), is(dataKnown), is(mayStart), is(consistentByItself)}, startWithoutLeader, []ActionKind{ActStart},
			"The DCS cannot be reached. The supervisor starts PostgreSQL as a standby that serves reads."),
		newRule("N-040", nil, (*facts).disarmDeadman, []ActionKind{ActDisarm},
			"The DCS cannot be reached. The supervisor changes nothing."),
	}}
}

// claimRules apply until this supervisor knows that no other supervisor uses its name.
func claimRules() section {
	return section{"claim", []literal{not(nameClaimed)}, []rule{
		newRule("C-010", []literal{is(nameTaken)}, func(f *facts) Plan {
			return Plan{{Kind: ActRefuse, Epoch: f.currentEpoch(), Message: "another supervisor runs under the name " + f.p.Self.Name + " at " + f.view.Member(f.p.Self.Name).Value.API + ": give each member its own name"}}
		}, []ActionKind{ActRefuse},
			"Another running supervisor uses the name of this member. This supervisor refuses to run."),
		newRule("C-020", nil, doNothing, nil,
			"Another installation has registered the name of this member. The supervisor waits for a TTL to see "+
				"whether the other supervisor runs."),
	}}
}

// startWithoutLeader starts PostgreSQL as a standby without an upstream.
func startWithoutLeader(f *facts) Plan {
	a := Action{Kind: ActStart, Epoch: f.currentEpoch()}
	if f.cohortKnown() {
		a.Sync = f.nextSyncSet() // the standbys that commits would have to wait for after a promotion
	}
	return Plan{a}
}
