// SPDX-License-Identifier: Apache-2.0

package cluster

// Epoch counts leaderships. It changes only when a leader is replaced. 0 is before the first
// leader.
type Epoch uint64

// Identity ties the DCS cluster to one PostgreSQL database system. Key "identity".
type Identity struct {
	SystemID uint64 `json:"system_identifier,string"`
}

// Config is what operators change at run time. Key "config".
type Config struct {
	Paused bool `json:"paused"`
	// Dismantling says that the members leave the cluster, one after the other: see operation/leave.go.
	// The cluster is then paused, too.
	Dismantling bool `json:"dismantling,omitempty"`
}

// EpochRecord is written by a takeover and by nothing else. Key "epoch".
type EpochRecord struct {
	Epoch Epoch `json:"epoch"`
	// Timeline is reserved for this epoch. The promotion of this epoch uses this number or a
	// greater one. So two epochs never use the same timeline number, even if a promotion fails.
	Timeline Timeline `json:"timeline"`
}

// Leader says who leads and for how long. Key "leader".
type Leader struct {
	Holder string `json:"holder"`
	// Token is a random number that the leader's supervisor stores in /run. It is no secret. After
	// a restart of the supervisor, the token is the same. After a restart or a copy of the host,
	// the token is different.
	Token string `json:"token"`
	Epoch Epoch  `json:"epoch"`
	TTL   Span   `json:"ttl_ns"`
	// Renewal counts the writes of this record in the epoch.
	Renewal uint64 `json:"renewal"`
	// SentAt is an instant on the leader's own clock before it sent this write. The leader's
	// deadline counts from it. Other members may compare it only with Heartbeat.SentAt of the same
	// token.
	SentAt   Instant  `json:"sent_at"`
	LSN      LSN      `json:"lsn"`
	Timeline Timeline `json:"timeline"`
	// Reserved is a copy of EpochRecord.Timeline, because the leader may promote PostgreSQL before
	// it has read its own takeover.
	Reserved Timeline `json:"reserved_timeline"`
	// Elected is the position that PostgreSQL must confirm before this leadership counts as open.
	// WholeParent says that the writer of that timeline knows of no WAL after this position.
	Elected     Position `json:"elected,omitzero"`
	WholeParent bool     `json:"whole_parent,omitempty"`
	// FromFiles says that the election trusted one disk, while the other copies were away.
	FromFiles bool `json:"from_files,omitempty"`
	// Namesake is how far a replication client may have acknowledged commits under the name of a
	// member.
	Namesake LSN `json:"namesake_lsn,omitempty"`
	// Paused says that the cluster is paused and this leadership does not expire.
	Paused bool `json:"paused,omitempty"`
	// Released says that the leader gave up and its PostgreSQL was proven not to be writable. If
	// FinalLSN is set, LSN and Timeline are the end of its WAL. Successor is the member that should
	// take over, if there is one.
	Released  bool   `json:"released,omitempty"`
	FinalLSN  bool   `json:"final_lsn,omitempty"`
	Successor string `json:"successor,omitempty"`
	// Clean says that the WAL ends with a shutdown checkpoint.
	Clean bool `json:"clean,omitempty"`
	// Cause is why the leader gave up.
	Cause Cause `json:"cause,omitempty"`
	// Handover is the operation for which the leader is about to stop. Poolers hold clients back
	// until there is a primary again.
	Handover string `json:"handover,omitempty"`
}

// Cohort says who keeps the acknowledged commits. Each commit is flushed by the leader of Epoch and
// by K of the other Members. A takeover needs the ballots of len(Members) - K members. If there are
// no Members, durability is asynchronous, and a takeover waits until the leadership has expired.
// Key "cohort".
type Cohort struct {
	Epoch Epoch `json:"epoch"`
	// Members are the names of the members, sorted, with the leader among them.
	Members []string `json:"members"`
	K       int      `json:"k"`
	// Candidates are the only members that may take over when the leadership has expired, sorted,
	// with the leader among them. If the list is empty, every member may take over. With quorum
	// durability, the list is empty. See core/failsafe.go.
	Candidates []string `json:"candidates,omitempty"`
}

// Ballot is a member's vote against the leader of an epoch. The member confirms that it has stopped
// receiving WAL permanently, and says where its WAL ends. A withdrawn ballot is rewritten and never
// removed. Otherwise an earlier copy of the vote, whose answer was lost, could still be applied.
// Key "ballots/<name>".
type Ballot struct {
	Name  string `json:"name"`
	Epoch Epoch  `json:"epoch"`
	// Timeline and LSN are the end of the flushed WAL. Replayed is how far it is replayed.
	Timeline  Timeline `json:"timeline"`
	LSN       LSN      `json:"lsn"`
	Replayed  LSN      `json:"replayed_lsn"`
	Priority  int      `json:"priority"`
	Withdrawn bool     `json:"withdrawn,omitempty"`
	// Witness says that the member cannot replay this WAL, and so does not take over.
	Witness bool `json:"witness,omitempty"`
	// FromFiles says that PostgreSQL was restarted since it received this WAL.
	FromFiles bool `json:"from_files,omitempty"`
}

// History is one leadership that opened for writes. The DCS keeps only the last ones.
// Key "history/<epoch>".
type History struct {
	Epoch    Epoch    `json:"epoch"`
	Leader   string   `json:"leader"`
	Timeline Timeline `json:"timeline"`
	// Parent is the timeline from which Timeline branched off at SwitchLSN.
	Parent    Timeline `json:"parent_timeline"`
	SwitchLSN LSN      `json:"switch_lsn"`
	Lineage   string   `json:"lineage"`
	Rule      RuleID   `json:"rule"`
	Reason    string   `json:"reason"`
	// Cause is what happened to the previous leader. It is empty in records of earlier versions.
	Cause Cause `json:"cause,omitempty"`
	// Confirmed says that PostgreSQL has replayed all WAL that the leader was elected with.
	Confirmed bool `json:"confirmed,omitempty"`
	// WholeParent says that the writer of Parent knows of no WAL after SwitchLSN.
	WholeParent bool `json:"whole_parent,omitempty"`
	// FromFiles is Leader.FromFiles.
	FromFiles bool `json:"from_files,omitempty"`
	// Namesake is how far after SwitchLSN a replication client may have acknowledged commits under
	// the name of a member.
	Namesake LSN `json:"namesake_lsn,omitempty"`
	// At is the wall clock of the leader, in Unix nanoseconds. It is for people only.
	At int64 `json:"at"`
}

// RuleID names a rule forever. Numbers go in steps of ten and are never used again.
type RuleID string

// Cause is the reason why a leadership began, as pgvigil history shows it.
type Cause string

// The causes. A leader that gives up writes the cause into its record. If the record contains no
// cause, the next leader records that the leader was lost.
const (
	CauseFirst      Cause = "first leader"
	CauseSwitchover Cause = "switchover"
	CauseFailover   Cause = "failover by hand"
	CauseRestart    Cause = "restart" // the same member leads again
	CauseCrash      Cause = "crash of PostgreSQL"
	CauseShutdown   Cause = "shutdown"
	CauseGaveUp     Cause = "leader gave up"
	CauseLost       Cause = "leader lost"
)

// Planned reports whether the last leader handed over as planned, or restarted PostgreSQL in place.
func (c Cause) Planned() bool {
	return c == CauseSwitchover || c == CauseRestart || c == CauseShutdown
}
