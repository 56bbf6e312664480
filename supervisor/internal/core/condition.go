// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// The named conditions. The comments say what a condition returns when the facts are not known.
// Conditions that could lead to two primaries then return the safe value.
var (
	// The supervisor itself.
	supervisorStopping = &condition{"supervisor is stopping", func(f *facts) bool { return f.o.Stopping }}
	nameClaimed        = &condition{"member name claimed", func(f *facts) bool { return f.s.Claim.Done }}
	nameTaken          = &condition{"another running supervisor has the member name", func(f *facts) bool { return f.s.Claim.Duplicate }}
	watchdogReady      = &condition{"fencing and any required watchdog work", func(f *facts) bool { return f.o.WatchdogReady }}

	// The leadership. A leadership that ends too soon counts as lost.
	holdingLeadership = &condition{"this member holds the leadership", (*facts).holdsLeadership}
	leadershipWasHeld = &condition{"this member held the leadership before", func(f *facts) bool { return f.s.Hold.Epoch != 0 }}
	epochUsed         = &condition{"leadership of this epoch already used or given up", func(f *facts) bool {
		return f.s.Hold.Epoch != 0 && (f.s.Promoted == f.s.Hold.Epoch || f.s.GivenUp == f.s.Hold.Epoch)
	}}
	commitsIsolated = &condition{"no standby flushes WAL while neither a member nor the DCS answers", (*facts).commitsWaitInIsolation}
	epochOpened     = &condition{"PostgreSQL has been open in this epoch", (*facts).hasOpened}
	ledLast         = &condition{"this member led last", func(f *facts) bool { return f.leader.Holder == f.p.Self.Name }}
	// primaryOwed is false if the answer is not known. It is only used in a paused cluster.
	primaryOwed       = &condition{"pgvigil itself left the cluster without a primary", (*facts).primaryOwed}
	leadershipExpires = &condition{"leadership of this member expires", func(f *facts) bool {
		return f.s.Hold.Epoch != 0 && !f.s.Hold.Indefinite
	}}
	letsExpire = &condition{"leadership left to expire for another member", (*facts).letsLeadershipExpire}
	// deadmanArmed is true without a deadman only if PostgreSQL was adopted without the launcher.
	deadmanArmed = &condition{"deadman and watchdog armed", func(f *facts) bool {
		if f.s.Hold.Indefinite {
			return true
		}
		return !f.o.WatchdogPending && (!f.pg.Launched || f.o.Deadman.ArmedUntil > f.o.Now)
	}}

	// deadmanLeftArmed is true until the launcher confirms that the deadman is off in a pause.
	deadmanLeftArmed = &condition{"deadman armed although the cluster is paused", func(f *facts) bool {
		return f.s.Hold.Indefinite && f.o.Deadman.ArmedUntil != 0
	}}

	// The DCS. A view that is older than a TTL is too old to act on.
	dcsRead      = &condition{"DCS read", func(f *facts) bool { return f.o.View != nil }}
	dcsReachable = &condition{"DCS reachable", func(f *facts) bool {
		return f.o.View != nil && f.o.Now.Sub(f.view.SeenAt) < f.p.viewTTL()
	}}
	ownWritesSeen = &condition{"supervisor has read back its own writes", func(f *facts) bool {
		return f.o.View != nil && f.view.Revision >= f.s.LastCommit
	}}
	// anotherLeads is true while the leadership of another member is in force by this member's
	// clock.
	anotherLeads = &condition{"another member leads", (*facts).anotherLeads}
	formerLife   = &condition{"leadership from before the host's restart still in force", func(f *facts) bool {
		return leaderLive(f.s, f.o, f.p) && f.leader.Holder == f.p.Self.Name && f.s.Hold.Epoch == 0
	}}
	recordsLost               = &condition{"DCS has lost the cluster's records", (*facts).recordsLost}
	noOtherLeaderPossible     = &condition{"no other member can have taken over", (*facts).noOtherLeaderPossible}
	allMembersBack            = &condition{"every member is back and no member has more WAL", (*facts).allMembersBack}
	allDataRemoved            = &condition{"every member is back and no member has data", (*facts).allDataRemoved}
	laterEpochRemembered      = &condition{"a member remembers a later epoch", (*facts).laterEpochRemembered}
	clusterWasPaused          = &condition{"cluster was paused", func(f *facts) bool { return f.wasPaused() || clusterPaused.holds(f) }}
	clusterPaused             = &condition{"cluster paused", func(f *facts) bool { return f.view.Config.Value.Paused }}
	pauseRemembered           = &condition{"cluster paused when this member last read the DCS", func(f *facts) bool { return f.s.Memory.Paused }}
	clusterBorn               = &condition{"cluster has had a leader", func(f *facts) bool { return f.view.Epoch.Exists() }}
	identityMissing           = &condition{"system identifier not recorded", func(f *facts) bool { return !f.view.Identity.Exists() }}
	identityForeign           = &condition{"data belongs to another cluster", (*facts).identityForeign}
	firstLeadershipUnfinished = &condition{"first leadership ended without a database", (*facts).firstLeadershipUnfinished}
	patroniDecides            = &condition{"Patroni decides about PostgreSQL", (*facts).patroniDecides}

	// The local PostgreSQL.
	maybeWritable = &condition{"PostgreSQL may be writable", func(f *facts) bool { return f.s.Writable || f.o.Postgres == nil && f.s.Hold.Epoch != 0 }}
	jobRunning    = &condition{"action under way", func(f *facts) bool { return f.o.Job != nil }}
	// longJobRunning and repairRunning name the work that may take hours.
	longJobRunning = &condition{"long action other than a stop under way", func(f *facts) bool {
		return f.runsJob(ActBootstrap, ActClone, ActStart, ActPromote, ActRewind, ActCheckpoint)
	}}
	repairRunning = &condition{"start or rewind under way", func(f *facts) bool { return f.runsJob(ActStart, ActRewind) }}
	// promotionFellShort ignores the verdict about an earlier promotion.
	promotionFellShort = &condition{"PostgreSQL replayed less WAL than this member was elected with", func(f *facts) bool {
		return f.pg.FellShort && f.s.Hold.Record.Elected.LSN != 0
	}}
	pgStopping = &condition{"PostgreSQL shuts down", func(f *facts) bool { return f.pg.Status == cluster.StatusStopping }}
	pgKnown    = &condition{"PostgreSQL's state known", (*facts).pgKnown}
	pgPrimary  = &condition{"primary running", func(f *facts) bool { return f.pg.Status == cluster.StatusRunning && f.pg.Role == cluster.RolePrimary }}
	// pgStandby is also true for a standby that accepts no connections. Such a standby serves no
	// reads, but it can vote and can be promoted.
	pgStandby = &condition{"standby running", func(f *facts) bool {
		return isStandby(f.pg.Status, f.pg.Role) && f.pg.Closed == (f.pg.Status == cluster.StatusStarting)
	}}
	// pgClosed is true for a server that cannot be told to follow another member while it runs.
	pgClosed = &condition{"PostgreSQL accepts no connections", func(f *facts) bool { return f.pg.Closed }}
	// pgRecovers is false when the role is not known. A server that only refuses the plugin's login
	// may be a primary.
	pgRecovers = &condition{"PostgreSQL is a standby", func(f *facts) bool { return isStandby(f.pg.Status, f.pg.Role) }}
	// restartLowersSettings and handedOver are false if the answer is not known, because a wrong
	// true would cause a slow restart.
	restartLowersSettings = &condition{"a restart would lower settings", func(f *facts) bool { return f.pg.Lowers }}
	handedOver            = &condition{"leadership came from a planned handover", func(f *facts) bool { return f.s.TakenFor.Planned() }}
	// endedByPgvigil is false if the answer is not known. An administrator may have stopped
	// PostgreSQL then. It is only used in a paused cluster.
	endedByPgvigil = &condition{"pgvigil itself ended PostgreSQL", func(f *facts) bool {
		return f.s.EndedInPause || f.pg.SettingsTooLow || f.s.Intent.KeepRunning
	}}
	// staysDown is for a cluster whose records the DCS has lost.
	staysDown = &condition{"somebody stopped PostgreSQL in a pause", func(f *facts) bool {
		return clusterWasPaused.holds(f) && !f.handoverAsked() && !endedByPgvigil.holds(f)
	}}
	// pgPositionUnknown is true when PostgreSQL must be stopped to read its WAL position. A
	// promotion needs that position. It is false if the data may belong to another cluster, because
	// the server may then be a primary.
	pgPositionUnknown = &condition{"WAL position of PostgreSQL cannot be read", func(f *facts) bool {
		return f.dataKnown() && f.hasLasted(f.s.PositionUnknownSince, f.p.PositionGrace()) && f.mayElectNow()
	}}
	// pgClosedForLong gives PostgreSQL the time to end a promotion that a former process of the
	// supervisor has begun.
	pgClosedForLong = &condition{"WAL position of PostgreSQL has not been readable for a TTL", func(f *facts) bool {
		return pgPositionUnknown.holds(f) && f.hasLasted(f.s.PositionUnknownSince, f.p.TTL)
	}}
	pgDown      = &condition{"PostgreSQL completely down", func(f *facts) bool { return f.postgresDown() && f.pg.Empty }}
	pgLeftovers = &condition{"processes left after PostgreSQL ended", func(f *facts) bool {
		return f.postgresDown() && !f.pg.Empty && f.hasLasted(f.s.LeftoversSince, f.p.ReapGrace())
	}}
	pgAbsent   = &condition{"no data directory", func(f *facts) bool { return f.pg.Status == cluster.StatusAbsent }}
	pgUnusable = &condition{"data directory unusable", func(f *facts) bool { return f.pg.Status == cluster.StatusUnusable }}
	// rewindInterrupted is true for the only kind of unusable data directory that a new clone may
	// replace without a request by an operator.
	rewindInterrupted = &condition{"rewind interrupted", func(f *facts) bool { return f.pg.Status == cluster.StatusUnusable && f.pg.HalfRewound }}
	pgHung            = &condition{"PostgreSQL has not answered for a TTL", func(f *facts) bool { return f.s.HungSince != 0 && f.o.Now.Sub(f.s.HungSince) >= f.p.TTL }}
	waitsForDisk      = &condition{"PostgreSQL waits for its disk", (*facts).waitsForDisk}
	dataKnown         = &condition{"data belongs to this cluster", (*facts).dataKnown}
	// consistentByItself is false for a rewound or copied data directory that may need WAL from its
	// source before PostgreSQL accepts connections.
	consistentByItself         = &condition{"data needs no WAL of another member to start", func(f *facts) bool { return !f.s.MayLackWAL || namedByOperator.holds(f) }}
	recoveringFromFormerLeader = &condition{"PostgreSQL waits for WAL from a former leader", (*facts).recoversFromFormerLeader}
	startingWithForkedWAL      = &condition{"PostgreSQL starts with WAL past the fork", (*facts).startsWithForkedWAL}
	othersGoFirst              = &condition{"other members elect a leader first", (*facts).othersGoFirst}
	mayStop                    = &condition{"stop may be tried", func(f *facts) bool { return f.mayTry(ActStop) }}
	mayStart                   = &condition{"start may be tried", func(f *facts) bool { return f.mayTry(ActStart) }}
	mayClone                   = &condition{"clone may be tried", func(f *facts) bool { return f.mayTry(ActClone) }}
	mayRewind                  = &condition{"rewind may be tried", func(f *facts) bool { return f.mayTry(ActRewind) }}
	rewindStuck                = &condition{"rewind failed three times", func(f *facts) bool { return f.s.retryOf(ActRewind).Failures >= 3 }}
	mayFollow                  = &condition{"follow may be tried", func(f *facts) bool { return f.mayTry(ActFollow) }}
	followHopeless             = &condition{"following failed three times", func(f *facts) bool { return f.s.retryOf(ActFollow).Failures >= 3 }}
	mayPromote                 = &condition{"promotion may be tried", func(f *facts) bool { return f.mayTry(ActPromote) }}
	promoteFailed              = &condition{"promotion failed", func(f *facts) bool { return f.s.retryOf(ActPromote).Failures > 0 }}
	promoteHopeless            = &condition{"promotion failed three times", func(f *facts) bool { return f.s.retryOf(ActPromote).Failures >= 3 }}
	applyHopeless              = &condition{"applying the settings failed twice", func(f *facts) bool { return f.s.retryOf(ActApply).Failures >= 2 }}
	openOverdue                = &condition{"PostgreSQL not open within primary_start_timeout", (*facts).openOverdue}
	mayBootstrap               = &condition{"bootstrap may be tried", func(f *facts) bool { return f.mayTry(ActBootstrap) }}

	// The election without ballots.
	nofailover           = &condition{"tagged nofailover", func(f *facts) bool { return f.p.Self.NoFailover }}
	namedByOperator      = &condition{"operator named this member", func(f *facts) bool { return f.op.Kind == cluster.Failover && f.op.To == f.p.Self.Name }}
	anotherHasData       = &condition{"another member has data", (*facts).othersHaveData}
	madeRoomForAnother   = &condition{"last leader named another successor", (*facts).madeRoomForOther}
	hasReleasedWAL       = &condition{"all WAL of the last leader is here", (*facts).hasReleasedWAL}
	preferredMayTakeOver = &condition{"member with a higher priority may still take over", (*facts).preferredMayTakeOver}
	releasedWithEndOfWAL = &condition{"last leader recorded where its WAL ends", func(f *facts) bool { return f.leader.Released && f.leader.FinalLSN }}
	returnGrace          = &condition{"last leader may still come back", (*facts).inReturnGrace}
	tooFarBehind         = &condition{"too far behind the last leader", (*facts).tooFarBehind}
	isCandidate          = &condition{"last leader listed this member as a candidate", (*facts).isCandidate}
	raceOpen             = &condition{"other candidates have not reported their WAL yet", (*facts).raceOpen}
	bestCandidate        = &condition{"this member is the best candidate", (*facts).isBestCandidate}
	bestHadItsTime       = &condition{"time of the best candidate is over", func(f *facts) bool { return f.o.Now.Sub(f.s.LeaderlessSince) >= 4*f.p.RaceGrace() }}
	leaderRecordIsOurs   = &condition{"DCS still names this member as the leader", func(f *facts) bool { return f.s.Hold.Epoch != 0 }}

	// The election by ballots. When a fact is not known, this member does not vote and does not
	// take over.
	quorumDurability  = &condition{"quorum durability", func(f *facts) bool { return hasQuorumDurability(f.o.View) }}
	electingByBallots = &condition{"electing by ballots", func(f *facts) bool {
		return f.hasVoted() || hasQuorumDurability(f.o.View) && !f.anotherLeads()
	}}
	ballotCastOrPlanned   = &condition{"this member has voted or is about to vote", (*facts).hasVoted}
	leaderBack            = &condition{"leader is back", (*facts).leaderIsBack}
	failoverAsked         = &condition{"operator asked for a failover", func(f *facts) bool { return f.op.Kind == cluster.Failover }}
	switchoverAsked       = &condition{"operator asked for a switchover", func(f *facts) bool { return f.op.Kind == cluster.Switchover }}
	lossAccepted          = &condition{"operator accepts data loss", func(f *facts) bool { return f.op.Kind == cluster.Failover && f.op.Force }}
	hasVote               = &condition{"this member has a vote", (*facts).hasVote}
	boundByPromise        = &condition{"this member promised not to vote", (*facts).boundByPromise}
	detachedForGood       = &condition{"PostgreSQL detached", (*facts).isDetached}
	mayDetach             = &condition{"detaching may be tried", func(f *facts) bool { return f.mayTry(ActDetach) }}
	dataIsOlderCopy       = &condition{"data lacks WAL that this member once had", (*facts).isOlderCopy}
	witness               = &condition{"PostgreSQL cannot replay all WAL that this member held", (*facts).isWitness}
	otherBallotsAwaited   = &condition{"ballots come from files and a live member may have more WAL", (*facts).awaitsOtherBallots}
	ballotCast            = &condition{"ballot of this member counts", (*facts).ownBallot}
	enoughBallots         = &condition{"enough ballots without more WAL", (*facts).hasElectionQuorum}
	anotherPreferred      = &condition{"operator's candidate may still take over", (*facts).operatorPrefersAnother}
	betterCandidateComing = &condition{"better candidate may still take over", (*facts).waitsForBetter}
	syncReady             = &condition{"synchronous standbys set", (*facts).syncReady}

	// Following a leader. No member copies data from a leader that has not reported that it is
	// open.
	leaderIsOpen  = &condition{"leader open", func(f *facts) bool { return leaderOpen(f.s, f.o, f.p) && !f.leaderSuspected() }}
	followsLeader = &condition{"PostgreSQL set to follow the leader", func(f *facts) bool {
		return f.pg.Upstream == f.leader.Holder && (!f.pg.Restores || !hasQuorumDurability(f.o.View))
	}}
	walBeforeFork = &condition{"WAL certainly ends before the fork", (*facts).walEndsBeforeFork}
	walArriving   = &condition{"PostgreSQL streams WAL", func(f *facts) bool { return receivesWAL(&f.pg) }}
	walPastFork   = &condition{"WAL goes past the fork", (*facts).walPastFork}
	onlyCopy      = &condition{"data may have the only copy of acknowledged commits", (*facts).mayHoldOnlyCopy}
	streamOverdue = &condition{"no WAL streamed for a long time", func(f *facts) bool { return f.o.Now.Sub(f.s.Ladder.Since) >= f.p.StreamGrace() }}
	needsRewind   = &condition{"data must be rewound", (*facts).rewindDue}
	cloneDue      = &condition{"data must be cloned", (*facts).cloneDue}
	mayReplace    = &condition{"data may be replaced", func(f *facts) bool { return f.p.Reclone }}
	copyRequested = &condition{"operator asked for a new clone", func(f *facts) bool { return f.ownCopy().ID != "" && !f.s.Recloned }}

	// Health checks of load balancers. These are false while the answer is not known.
	reachedByFew        = &condition{"most members cannot reach the REST interface here", (*facts).reachedByFew}
	successorReached    = &condition{"every member can reach the REST interface of a candidate", func(f *facts) bool { return f.reachedSuccessor() != "" }}
	unreachedHandedOver = &condition{"this leader has already asked for a handover for this reason", func(f *facts) bool {
		return f.view.Operation.Value.ID == f.unreachedOperation()
	}}

	// A leader that cannot serve. These are false while no self-test is known.
	defectConfirmed = &condition{"two self-tests say that this member cannot serve", (*facts).defectConfirmed}
	successorServes = &condition{"a candidate can serve and no handover was in vain", func(f *facts) bool { return f.servingSuccessor() != "" }}
	restartMayCure  = &condition{"a restart cures the defect and none was in vain", (*facts).restartMayCure}

	// Operations on a leader.
	handoverRequested  = &condition{"operator asked for a handover", (*facts).handoverAsked}
	handoverImpossible = &condition{"handover not possible", func(f *facts) bool { return f.handoverBlocker() != "" }}
	checkpointed       = &condition{"checkpoint before the handover made", func(f *facts) bool {
		return f.s.Operation.Checkpointed || !f.mayTry(ActCheckpoint) || f.cannotCheckpoint()
	}}
	caughtUp          = &condition{"candidate caught up", (*facts).candidateCaughtUp}
	handoverBegun     = &condition{"handover begun", func(f *facts) bool { return f.op.Begun }}
	stopAwaitsPoolers = &condition{"stop waits for poolers", (*facts).stopAwaitsPoolers}
	clientsHeld       = &condition{"poolers hold clients back", (*facts).clientsHeld}
	restartsInPlace   = &condition{"leader restarts PostgreSQL in place", (*facts).leaderRestartsInPlace}
	restartDue        = &condition{"PostgreSQL here is the next to restart", (*facts).restartDue}
	poolerStuck       = &condition{"a pooler cannot hold clients back", func(f *facts) bool { return f.poolerStuck() != "" }}
)

// pgKnown reports whether there is a current report about PostgreSQL. A report from before the end
// of the last action does not count. If the primary ended while this member led, it waits a moment
// to learn the end of the WAL. Otherwise a member with less WAL could take over.
func (f *facts) pgKnown() bool {
	if epochUsed.holds(f) && f.s.EndUnknownSince != 0 && f.o.Now.Sub(f.s.EndUnknownSince) < f.p.EndGrace() {
		return false
	}
	return f.o.Postgres != nil && f.pg.At >= f.s.LastJobEnd
}

// anotherLeads reports whether another member leads. With asynchronous durability its lease must be
// in force. With quorum durability it leads until it releases the leadership or this member votes
// against it.
func (f *facts) anotherLeads() bool {
	if f.leader.Holder == f.p.Self.Name {
		return false
	}
	if hasQuorumDurability(f.o.View) {
		return f.view.Leader.Exists() && !f.leader.Released && !f.votesAgainstLeader()
	}
	return leaderLive(f.s, f.o, f.p)
}

// openOverdue reports whether this member's PostgreSQL has not opened within primary_start_timeout
// after the election, or after its last progress.
func (f *facts) openOverdue() bool {
	if f.p.StartTimeout == 0 || f.hasOpened() {
		return false
	}
	if pgPrimary.holds(f) || identityMissing.holds(f) {
		return false
	}
	return f.s.LedSince != 0 && f.o.Now.Sub(max(f.s.LedSince, f.s.WorkedAt)) >= f.p.StartTimeout
}

// recoversFromFormerLeader reports whether PostgreSQL waits for WAL of a former leader before it
// accepts sessions. It cannot be told to follow another leader then. This is certain if the data
// may lack WAL, and likely if the start takes long.
func (f *facts) recoversFromFormerLeader() bool {
	waits := f.s.MayLackWAL || f.hasLasted(f.s.PositionUnknownSince, f.p.StreamGrace())
	if !waits || f.pg.Status != cluster.StatusStarting || !pgKnown.holds(f) {
		return false
	}
	if f.pg.Upstream == f.leader.Holder || !leaderOpen(f.s, f.o, f.p) {
		return false
	}
	if f.o.Job == nil {
		return true
	}
	startedForFormerLeader := f.o.Job.Kind == ActStart && f.o.Job.Epoch < f.view.Epoch.Value.Epoch
	return startedForFormerLeader
}

// startsWithForkedWAL reports whether PostgreSQL is starting as a standby of the leader although
// its WAL has diverged from the leader's history. It would never stream, and may never accept
// sessions.
func (f *facts) startsWithForkedWAL() bool {
	startsTowardsLeader := f.pg.Status == cluster.StatusStarting && !f.pg.Closed && f.pg.Upstream == f.leader.Holder
	if !startsTowardsLeader || !pgKnown.holds(f) {
		return false
	}
	return !f.s.Ladder.Rewound && f.isPastFork(f.s.LastPosition)
}

// postgresDown reports whether the plugin has proven that PostgreSQL does not run.
func (f *facts) postgresDown() bool {
	return f.pg.Status == cluster.StatusStopped || f.pg.Status == cluster.StatusCrashed
}

// cloneDue reports whether PostgreSQL has ended completely and only a fresh copy makes its data
// follow the leader.
func (f *facts) cloneDue() bool {
	if !f.pg.Empty {
		return false
	}
	return rewindInterrupted.holds(f) || f.postgresDown() && f.s.Ladder.Rung >= RungClone
}

// firstLeadershipUnfinished reports whether this member was the first leader of the cluster and
// lost the leadership before it could record the database system. No other member has data then,
// and the data here is what this member made.
func (f *facts) firstLeadershipUnfinished() bool {
	return identityMissing.holds(f) && f.leader.Holder == f.p.Self.Name
}

func (f *facts) dataKnown() bool {
	return f.pg.SystemID != 0 && (f.s.SystemID == f.pg.SystemID || f.firstLeadershipUnfinished())
}

// identityForeign reports whether the data here belongs to another database system than the
// cluster's. It is false while one of the two identifiers is not known.
func (f *facts) identityForeign() bool {
	return f.view.Identity.Exists() && f.pg.SystemID != 0 && f.pg.SystemID != f.view.Identity.Value.SystemID
}

// othersHaveData reports whether a live member has a database although the cluster has none yet.
func (f *facts) othersHaveData() bool {
	for _, m := range f.view.Members {
		if m.Value.Name != f.p.Self.Name && m.Value.SystemID != 0 && f.memberAlive(m.Value.Name) {
			return true
		}
	}
	return false
}
