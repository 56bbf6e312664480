// SPDX-License-Identifier: Apache-2.0

package cluster

// Member is what a supervisor reports about itself. Key "members/<name>".
type Member struct {
	Name string `json:"name"`
	// The supervisor creates Instance once for each state directory, and Token once for each boot
	// of the host: see Leader.Token.
	Instance string `json:"instance"`
	Token    string `json:"token"`
	API      string `json:"api"`
	Host     string `json:"host"`
	Port     uint16 `json:"port"`
	Version  string `json:"version"`
	// Beat counts the writes of this record.
	Beat uint64 `json:"beat"`

	Status         Status   `json:"status"`
	Role           Role     `json:"role"`
	Message        string   `json:"message,omitempty"`
	SystemID       uint64   `json:"system_identifier,string"`
	ServerVersion  uint32   `json:"server_version"`
	Timeline       Timeline `json:"timeline"`
	LSN            LSN      `json:"lsn"`
	Replayed       LSN      `json:"replayed_lsn"`
	WalEpoch       Epoch    `json:"wal_epoch"`
	Streaming      bool     `json:"streaming"`
	Upstream       string   `json:"upstream,omitempty"`
	Checkpointed   bool     `json:"checkpointed,omitempty"`
	PendingRestart []string `json:"pending_restart,omitempty"`
	// Postmaster identifies the running PostgreSQL server. It changes with every start.
	Postmaster string            `json:"postmaster,omitempty"`
	Job        string            `json:"job,omitempty"`
	NoFailover bool              `json:"nofailover,omitempty"`
	Priority   int               `json:"priority"`
	Tags       map[string]string `json:"tags,omitempty"`
	// Closed says that PostgreSQL accepts no session of the plugin.
	Closed bool `json:"closed,omitempty"`
	// Stalled says that PostgreSQL waits for its disk: see core.Postgres.Stalled.
	Stalled bool `json:"stalled,omitempty"`
	// CannotFence says that the supervisor has failed to prove that it can fence. The member votes,
	// but does not take over. One of its Warnings has the cause.
	CannotFence bool `json:"cannot_fence,omitempty"`
	// CannotServe says why new clients cannot work with PostgreSQL, or could not after a promotion.
	CannotServe Defect `json:"cannot_serve,omitzero"`
	// CannotConnect are the members to whose PostgreSQL this member could not connect as a standby.
	CannotConnect []FailedConnection `json:"cannot_connect,omitempty"`
	// TestedFor is the epoch of a leader that cannot serve. It says that CannotServe and CannotConnect
	// come from a self-test that began after the leader reported its defect.
	TestedFor Epoch `json:"tested_for,omitempty"`
	// Warnings are sentences about the member's host, such as that its certificate ends soon.
	Warnings []string `json:"warnings,omitempty"`
	// Unreached are the live members whose REST interfaces accept no connection from this member's
	// host.
	Unreached []string `json:"unreached,omitempty"`
	// Detached says that the member receives no WAL because it has voted.
	Detached bool `json:"detached,omitempty"`
	// MayLackWAL says that the member may lack WAL that it once acknowledged. MustReach is the
	// position that it must reach again, if it is known.
	MayLackWAL bool     `json:"lacking,omitempty"`
	MustReach  Position `json:"owed,omitzero"`
	// Witness says that PostgreSQL cannot replay all WAL that the member has held.
	Witness bool `json:"witness,omitempty"`
	// OnlyCopy says that the member keeps WAL that may be acknowledged and that the leader lacks.
	OnlyCopy bool `json:"only_copy,omitempty"`
	// ElectionEpoch is the epoch whose leader this member considers lost. LSN is then the position
	// with which it stands for election.
	ElectionEpoch Epoch `json:"race,omitempty"`
	// Pools says that this host has poolers. Held is the operation for which they hold clients
	// back, and Stuck is the reason why a pooler cannot hold clients back.
	Pools bool   `json:"pools,omitempty"`
	Held  string `json:"held,omitempty"`
	Stuck string `json:"stuck,omitempty"`
	// Memory is what the member remembers about the cluster on its own disk.
	Memory Memory `json:"memory,omitzero"`
	// Notified says which events people were told about, for each receiver of notifications. Every
	// member copies this from the others, so that it outlives the leader.
	Notified []Notified `json:"notified,omitempty"`
	// Settings says how this member uses the settings for the whole cluster.
	Settings MemberSettings `json:"settings,omitzero"`
	// Routers are the routers of this host. It is empty if there are none, and nil in the records of
	// earlier releases.
	Routers []RouterReport `json:"routers,omitzero"`
}

// HasTag reports whether a tag is set.
func (m Member) HasTag(tag string) bool { return m.Tags[tag] == "true" }

// tagZone is the tag that says in which zone a member is, such as a data center.
const TagZone = "zone"

// Status of the local PostgreSQL.
type Status string

// The statuses, as the plugin protocol defines them.
const (
	StatusUnknown  Status = ""
	StatusAbsent   Status = "absent"
	StatusUnusable Status = "unusable"
	StatusStopped  Status = "stopped"
	StatusCrashed  Status = "crashed"
	StatusStarting Status = "starting"
	StatusRunning  Status = "running"
	StatusStopping Status = "stopping"
	StatusHung     Status = "hung"
)

// Role is the role that the local PostgreSQL plays according to itself.
type Role string

// These are the roles of a PostgreSQL server.
const (
	RoleUnknown Role = ""
	RolePrimary Role = "primary"
	RoleStandby Role = "standby"
)

// Memory is what a member remembers about the cluster on its own disk. The DCS may lose the
// cluster's records: somebody deletes them, or etcd is rebuilt empty or restored from a backup. The
// members then tell each other what they remember. The cluster continues with an epoch later than
// any that a member has seen.
type Memory struct {
	// Epoch is the greatest epoch seen. Timeline is the greatest timeline number that any epoch has
	// reserved or any member has ever had.
	Epoch    Epoch    `json:"epoch,omitempty"`
	Timeline Timeline `json:"timeline,omitempty"`
	// SystemID is the database system of the cluster; 0 when it had none yet.
	SystemID uint64 `json:"system_identifier,omitempty,string"`
	// Members are the members that had data in that epoch, sorted.
	Members []string `json:"members,omitempty"`
	// Paused says that the cluster was paused.
	Paused bool `json:"paused,omitempty"`
	// Voted is the epoch in which this member has voted and whose outcome it does not know. It is
	// set in member records only.
	Voted Epoch `json:"voted,omitempty"`
}

// Defect says why a member cannot serve clients although its PostgreSQL runs. The zero value means
// that no defect is known. It does not prove that the member can serve.
type Defect struct {
	Cause DefectCause `json:"cause"`
	// Detail says what was tried and how it failed, such as "a new login fails: ...".
	Detail string `json:"detail,omitempty"`
}

// Exists reports whether a defect is known.
func (d Defect) Exists() bool { return d.Cause != "" }

// DefectCause is the kind of a defect. Later releases may add causes.
type DefectCause string

// These are the causes of defects.
const (
	// DefectLogin means that PostgreSQL cannot set up a new session.
	DefectLogin DefectCause = "login"
	// DefectAddress means that the TCP address of PostgreSQL accepts no new connections.
	DefectAddress DefectCause = "address"
	// DefectDisk means that a disk of the member cannot be written.
	DefectDisk DefectCause = "disk"
)

// Warning returns the defect as a warning about its member.
func (d Defect) Warning() string { return "cannot serve: " + d.Detail }

// FailedConnection says that a member cannot connect to the PostgreSQL of another member.
type FailedConnection struct {
	// Name and Postmaster identify the server. The failure says nothing about a later server.
	Name       string `json:"name"`
	Postmaster string `json:"postmaster"`
	Why        string `json:"why"`
	// Blocked says that the TCP connection itself fails, so that it would fail for any client.
	Blocked bool `json:"blocked,omitempty"`
}

// FailedConnectionTo returns why this member cannot connect to the present server of another
// member. It is zero if no such failure is known.
func (m Member) FailedConnectionTo(name string, postmaster func() string) FailedConnection {
	for _, c := range m.CannotConnect {
		if c.Name == name && c.Postmaster == postmaster() {
			return c
		}
	}
	return FailedConnection{}
}
