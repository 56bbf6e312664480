// SPDX-License-Identifier: Apache-2.0

// Package events records what this member sees around changes of the leader, and what the other
// members have recorded.
//
// The package only reads the snapshots of the loop. Each member publishes its own events in a
// record of the DCS. So every supervisor can tell what happened, also when the host of a member is
// gone. No rule of the core depends on these records.
package events

import (
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Event is something that a member saw or did.
type Event struct {
	// At is the time by the wall clock of the member that recorded the event.
	At     time.Time `json:"at"`
	Member string    `json:"member"`
	// Epoch is the epoch to whose beginning the event belongs. The loss of a leader belongs to the
	// beginning of the next epoch.
	Epoch cluster.Epoch `json:"epoch"`
	Kind  Kind          `json:"kind"`
	// About is the member that the event is about.
	About string `json:"about"`
	// Text is a sentence for people.
	Text string `json:"text"`
	// Detail and Bytes say more about some kinds of events.
	Detail string `json:"detail,omitempty"`
	Bytes  uint64 `json:"bytes,omitempty"`
}

// ID distinguishes an event from all others.
type ID struct {
	at            int64
	member, about string
	epoch         cluster.Epoch
	kind          Kind
}

// ID returns what distinguishes this event from all others.
func (e Event) ID() ID { return ID{e.At.UnixNano(), e.Member, e.About, e.Epoch, e.Kind} }

// Kind is what happened.
type Kind string

// What the other members see when a leader fails.
const (
	// LeaderSilent is the last sign of life of a leader that was suspected later.
	LeaderSilent Kind = "leader_silent"
	// LeaderSuspected says that a member has a reason to replace the leader. Detail is the reason: one
	// of the constants below.
	LeaderSuspected Kind = "leader_suspected"
	// LeaseExpired says that the leader did not renew its leadership in time.
	LeaseExpired Kind = "lease_expired"
	// LeaderBack says that a leader works again before anybody has replaced it.
	LeaderBack Kind = "leader_back"
	// Voted says that a member has stopped receiving WAL and has voted against the leader.
	Voted Kind = "voted"
)

// What a leader records about its end.
const (
	// HandoverRequested says that an operator asked for another leader. Detail is the operator.
	HandoverRequested Kind = "handover_requested"
	// DCSLost is the last answer of the DCS to a leader that has not reached the DCS since. DCSBack
	// says that the DCS answers again.
	DCSLost Kind = "dcs_lost"
	DCSBack Kind = "dcs_back"
	// PrimaryStopping says that the supervisor shuts the primary down. PrimaryCrashed says that
	// PostgreSQL ended without the supervisor, and PrimaryKilled that the supervisor or the deadman
	// killed it.
	PrimaryStopping Kind = "primary_stopping"
	PrimaryCrashed  Kind = "primary_crashed"
	PrimaryKilled   Kind = "primary_killed"
	// GaveUp says that a leader gave up the leadership. Every member records this. Detail is the
	// cause.
	GaveUp Kind = "gave_up"
	// HostRestarted says that the host of a leader was restarted.
	HostRestarted Kind = "host_restarted"
)

// What follows.
const (
	// TookOver says that a member became the leader. Detail is the rule that decided. Bytes is the WAL
	// of the last leader that the new leader is known to lack.
	TookOver Kind = "took_over"
	// FellShort says that the PostgreSQL of the new leader could not replay all WAL of its ballot.
	FellShort Kind = "fell_short"
	// Opened says that the PostgreSQL of the new leader accepts writes.
	Opened Kind = "opened"
	// Routed says that the routers of a host have learned where the new primary is.
	Routed Kind = "routed"
	// PoolersResumed says that the poolers let transactions continue after a switchover. Detail is how
	// long they had held new transactions back, such as "812ms".
	PoolersResumed Kind = "poolers_resumed"
	// CameBack says that a member is there again, after it missed a change of the leader. Detail says
	// where the member was.
	CameBack Kind = "came_back"
	// Rewinding says that a member removes its WAL that the new leader never had. Bytes is the size of
	// this WAL, or 0 if that is not known. Detail is EndsBeforeFork if there is no such WAL.
	// Copying says that a member copies the data of another one.
	Rewinding Kind = "rewinding"
	Copying   Kind = "copying"
	// KeptData says that a member is not rewound, because it may have acknowledged commits that the
	// leader lacks. Bytes is the size of this WAL.
	KeptData Kind = "kept_data"
	// Follows says that a standby receives WAL from the new leader.
	Follows Kind = "follows"
)

// Kinds returns all kinds. If two events happened at the same time, the kind that comes first here
// was the cause of the other.
func Kinds() []Kind {
	return []Kind{
		HandoverRequested, DCSLost, DCSBack, CameBack, PrimaryStopping, PrimaryCrashed, PrimaryKilled, HostRestarted,
		LeaderSilent, LeaderSuspected, LeaseExpired, LeaderBack, GaveUp, Voted, TookOver, FellShort, Opened, Routed,
		PoolersResumed, KeptData, Rewinding, Copying, Follows,
	}
}

// Record is what one member has published.
type Record struct {
	Member string `json:"member"`
	// Epoch is the last epoch that the member knew when it wrote the record.
	Epoch  cluster.Epoch `json:"epoch"`
	Events []Event       `json:"events"`
}

// EndsBeforeFork is the detail of a Rewinding event of a member that had nothing to remove.
const EndsBeforeFork = "ends_before_fork"
