// SPDX-License-Identifier: Apache-2.0

// Package apitest contains the snapshots of a cluster with three members, for tests. mdw leads;
// standby and standby1 are standbys.
package apitest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Now is the instant at which the snapshots were taken.
const Now = cluster.Instant(1000 * cluster.Second)

// TTL is the length of the lease.
const TTL = 30 * cluster.Second

// wallClock is 2026-03-01 12:00:00 UTC.
const wallClock = int64(1772366400)

// Source is an api.Source with a snapshot that a test can replace. The zero Source has no snapshot.
type Source struct {
	p atomic.Pointer[status.Snapshot]
}

// Snapshot returns the latest snapshot.
func (s *Source) Snapshot() *status.Snapshot { return s.p.Load() }

// Publish replaces the snapshot.
func (s *Source) Publish(snap *status.Snapshot) { s.p.Store(snap) }

// Operator is a function that implements api.Operations.
type Operator func(context.Context, operation.Request) (cluster.Operation, error)

// Submit calls the function.
func (o Operator) Submit(ctx context.Context, r operation.Request) (cluster.Operation, error) {
	return o(ctx, r)
}

// PreviewSwitchover returns the forecast of a switchover from mdw to standby. For any other
// candidate, it says that the switchover is not possible.
func (o Operator) PreviewSwitchover(r operation.Request) (core.Forecast, error) {
	f := core.Forecast{
		From: "mdw", To: "standby", ReceiveLag: 8 << 10, ReplayLag: 48 << 20, Poolers: []string{"mdw", "standby"},
		Unfit:      []core.Unfit{{Name: "standby1", Why: "standby1 is tagged nofailover"}},
		Hindrances: []core.Hindrance{{What: "a transaction of app (PID 4712) has run for 300 s and would break off"}},
	}
	if r.To != "" && r.To != f.To {
		return core.Forecast{Blocker: r.To + " is tagged nofailover"}, nil
	}
	return f, nil
}

// Preview returns a restart of the members in the request, or of all members. It refuses a
// restart of standby1 alone.
func (o Operator) Preview(r operation.Request) (operation.Change, error) {
	names := r.Restart.Members
	if len(names) == 0 {
		names = []string{"mdw", "standby", "standby1"}
	}
	if slices.Equal(names, []string{"standby1"}) {
		return operation.Change{}, &cluster.Refusal{Reason: "the supervisor of standby1 is silent"}
	}
	out := cluster.RollingRestart{InPlace: r.Restart.InPlace}
	for _, name := range names {
		out.Targets = append(out.Targets, cluster.RestartTarget{Name: name, Postmaster: "1/1"})
	}
	return operation.Change{Restart: out}, nil
}

// Primary returns the snapshot of mdw, which leads.
func Primary() *status.Snapshot {
	s := baseSnapshot("mdw")
	s.Hold = core.Hold{Epoch: 7, RenewedAt: Now, Deadline: Now.Add(21 * cluster.Second), Record: s.View.Leader.Value}
	s.Postgres = &core.Postgres{
		At: Now, Status: cluster.StatusRunning, Role: cluster.RolePrimary, SystemID: 7345678901234567890, Timeline: 3,
		LSN: 0x3000148, PostmasterPID: 4711, StartedUnix: wallClock - 3600, ServerVersion: 170002, Launched: true,
		Senders: []core.Sender{
			{Member: "standby", State: "streaming", SyncState: "async", Flush: 0x3000148, Replay: 0x3000148},
			{Member: "standby1", State: "streaming", SyncState: "async", Flush: 0x3000148, Replay: 0x2000000},
		},
	}
	s.Deadman = core.Deadman{Present: true, ArmedUntil: Now.Add(20 * cluster.Second)}
	s.Watchdog = status.Watchdog{
		Mode: "required", Armed: true, Timeout: 25 * time.Second,
		Fires: Now.Add(21500 * cluster.Millisecond), LastReset: "watchdog",
	}
	return s
}

// Standby returns the snapshot of standby, which receives WAL from mdw.
func Standby() *status.Snapshot {
	s := baseSnapshot("standby")
	s.Postgres = &core.Postgres{
		At: Now, Status: cluster.StatusRunning, Role: cluster.RoleStandby, SystemID: 7345678901234567890, Timeline: 3,
		LSN: 0x3000148, Received: 0x3000148, Replayed: 0x3000148, PostmasterPID: 815, StartedUnix: wallClock - 1800,
		ServerVersion: 170002, ReplayedAtUnix: wallClock - 2, Upstream: "mdw",
		Receiver: &core.Receiver{Status: "streaming", Host: "10.0.0.1", Port: 5432},
	}
	s.Reason = core.Reason{
		Rule: "S-090", Section: "standby", Sentence: "Following the leader.",
		Conditions: []core.ConditionValue{{Name: "streaming", Holds: true}},
	}
	s.Plan = nil
	s.Recent = nil
	return s
}

// Quorum returns the snapshot of mdw with quorum durability: one of the standbys acknowledges each
// commit.
func Quorum() *status.Snapshot {
	s := Primary()
	s.View.Cohort = cluster.Versioned[cluster.Cohort]{
		Value: cluster.Cohort{Epoch: 7, Members: []string{"mdw", "standby", "standby1"}, K: 1},
		Rev:   860,
	}
	s.View.Members = slices.Clone(s.View.Members)
	s.Postgres.SyncNames = "ANY 1 (standby, standby1)"
	s.Heard = []core.Heard{
		{
			Name: "standby",
			Promise: core.Promise{
				From:   "standby",
				To:     "mdw",
				Epoch:  7,
				SentAt: Now.Add(-cluster.Second),
				For:    30 * cluster.Second,
			},
		},
	}
	s.Heartbeats = status.Heartbeats{
		Authenticated: true,
		Received:      12,
		Sent:          4711,
		Dropped:       map[string]uint64{"forged": 3, "unproven": 0},
	}
	return s
}

// Electing returns the snapshot of standby during an election. standby has voted, and mdw is gone.
func Electing() *status.Snapshot {
	s := Standby()
	s.View = Quorum().View
	s.LeaderLive, s.VotedEpoch = false, 7
	s.View.Members[1].Value.Detached, s.View.Members[1].Value.Streaming = true, false
	s.View.Members[2].Value.MayLackWAL = true
	s.View.Ballots = []cluster.Versioned[cluster.Ballot]{
		{Value: cluster.Ballot{Name: "mdw", Epoch: 6, Timeline: 2, LSN: 0x2000000}, Rev: 500},
		{
			Value: cluster.Ballot{
				Name:     "standby",
				Epoch:    7,
				Timeline: 3,
				LSN:      0x3000148,
				Replayed: 0x3000148,
				Priority: 1,
			},
			Rev: 950,
		},
	}
	s.Postgres.Receiver, s.Postgres.Upstream = nil, ""
	s.Heard = []core.Heard{
		{
			Name:      "mdw",
			At:        Now.Add(-1200 * cluster.Millisecond),
			Heartbeat: core.Heartbeat{Name: "mdw", Epoch: 7, Open: true},
		},
	}
	s.Probe = core.Probe{Name: "mdw", Since: Now.Add(-900 * cluster.Millisecond)}
	s.Heartbeats = status.Heartbeats{Received: 4711, Sent: 1, Dropped: map[string]uint64{}}
	return s
}

func baseSnapshot(name string) *status.Snapshot {
	reason := core.Reason{
		Rule: "H-090", Section: "holder", Sentence: "Leading: renewing the leadership.",
		Conditions: []core.ConditionValue{
			{Name: "writable", Holds: true},
			{Name: "switchover asked for", Holds: false},
		},
	}
	promote := core.Reason{Rule: "H-040", Section: "holder", Sentence: "The leadership is ours: promoting."}
	return &status.Snapshot{
		Cluster: "demo", Namespace: "/service", Name: name, Version: "0.1.0", Tick: 4242, At: Now, TTL: TTL, MaximumLag: 1 << 20,
		View: View(), Reason: reason, Plan: []core.ActionKind{core.ActCommit, core.ActArm},
		Recent: []status.Decision{
			{AtUnixNano: (wallClock - 600) * 1e9, Epoch: 7, Reason: promote, Plan: []core.ActionKind{core.ActPromote}},
			{
				AtUnixNano: (wallClock - 599) * 1e9,
				Epoch:      7,
				Reason:     reason,
				Plan:       []core.ActionKind{core.ActCommit, core.ActArm},
			},
		},
		Plugins: []status.Plugin{
			{Name: "etcd", Kind: "dcs", Version: "0.1.0", PID: 101, Up: true, Healthy: true, Servers: 3, ServersAnswering: 3},
			{Name: "postgres", Kind: "postgres", Version: "0.1.0", PID: 102, Up: true, Healthy: true, Restarts: 1},
		},
		DCSSeen: Now - cluster.Instant(200*cluster.Millisecond), DCSSeenUnix: wallClock, LeaderLive: true,
		Watchdog: status.Watchdog{Mode: "off"},
	}
}

// View returns the contents of the DCS.
func View() *cluster.View {
	return &cluster.View{
		Revision: 900, AskedAt: Now, SeenAt: Now,
		Identity: cluster.Versioned[cluster.Identity]{Value: cluster.Identity{SystemID: 7345678901234567890}, Rev: 10},
		Config:   cluster.Versioned[cluster.Config]{Rev: 11},
		Epoch:    cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 7, Timeline: 3}, Rev: 800},
		Leader: cluster.Versioned[cluster.Leader]{
			Value: cluster.Leader{
				Holder:   "mdw",
				Token:    "t",
				Epoch:    7,
				TTL:      TTL,
				Renewal:  99,
				LSN:      0x3000148,
				Timeline: 3,
			}, Rev: 899,
		},
		Members: []cluster.Versioned[cluster.Member]{
			{Value: member("mdw", "10.0.0.1", cluster.RolePrimary, 0x3000148), Rev: 890},
			{Value: member("standby", "10.0.0.2", cluster.RoleStandby, 0x3000148), Rev: 891},
			{Value: laggingMember(), Rev: 892},
		},
		History: []cluster.Versioned[cluster.History]{
			{
				Value: cluster.History{
					Epoch:    1,
					Leader:   "mdw",
					Timeline: 1,
					Lineage:  "a1",
					Rule:     "V-010",
					Reason:   "bootstrap",
					At:       (wallClock - 86400) * 1e9,
				},
				Rev: 20,
			},
			{
				Value: cluster.History{
					Epoch:     6,
					Leader:    "standby",
					Timeline:  2,
					SwitchLSN: 0x1000000,
					Lineage:   "b2",
					Rule:      "V-060",
					Reason:    "expiry",
					At:        (wallClock - 7200) * 1e9,
				},
				Rev: 700,
			},
			{
				Value: cluster.History{
					Epoch:     7,
					Leader:    "mdw",
					Timeline:  3,
					SwitchLSN: 0x2000000,
					Lineage:   "c3",
					Rule:      "V-050",
					Reason:    "switchover",
					At:        (wallClock - 600) * 1e9,
				},
				Rev: 801,
			},
		},
	}
}

func member(name, host string, role cluster.Role, replayed cluster.LSN) cluster.Member {
	return cluster.Member{
		Name: name, API: host + ":8008", Host: host, Port: 5432, Version: "0.1.0", Beat: 5,
		Status: cluster.StatusRunning, Role: role, SystemID: 7345678901234567890, ServerVersion: 170002, Timeline: 3,
		LSN: 0x3000148, Replayed: replayed, WalEpoch: 7, Streaming: role == cluster.RoleStandby, Priority: 1,
	}
}

func laggingMember() cluster.Member {
	m := member("standby1", "10.0.0.3", cluster.RoleStandby, 0x2000000)
	m.NoFailover, m.Priority = true, 0
	m.Tags = map[string]string{"nofailover": "true", "zone": "b"}
	m.PendingRestart = []string{"max_connections"}
	return m
}
