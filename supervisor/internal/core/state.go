// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// State is what the core remembers between ticks. The loop keeps it and stores its Durable part
// before it executes the plan.
type State struct {
	Durable

	// LeaderSeen says when this member last saw a change of the leader record. Members contains the
	// same for each member record. LeaderMoved says that this process has seen the leader record
	// change. Before that, the record may be very old.
	LeaderSeen  Seen
	LeaderMoved bool
	Members     []MemberSeen
	// Synced is when each member was last fit to be a synchronous standby of this leader.
	Synced []MemberAt
	// LedSince is when the present leadership began, as far as this process knows.
	LedSince cluster.Instant
	// AloneSince is the time since which no member of the cohort has answered this leader's
	// heartbeats. It is 0 while any of them answers.
	AloneSince cluster.Instant
	// StoppingSince is when the supervisor was asked to stop; 0 before that.
	StoppingSince cluster.Instant
	// Unflushed is WAL that has waited for a standby since then.
	Unflushed Unflushed
	// Unreached says since when other members have been alive although their REST interfaces accept
	// no connection from this host.
	Unreached []MemberAt
	// LeaderDefectSince is the time since which the record of the leader has had a defect.
	LeaderDefectSince cluster.Instant
	Remedies          Remedies
	// Detached is the epoch in which this process detached PostgreSQL. VotedAt is when this member
	// first saw its ballot in the DCS.
	Detached cluster.Epoch
	VotedAt  cluster.Instant
	// Answered is the heartbeat that the last promise answered.
	Answered Answered
	Claim    Claim
	// LastCommit is the newest revision that this member wrote. An older view of the DCS says
	// nothing about its own records.
	LastCommit cluster.Revision
	// Era is the era of the last view of the DCS: see View.Era.
	Era uint64
	// LastJobEnd is when the last action of PostgreSQL ended. An older report about PostgreSQL does
	// not show the result of the action. See also awaitNewReport.
	LastJobEnd cluster.Instant
	Retries    []Retry
	Ladder     Ladder
	// StartedAt is when this process started PostgreSQL as a standby. It is 0 after PostgreSQL has run
	// for a while. EarlyCrashes counts the crashes that followed soon after a start, since
	// PostgreSQL last ran for a while.
	StartedAt    cluster.Instant
	EarlyCrashes int
	// LackedNothing says that the data lacked nothing before a rewind was requested. If the rewind
	// is refused, the data is unchanged and still lacks nothing.
	LackedNothing bool
	// LeaderlessSince is the time since which there has been no leader. LeaderlessEpoch is the
	// epoch of the last one.
	LeaderlessSince cluster.Instant
	LeaderlessEpoch cluster.Epoch
	// SuccessorAwaited is when this member last waited for the successor that the last leader named.
	SuccessorAwaited cluster.Instant
	Operation        OperationSeen
	// Intent is the intent of the last decision. Recloned says that the copy which it wants for this
	// member is complete. CopiedFrom is the member from which the last copy was made.
	Intent     Intent
	Recloned   bool
	CopiedFrom string
	HungSince  cluster.Instant
	// EndedInPause says that this process has ended PostgreSQL while the cluster was paused, for
	// example for a switchover. PostgreSQL is then started again, even though the cluster is paused.
	EndedInPause bool
	// EndedPrimary says that this process has ended a primary here while the cluster was paused, for
	// example one that somebody had started by hand. Unless another member leads, this member then
	// leads again, even though the cluster is paused.
	EndedPrimary bool
	// PositionUnknownSince is the time since which a running PostgreSQL, which is not a primary,
	// has not reported its position.
	PositionUnknownSince cluster.Instant
	// LastPosition is where the local WAL ended when PostgreSQL was last down. Its LSN is 0 if the
	// end was not known.
	LastPosition cluster.Position
	// Reached is the last position of the local WAL that was no step back.
	Reached cluster.Position
	// WorkDone is the last value of Postgres.WorkDone, and WorkedAt is when it changed.
	WorkDone uint64
	WorkedAt cluster.Instant
	// LeftoversSince is the time since which PostgreSQL has been down while processes of it are
	// left.
	LeftoversSince cluster.Instant
	// EndUnknownSince is the time since which PostgreSQL has been down and the end of its WAL has
	// not been known, for example after fencing.
	EndUnknownSince cluster.Instant
	// Writable says that PostgreSQL may be writable: it was writable in the last report, or it was
	// promoted since then.
	Writable bool
	// TakenBy is the rule by which this member took the present leadership, TakenWhy is the
	// sentence of that rule, and TakenFor is the cause.
	TakenBy  cluster.RuleID
	TakenWhy string
	TakenFor cluster.Cause
	// Applied identifies the last ActApply that succeeded. Routed contains the last routes that the
	// routers received, and RoutedAt is when the routers received them.
	Applied  string
	Routed   *Routes
	RoutedAt cluster.Instant
	// HeldBack is the operation for which the poolers of this host were asked to hold clients back.
	HeldBack string
}

// Durable is the part of the state that must survive the process.
type Durable struct {
	OfBoot
	OfDisk
}

// OfBoot is the part of the state that means nothing after a restart of the host. It is stored in
// the run directory.
type OfBoot struct {
	// Hold is the leadership of this member.
	Hold Hold `json:"hold"`
	// Promoted is the last epoch in which this member promoted PostgreSQL.
	Promoted cluster.Epoch `json:"promoted"`
	// PromotedPID is the postmaster that was told to promote. A report that PostgreSQL is still a
	// standby proves nothing, because the promotion may take effect later.
	PromotedPID int `json:"promoted_pid"`
	// GivenUp is the last epoch that this member began to release. That write may be applied at any
	// time, so PostgreSQL must not be opened in this epoch any more.
	GivenUp cluster.Epoch `json:"given_up"`
	// Awake is the first tick of this boot.
	Awake cluster.Instant `json:"awake"`
	// Promised is the last promise not to vote in an epoch.
	Promised Promised `json:"promised"`
	// Cohort is the cohort of this member's own leadership, as last written or read. CohortSent is
	// the last cohort record that was sent and not seen since.
	Cohort     cluster.Cohort `json:"cohort"`
	CohortSent cluster.Cohort `json:"sent"`
	// Switch is the position of PostgreSQL when it was promoted.
	Switch cluster.Position `json:"switch"`
	// SyncRequested are the synchronous standbys that the open PostgreSQL was last told to use.
	// SyncProven are the synchronous standbys of the last proof.
	SyncRequested SyncSet `json:"told"`
	SyncProven    SyncSet `json:"base"`
}

// OfDisk is the part of the state that belongs to the data directory. It is stored in the state
// directory.
type OfDisk struct {
	// Voted is the epoch in which this member has voted or was about to vote. PostgreSQL stays
	// detached until the epoch is over or the ballot is withdrawn. VotedRev is the revision of the
	// ballot that the last vote replaced. Only a later revision shows what became of the vote.
	Voted    cluster.Epoch    `json:"voted"`
	VotedRev cluster.Revision `json:"voted_revision"`
	// PromisedIn is the last epoch in which this member promised not to vote, or may have promised.
	PromisedIn cluster.Epoch `json:"promised_epoch"`
	// MayLackWAL says that the data directory was replaced or rewound and may lack WAL that this
	// member once acknowledged. MustReach is the position that this member once reached according
	// to the cluster's records. If the data ends before that, it is an older copy.
	MayLackWAL bool             `json:"lacking"`
	MustReach  cluster.Position `json:"owed"`
	// Held is the position with which this member last voted or took over. Unlike MustReach, it is
	// exact: the member had acknowledged nothing after it.
	Held cluster.Position `json:"held,omitzero"`
	// Beat is the counter of the last member record that was sent. If the DCS has a greater one, a
	// newer copy of this disk wrote it.
	Beat uint64 `json:"beat"`
	// WalEpoch is the epoch of the last WAL that this member has. SystemID is the database system
	// that the WAL belongs to.
	WalEpoch cluster.Epoch `json:"wal_epoch"`
	SystemID uint64        `json:"system_identifier,string"`
	// Memory is what this member knows about the cluster if the DCS loses its records.
	Memory cluster.Memory `json:"memory"`
}

// Promised is a promise that this member gave.
type Promised struct {
	Epoch cluster.Epoch   `json:"epoch"`
	Until cluster.Instant `json:"until"`
}

// Answered is the heartbeat that a promise answered.
type Answered struct {
	Epoch  cluster.Epoch
	SentAt cluster.Instant
}

// Hold is the leadership of this member, as the last successful write of the leader record proves
// it.
type Hold struct {
	Epoch     cluster.Epoch    `json:"epoch"`
	EpochRev  cluster.Revision `json:"epoch_revision"`
	LeaderRev cluster.Revision `json:"leader_revision"`
	Record    cluster.Leader   `json:"record"`
	// RenewedAt is an instant before the last successful write was sent. PostgreSQL must not be
	// writable after Deadline.
	RenewedAt cluster.Instant `json:"renewed_at"`
	Deadline  cluster.Instant `json:"deadline"`
	// Indefinite says that the cluster is paused: the leadership does not expire.
	Indefinite bool `json:"indefinite"`
}

// Valid reports whether the leadership is in force at an instant.
func (h Hold) Valid(now cluster.Instant) bool {
	return h.Epoch != 0 && (h.Indefinite || now < h.Deadline)
}

// Seen is the last revision of a record, and the instant on this member's clock at which this
// member first saw that revision.
type Seen struct {
	Rev cluster.Revision
	At  cluster.Instant
}

// MemberSeen is Seen for a member record.
type MemberSeen struct {
	Name string
	Seen
	// Excused is how much of the time since then does not count as silence: see
	// State.memberSilence.
	Excused cluster.Span
	// Leader is the last known position of the leader when the record arrived. It is kept for
	// routers only.
	Leader cluster.LSN
}

// MemberAt says when something happened to a member.
type MemberAt struct {
	Name string
	At   cluster.Instant
}

// Retry says when an action that failed may be tried again.
type Retry struct {
	Kind      ActionKind
	Failures  int
	NotBefore cluster.Instant
	Message   string
}

// Ladder says which step a standby has reached on its way back to the leader. The first step is to
// follow the leader, the second is a rewind, and the third is a new copy of the data.
type Ladder struct {
	Epoch cluster.Epoch
	Rung  Rung
	// Since is when the present step began.
	Since cluster.Instant
	// Rewound says that rewinding succeeded in Epoch.
	Rewound bool
	// Streamed is the position in the last report, if that report showed a stream.
	Streamed cluster.LSN
}

// Rung of the ladder.
type Rung int

// These are the steps of a standby on its way back to the leader, in their order.
const (
	RungFollow Rung = iota
	RungRewind
	RungClone
)

// OperationSeen says when this member first saw the pending handover, or last saw its progress.
type OperationSeen struct {
	ID string
	At cluster.Instant
	// Checkpointed says that the checkpoint before a switchover is done.
	Checkpointed bool
	// Lag is the least WAL that the candidate had left to replay so far, in bytes.
	Lag uint64
}
