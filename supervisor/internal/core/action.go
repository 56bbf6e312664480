// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// ActionKind names an action. Each kind is either exactly one call of a plugin or one local effect.
// The local kinds are ActFence, ActCancel, ActArm, ActDisarm, ActExit, ActRefuse and ActPromise.
type ActionKind string

// These are all kinds of actions.
const (
	// ActCommit is one DCS transaction.
	ActCommit ActionKind = "commit"
	// ActFence kills PostgreSQL and all processes that it left behind. It works without plugins.
	ActFence ActionKind = "fence"
	// ActCancel cancels the PostgreSQL call that is running.
	ActCancel ActionKind = "cancel"
	// ActArm sets the deadman to Action.Until: the launcher kills PostgreSQL at that instant.
	ActArm ActionKind = "arm"
	// ActDisarm stops the deadman.
	ActDisarm ActionKind = "disarm"
	// ActExit ends the supervisor.
	ActExit ActionKind = "exit"
	// ActRefuse ends the supervisor with an error that a person has to deal with.
	ActRefuse ActionKind = "refuse"

	// The long PostgreSQL calls. Only one of them runs at a time.
	ActBootstrap  ActionKind = "bootstrap"
	ActClone      ActionKind = "clone"
	ActStart      ActionKind = "start"
	ActStop       ActionKind = "stop"
	ActPromote    ActionKind = "promote"
	ActRewind     ActionKind = "rewind"
	ActCheckpoint ActionKind = "checkpoint"
	// The short PostgreSQL calls. A short call does not run while a long one is running.
	ActFollow ActionKind = "follow"
	ActDetach ActionKind = "detach"
	ActApply  ActionKind = "apply"

	// ActPromise answers a leader's heartbeat: this member promises not to vote for a while.
	ActPromise ActionKind = "promise"

	// ActHoldBack makes the poolers of this host hold back the transactions of clients. ActLetGo
	// tells all routers where the primary is and then makes the poolers continue.
	ActHoldBack ActionKind = "hold-back"
	ActLetGo    ActionKind = "let-go"

	// ActRoute tells every router where traffic belongs.
	ActRoute ActionKind = "route"
)

// PostgresActions lists the kinds of actions that the PostgreSQL plugin must support.
func PostgresActions() []ActionKind {
	return []ActionKind{
		ActBootstrap,
		ActClone,
		ActStart,
		ActStop,
		ActPromote,
		ActRewind,
		ActCheckpoint,
		ActFollow,
		ActDetach,
		ActApply,
	}
}

// Action is one thing to do. It is plain data, it was decided under Epoch, and executing it twice
// does no harm. Fields other than Kind and Epoch are set only for the kinds that their comments
// name.
type Action struct {
	Kind  ActionKind
	Epoch cluster.Epoch

	Commit   *Commit          // commit
	Until    cluster.Instant  // arm
	Peer     *Peer            // start (nil: no upstream), follow, clone, rewind; stop: the source of the rewind or copy that comes next
	Replace  bool             // clone: an existing data directory is replaced; stop with Peer: an operator asked for the copy
	Leads    bool             // start: a promotion follows
	Patience cluster.Span     // stop
	Timeline cluster.Timeline // promote: the new timeline must be greater
	Elected  cluster.Position // promote: PostgreSQL must confirm this position, unless it is zero
	Members  []string         // promote, apply: the other members, by name ascending
	Sync     SyncSet          // promote, apply
	Settle   bool             // apply: PostgreSQL must prove that every process uses Sync
	Promise  *Promise         // promise
	Routes   *Routes          // route, let-go; stop: the routes to send before the stop (nil: none)
	Message  string           // refuse: the reason, for people

	Operation string // hold-back: the handover
}

// Peer is a member as a source of WAL.
type Peer struct {
	Name string
	Host string
	Port uint16
	// StreamOnly says that WAL may come from this member only, and not from an archive. An archive
	// may hold WAL of an epoch that was abandoned.
	StreamOnly bool
}

// CommitPurpose says what a commit is for. At most one commit of each purpose is in flight.
type CommitPurpose string

// These are the purposes of commits.
const (
	CommitLeader    CommitPurpose = "leader" // take, renew, release
	CommitMember    CommitPurpose = "member"
	CommitCohort    CommitPurpose = "cohort"
	CommitBallot    CommitPurpose = "ballot"
	CommitRecord    CommitPurpose = "record" // identity, history
	CommitOperation CommitPurpose = "operation"
)

// Commit is one transaction in the DCS. All writes are applied if all compares hold, and none
// otherwise.
type Commit struct {
	Purpose  CommitPurpose
	Compares []cluster.Compare
	Writes   []cluster.Write
}

// Leader returns the leader record that the commit writes, or nil. The loop hands the record back
// in Committed.
func (c *Commit) Leader() *cluster.Leader {
	for _, w := range c.Writes {
		if l, ok := w.Record.(cluster.Leader); ok {
			return &l
		}
	}
	return nil
}

// Cohort returns the cohort record that the commit writes, or nil. The loop hands the record back
// in Committed.
func (c *Commit) Cohort() *cluster.Cohort {
	for _, w := range c.Writes {
		if k, ok := w.Record.(cluster.Cohort); ok {
			return &k
		}
	}
	return nil
}

// comparedRevision returns the revision that the commit compares a key with. It returns 0 for a key
// that is not compared.
func (c *Commit) comparedRevision(key string) cluster.Revision {
	for _, x := range c.Compares {
		if x.Key == key {
			return x.Rev
		}
	}
	return 0
}

// Routes tells routers where the primary and the replicas are. It is always the complete state and
// never a difference to earlier routes.
type Routes struct {
	Epoch    cluster.Epoch
	Primary  *Endpoint
	Replicas []Endpoint
	OwnRole  cluster.Role
	// CutOff says that this host reaches neither another member nor the DCS.
	CutOff bool
	// PrimaryBlocked says that this host cannot open connections to the PostgreSQL of Primary.
	PrimaryBlocked bool
}

// Endpoint is a member as clients reach it.
type Endpoint struct {
	Peer
	LagBytes uint64
	Tags     map[string]string
}

// Plan lists what to do now, in order. An empty plan means: wait for an event or for the next tick.
type Plan []Action

// Kinds lists the kinds in order.
func (p Plan) Kinds() []ActionKind {
	kinds := make([]ActionKind, 0, len(p))
	for _, a := range p {
		kinds = append(kinds, a.Kind)
	}
	return kinds
}
