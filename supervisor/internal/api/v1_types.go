// SPDX-License-Identifier: Apache-2.0

package api

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
)

// Version is the version of the documents under /v1. A change that could break a reader needs a new
// version.
const Version = "v1"

// Status is the document /v1/status: everything that this member knows. Times are RFC 3339 in UTC.
// Durations are in seconds. WAL positions are strings such as "0/3000148".
type Status struct {
	APIVersion string `json:"apiVersion"`
	// Verdict is missing in the documents of earlier releases: see Judge.
	Verdict *health.Verdict `json:"verdict,omitempty"`
	Cluster Cluster         `json:"cluster"`
	Self    Self            `json:"self"`
	Members []Member        `json:"members"`
	// Operation is the last switchover or failover. Reinits contains the last reinit of each member.
	Operation *Operation  `json:"operation"`
	Reinits   []Operation `json:"reinits"`
	// Restart is the last restart of PostgreSQL that somebody requested.
	Restart *Operation `json:"restart"`
	// Schedule contains the operations that wait for their time, and the last ones that were missed
	// or cancelled.
	Schedule []Operation `json:"schedule"`
	// Procedure is the last operation with stored steps.
	Procedure *Operation `json:"procedure,omitempty"`
	Decision  Decision   `json:"decision"`
	Plugins   []Plugin   `json:"plugins"`
}

// Cluster contains the facts that are the same for every member.
type Cluster struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	SystemID  string `json:"system_identifier,omitempty"`
	Paused    bool   `json:"paused"`
	// Dismantling is "pending" while the members leave the cluster, and "done" when the last one has
	// left. It is empty if nobody dismantles the cluster.
	Dismantling string        `json:"dismantling,omitempty"`
	Epoch       cluster.Epoch `json:"epoch"`
	// Leader is the member whose leadership is in force. It is empty if there is none. Released is
	// true if the last leader has released its leadership.
	Leader    string `json:"leader,omitempty"`
	Released  bool   `json:"released,omitempty"`
	Successor string `json:"successor,omitempty"`
	// Durability is "async" or "quorum". Quorum is null with "async".
	Durability string  `json:"durability"`
	Quorum     *Quorum `json:"quorum"`
}

// Self describes the member that responds.
type Self struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	// Tick counts the ticks of the supervisor. The last tick was AgeSeconds ago.
	Tick       uint64    `json:"tick"`
	AgeSeconds float64   `json:"age_seconds"`
	TTLSeconds float64   `json:"ttl_seconds"`
	Hold       Hold      `json:"hold"`
	Postgres   *Postgres `json:"postgres"`
	Deadman    Deadman   `json:"deadman"`
	Watchdog   Watchdog  `json:"watchdog"`
	Job        *Job      `json:"job"`
	// DCSAgeSeconds is the time since the last answer of the DCS. It is null if the DCS has never
	// answered.
	DCSAgeSeconds *float64   `json:"dcs_age_seconds"`
	DCSLatency    *Latency   `json:"dcs_latency"`
	Heartbeats    Heartbeats `json:"heartbeats"`
	Probe         *Probe     `json:"probe"`
	// VotedEpoch is the epoch in which this member has voted. The member receives no WAL until that
	// epoch is over.
	VotedEpoch cluster.Epoch `json:"voted_epoch,omitempty"`
	// Disks are the disks with the data directory and with the WAL of PostgreSQL, as they were some
	// seconds ago.
	Disks []Disk `json:"disks,omitempty"`
	// PlainText lists the services of this host that send plain text over the network.
	PlainText []string `json:"plain_text,omitempty"`
	// Warnings are sentences about the host, such as that its certificate was not renewed.
	Warnings []string `json:"warnings,omitempty"`
	// CannotFence says why the supervisor cannot fence PostgreSQL. It is also one of the Warnings.
	CannotFence string `json:"cannot_fence,omitempty"`
}

// Latency says how long the last calls took.
type Latency struct {
	Count         int     `json:"count"`
	MedianSeconds float64 `json:"median_seconds"`
	P99Seconds    float64 `json:"p99_seconds"`
}

// Hold is the leadership of the member that responds.
type Hold struct {
	Valid      bool          `json:"valid"`
	Epoch      cluster.Epoch `json:"epoch"`
	Indefinite bool          `json:"indefinite"`
	// SecondsLeft is the time until the lease expires, if nobody renews it. It is negative if the
	// lease has expired.
	SecondsLeft float64 `json:"seconds_left"`
}

// Postgres describes the local PostgreSQL.
type Postgres struct {
	Status           string           `json:"status"`
	Role             string           `json:"role"`
	Message          string           `json:"message,omitempty"`
	AgeSeconds       float64          `json:"age_seconds"`
	Timeline         cluster.Timeline `json:"timeline"`
	LSN              string           `json:"lsn"`
	Received         string           `json:"received"`
	Replayed         string           `json:"replayed"`
	ReplicationState string           `json:"replication_state,omitempty"`
	Upstream         string           `json:"upstream,omitempty"`
	PostmasterPID    int              `json:"postmaster_pid,omitempty"`
	StartedAt        string           `json:"started_at,omitempty"`
	ServerVersion    uint32           `json:"server_version,omitempty"`
	DataDir          string           `json:"data_dir,omitempty"`
	SyncNames        string           `json:"synchronous_standby_names,omitempty"`
	PendingRestart   []string         `json:"pending_restart,omitempty"`
	Senders          []Sender         `json:"senders,omitempty"`
	// Slots are the replication slots of pgvigil.
	Slots []string `json:"slots,omitempty"`
	// Advice is something that an administrator can do about PostgreSQL, and that can wait.
	Advice string `json:"advice,omitempty"`
}

// Sender is a WAL sender of the local PostgreSQL.
type Sender struct {
	Member    string `json:"member"`
	State     string `json:"state"`
	SyncState string `json:"sync_state"`
	Flush     string `json:"flush"`
	Replay    string `json:"replay"`
}

// Deadman is the kernel timer that kills PostgreSQL if the supervisor does not postpone it.
type Deadman struct {
	Present     bool    `json:"present"`
	Armed       bool    `json:"armed"`
	SecondsLeft float64 `json:"seconds_left,omitempty"`
}

// Watchdog is the state of /dev/watchdog.
type Watchdog struct {
	Mode  string `json:"mode"`
	Armed bool   `json:"armed"`
	// TimeoutSeconds is the timeout that the device is set to. SecondsLeft is the time until the
	// device resets the host, if nobody feeds the device.
	TimeoutSeconds float64 `json:"timeout_seconds,omitempty"`
	SecondsLeft    float64 `json:"seconds_left,omitempty"`
	// LastReset says why the host booted, as far as the driver knows, for example "watchdog".
	LastReset string `json:"last_reset,omitempty"`
	Message   string `json:"message,omitempty"`
}

// Job is a long action on PostgreSQL that is under way. Done and Total are in bytes. 0 means not
// known.
type Job struct {
	Kind       string        `json:"kind"`
	Epoch      cluster.Epoch `json:"epoch"`
	AgeSeconds float64       `json:"age_seconds"`
	Phase      string        `json:"phase,omitempty"`
	Done       uint64        `json:"done,omitempty"`
	Total      uint64        `json:"total,omitempty"`
}

// Member describes a member as its own record in the DCS does.
type Member struct {
	Name string `json:"name"`
	// API is the URL of the member's REST interface. Host and Port are the address of its
	// PostgreSQL.
	API     string `json:"api"`
	Host    string `json:"host"`
	Port    uint16 `json:"port"`
	Version string `json:"version,omitempty"`
	// Role is "leader", "replica" or "primary", or it is empty. A "primary" accepts writes without
	// being the leader.
	Role string `json:"role"`
	// State is "running", "streaming", "starting", "stopped", "crashed", "creating replica" and so
	// on. It is "unknown" if Stale is true: the member's supervisor seems to be dead. It is "stalled"
	// if the disk of a primary hangs.
	State    string           `json:"state"`
	Stale    bool             `json:"stale"`
	Message  string           `json:"message,omitempty"`
	Epoch    cluster.Epoch    `json:"epoch"`
	Timeline cluster.Timeline `json:"timeline"`
	LSN      string           `json:"lsn"`
	Replayed string           `json:"replayed"`
	// ReceiveLag and ReplayLag are the bytes that the member is behind the leader. They are null
	// for the leader, and if they are not known.
	ReceiveLag     *uint64  `json:"receive_lag"`
	ReplayLag      *uint64  `json:"replay_lag"`
	ServerVersion  uint32   `json:"server_version,omitempty"`
	Upstream       string   `json:"upstream,omitempty"`
	PendingRestart []string `json:"pending_restart,omitempty"`
	// Closed says that PostgreSQL runs, but accepts no connection of pgvigil.
	Closed bool   `json:"closed,omitempty"`
	Job    string `json:"job,omitempty"`
	// Sync is true for a synchronous standby. Detached is true if the member receives no WAL
	// because it has voted. Lacking is true if the member may have lost WAL that it had
	// acknowledged.
	Sync     bool `json:"sync,omitempty"`
	Detached bool `json:"detached,omitempty"`
	Lacking  bool `json:"lacking,omitempty"`
	// Foreign is true if the member's data belong to another cluster. Such a member takes no part
	// in this cluster.
	Foreign    bool              `json:"foreign,omitempty"`
	NoFailover bool              `json:"nofailover,omitempty"`
	Priority   int               `json:"priority"`
	Tags       map[string]string `json:"tags,omitempty"`
	// Warnings are sentences about the member's host. Self has those of the member that responds,
	// also while the DCS cannot be reached.
	Warnings []string `json:"warnings,omitempty"`
	// DifferingSettings are the settings in the member's configuration files that differ from the
	// leader's. OwnParameters are PostgreSQL parameters for the whole cluster that the member's own
	// configuration sets, too, so that the member uses its own value.
	DifferingSettings []string `json:"differing_settings,omitempty"`
	OwnParameters     []string `json:"own_parameters,omitempty"`
}

// Decision says which rule decides what a member does, and why.
type Decision struct {
	// At is the time when the decision changed. It is empty if the time is not known.
	At         string        `json:"at,omitempty"`
	Epoch      cluster.Epoch `json:"epoch"`
	Rule       string        `json:"rule"`
	Section    string        `json:"section"`
	Sentence   string        `json:"sentence"`
	Conditions []Condition   `json:"conditions"`
	Plan       []string      `json:"plan"`
}

// Condition is one named condition of a rule.
type Condition struct {
	Name  string `json:"name"`
	Holds bool   `json:"holds"`
}

// Why is the document /v1/why. It contains the current decision and the last changes, the newest at
// the end.
type Why struct {
	APIVersion string     `json:"apiVersion"`
	Cluster    string     `json:"cluster"`
	Member     string     `json:"member"`
	Decision   Decision   `json:"decision"`
	Recent     []Decision `json:"recent"`
	// CannotFence is the same as in Self.
	CannotFence string `json:"cannot_fence,omitempty"`
	// Quorum is null with asynchronous durability.
	Quorum *Quorum `json:"quorum"`
}

// Rules is the document /v1/rules.
type Rules struct {
	APIVersion string    `json:"apiVersion"`
	Sections   []Section `json:"sections"`
}

// Section is a part of the rule table. Its rules apply only if the conditions in Enter hold.
type Section struct {
	Name  string   `json:"name"`
	Enter []string `json:"enter"`
	Rules []Rule   `json:"rules"`
}

// Rule is one row of the table. The first rule whose conditions hold decides.
type Rule struct {
	ID    string   `json:"id"`
	When  []string `json:"when"`
	Emits []string `json:"emits"`
	Why   string   `json:"why"`
}

// HistoryList is the document /v1/history, the oldest leadership first.
type HistoryList struct {
	APIVersion string       `json:"apiVersion"`
	History    []Leadership `json:"history"`
}

// Leadership is one leadership whose leader opened its PostgreSQL for writes.
type Leadership struct {
	Epoch     cluster.Epoch    `json:"epoch"`
	Leader    string           `json:"leader"`
	Timeline  cluster.Timeline `json:"timeline"`
	SwitchLSN string           `json:"switch_lsn"`
	Lineage   string           `json:"lineage"`
	Rule      string           `json:"rule"`
	Reason    string           `json:"reason"`
	// Cause says what happened to the leader before: "crash of PostgreSQL", "leader lost",
	// "switchover", "failover by hand", "shutdown", "leader gave up" or "first leader". It is empty
	// if the cause is unknown.
	Cause string `json:"cause,omitempty"`
	At    string `json:"at"`
}

// Plugin is a plugin process.
type Plugin struct {
	Name     string `json:"name"`
	Kind     string `json:"kind"`
	Version  string `json:"version"`
	PID      int    `json:"pid"`
	Up       bool   `json:"up"`
	Healthy  bool   `json:"healthy"`
	Restarts int    `json:"restarts"`
	Message  string `json:"message,omitempty"`
	// Remark is something that an operator should know about a plugin that works.
	Remark string `json:"remark,omitempty"`
	// Servers says how many servers of the DCS answer. It is missing if the plugin does not know.
	Servers *Servers `json:"servers,omitempty"`
}

// Servers says how many servers of a DCS answer, and how many there are.
type Servers struct {
	Answering int `json:"answering"`
	All       int `json:"all"`
}
