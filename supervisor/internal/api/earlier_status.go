// SPDX-License-Identifier: Apache-2.0

package api

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Judge returns the verdict of the supervisor that sent the status. A supervisor of an earlier
// release sends none. Then Judge applies this release's rules to what the status says.
func (s *Status) Judge() health.Verdict {
	if s.Verdict != nil {
		return *s.Verdict
	}
	const now = cluster.Instant(1 << 62)
	return health.Judge(s.snapshot(now), now).Verdict
}

// snapshot returns as much of the supervisor's snapshot as the verdict needs.
func (s *Status) snapshot(now cluster.Instant) *status.Snapshot {
	span := func(seconds float64) cluster.Span { return cluster.Span(seconds * float64(cluster.Second)) }
	out := &status.Snapshot{
		Name: s.Self.Name, At: now.Add(-span(s.Self.AgeSeconds)), TTL: span(s.Self.TTLSeconds),
		LeaderLive: s.Cluster.Leader != "", Warnings: s.Self.Warnings, Reason: core.Reason{Sentence: s.Decision.Sentence},
	}
	if h := s.Self.Hold; h.Valid {
		out.Hold = core.Hold{Epoch: h.Epoch, Deadline: now.Add(cluster.Second)}
	}
	for _, p := range s.Plugins {
		plugin := status.Plugin{Name: p.Name, Kind: p.Kind, Healthy: p.Healthy, Message: p.Message}
		if p.Servers != nil {
			plugin.Servers, plugin.ServersAnswering = p.Servers.All, p.Servers.Answering
		}
		out.Plugins = append(out.Plugins, plugin)
	}
	if s.Self.DCSAgeSeconds == nil {
		return out
	}
	out.DCSSeen, out.View = now.Add(-span(*s.Self.DCSAgeSeconds)), s.view()
	for _, m := range s.Members {
		if m.Stale {
			out.Stale = append(out.Stale, m.Name)
		}
	}
	if p := s.Self.Postgres; p != nil {
		out.Postgres = &core.Postgres{
			Status: cluster.Status(p.Status), Message: p.Message, Closed: out.View.Member(s.Self.Name).Value.Closed,
		}
		if p.Role == patroniRole(cluster.RolePrimary) {
			out.Postgres.Role = cluster.RolePrimary
		}
		for _, x := range p.Senders {
			out.Postgres.Senders = append(out.Postgres.Senders, core.Sender{Member: x.Member, State: x.State})
		}
	}
	return out
}

// Stand-ins for the system identifier, of which the status only says whether it is the cluster's.
const ownSystem, foreignSystem = 1, 2

func (s *Status) view() *cluster.View {
	v := &cluster.View{Identity: cluster.Versioned[cluster.Identity]{Rev: 1, Value: cluster.Identity{SystemID: ownSystem}}}
	v.Config.Value = cluster.Config{Paused: s.Cluster.Paused, Dismantling: s.Cluster.Dismantling != ""}
	v.Leader.Value.Holder = s.Cluster.Leader
	if q := s.Cluster.Quorum; q != nil {
		v.Cohort.Value = cluster.Cohort{Members: q.Members, K: q.K}
	}
	for _, m := range s.Members {
		v.Members = append(v.Members, cluster.Versioned[cluster.Member]{Rev: 1, Value: m.record()})
	}
	return v
}

func (m Member) record() cluster.Member {
	out := cluster.Member{
		Name: m.Name, Message: m.Message, Status: cluster.Status(m.State), Role: cluster.RolePrimary, Job: m.Job,
		Streaming: m.State == "streaming", Stalled: m.State == "stalled", Closed: m.Closed, MayLackWAL: m.Lacking,
		NoFailover: m.NoFailover, PendingRestart: m.PendingRestart, Warnings: m.Warnings,
	}
	if m.Role != "leader" && m.Role != "primary" {
		out.Role = cluster.RoleStandby
	}
	if m.Stale { // the status hides the last report, so PostgreSQL may still work there
		out.Streaming = out.Role == cluster.RoleStandby
	}
	if out.Streaming || out.Stalled || m.Stale {
		out.Status = cluster.StatusRunning
	}
	if m.Foreign {
		out.SystemID = foreignSystem
	}
	return out
}
