// SPDX-License-Identifier: Apache-2.0

package api

import (
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

func (v *view) describeStatus(now cluster.Instant) Status {
	verdict := health.Judge(v.Snapshot, now).Verdict
	return Status{
		APIVersion: Version,
		Verdict:    &verdict,
		Cluster:    v.describeCluster(),
		Self:       v.describeSelf(now),
		Members:    v.describeMembers(),
		Operation:  v.lastOperation(),
		Reinits:    v.lastReinits(),
		Procedure:  v.lastProcedure(),
		Restart:    v.lastRestart(),
		Schedule:   v.describeSchedule(),
		Decision:   v.currentDecision(),
		Plugins:    v.describePlugins(),
	}
}

func (v *view) describeCluster() Cluster {
	c := Cluster{
		Name:        v.Cluster,
		Namespace:   v.Namespace,
		Paused:      v.isPaused(),
		Dismantling: v.dismantlingState(),
		Leader:      v.leaderName(),
		Durability:  "async",
	}
	if v.View == nil {
		return c
	}
	if id := v.View.Identity.Value.SystemID; id != 0 {
		c.SystemID = strconv.FormatUint(id, 10)
	}
	leader := v.View.Leader.Value
	c.Epoch = v.View.Epoch.Value.Epoch
	c.Released, c.Successor = leader.Released, leader.Successor
	if c.Quorum = v.describeQuorum(); c.Quorum != nil {
		c.Durability = "quorum"
	}
	return c
}

func (v *view) describeSelf(now cluster.Instant) Self {
	s := Self{
		Name: v.Name, Version: v.Version, Tick: v.Tick,
		AgeSeconds: toSeconds(now.Sub(v.At)), TTLSeconds: toSeconds(v.TTL),
		Hold:       describeHold(v.Hold, now),
		Postgres:   v.describeLocalPostgres(now),
		Deadman:    describeDeadman(v.Deadman, now),
		Heartbeats: v.describeHeartbeats(now), Probe: v.describeProbe(now), VotedEpoch: v.VotedEpoch,
		Watchdog: describeWatchdog(v.Watchdog, now), Warnings: health.HostWarnings(v.Snapshot, v.self, v.Warnings),
		CannotFence: v.CannotFence,
	}
	if j := v.Job; j != nil {
		s.Job = &Job{string(j.Kind), j.Epoch, toSeconds(now.Sub(j.Since)), j.Phase, j.Done, j.Total}
	}
	if l := v.DCSLatency; l.Count() > 0 {
		s.DCSLatency = &Latency{l.Count(), preciseSeconds(l.Quantile(0.5)), preciseSeconds(l.Quantile(0.99))}
	}
	if v.DCSSeen != 0 {
		age := toSeconds(now.Sub(v.DCSSeen))
		s.DCSAgeSeconds = &age
	}
	return s
}

// preciseSeconds converts a time span to seconds and keeps the microseconds.
func preciseSeconds(d cluster.Span) float64 { return float64(d/1000) / 1e6 }

func describeHold(h core.Hold, now cluster.Instant) Hold {
	out := Hold{Valid: h.Valid(now), Epoch: h.Epoch, Indefinite: h.Indefinite}
	if h.Epoch != 0 && !h.Indefinite {
		out.SecondsLeft = toSeconds(h.Deadline.Sub(now))
	}
	return out
}

func describeDeadman(d core.Deadman, now cluster.Instant) Deadman {
	out := Deadman{Present: d.Present, Armed: d.ArmedUntil != 0}
	if out.Armed {
		out.SecondsLeft = toSeconds(d.ArmedUntil.Sub(now))
	}
	return out
}

func describeWatchdog(w status.Watchdog, now cluster.Instant) Watchdog {
	out := Watchdog{
		Mode:           w.Mode,
		Armed:          w.Armed,
		TimeoutSeconds: w.Timeout.Seconds(),
		LastReset:      w.LastReset,
		Message:        w.Message,
	}
	if w.Fires != 0 {
		out.SecondsLeft = toSeconds(w.Fires.Sub(now))
	}
	return out
}

func (v *view) describeLocalPostgres(now cluster.Instant) *Postgres {
	p := v.Postgres
	if p == nil {
		return nil
	}
	out := &Postgres{
		Status: patroniState(
			p.Status,
			"",
		), Role: patroniRole(p.Role), Message: p.Message, AgeSeconds: toSeconds(now.Sub(p.At)),
		Timeline: p.Timeline, LSN: p.LSN.String(), Received: p.Received.String(), Replayed: p.Replayed.String(),
		ReplicationState: v.replicationState(), Upstream: p.Upstream, PostmasterPID: p.PostmasterPID,
		ServerVersion: p.ServerVersion, DataDir: p.DataDir, SyncNames: p.SyncNames, PendingRestart: p.PendingRestart,
		StartedAt: formatWallClock(p.StartedUnix * 1e9), Slots: p.Slots, Advice: p.Advice,
	}
	for _, s := range p.Senders {
		out.Senders = append(out.Senders, Sender{s.Member, s.State, s.SyncState, s.Flush.String(), s.Replay.String()})
	}
	return out
}

func (v *view) describeMembers() []Member {
	members := []Member{}
	if v.View == nil {
		return members
	}
	for _, m := range v.View.Members {
		members = append(members, v.describeMember(m.Value))
	}
	return members
}

func (v *view) describeMember(m cluster.Member) Member {
	out := Member{
		Name: m.Name, API: v.apiURL(m), Host: m.Host, Port: m.Port, Version: m.Version,
		Role: v.memberRole(m), State: v.memberState(m), Stale: v.isStale(m.Name), Message: m.Message,
		Epoch: m.WalEpoch, Timeline: m.Timeline, LSN: m.LSN.String(), Replayed: m.Replayed.String(),
		ServerVersion: m.ServerVersion, Upstream: m.Upstream, PendingRestart: m.PendingRestart, Job: m.Job,
		Sync: v.isSyncStandby(m.Name), Detached: m.Detached, Lacking: m.MayLackWAL,
		Closed:     m.Closed && m.Status == cluster.StatusRunning,
		NoFailover: m.NoFailover, Priority: m.Priority, Tags: m.Tags, Warnings: health.HostWarnings(v.Snapshot, m, m.Warnings),
		DifferingSettings: m.Settings.Differing, OwnParameters: m.Settings.Own,
		Foreign: v.IsForeign(m),
	}
	if out.Role == "replica" && m.Status == cluster.StatusRunning && !out.Stale && v.LeaderEnd() != 0 {
		receive, replay := v.BytesBehind(m.LSN), v.BytesBehind(m.Replayed)
		out.ReceiveLag, out.ReplayLag = &receive, &replay
	}
	return out
}

func (v *view) memberRole(m cluster.Member) string {
	switch {
	case m.Name == v.leaderName():
		return "leader"
	case m.Role == cluster.RolePrimary:
		return "primary"
	case m.Role == cluster.RoleStandby:
		return "replica"
	}
	return ""
}

// lastProcedure returns the last operation with stored steps, or nil if there was none.
func (v *view) lastProcedure() *Operation {
	if v.View == nil || v.View.Procedure.Value.ID == "" {
		return nil
	}
	op := describeOperation(v.View.Procedure.Value.Operation)
	op.Question = v.View.Procedure.Value.Question()
	return op
}

// lastReinits returns the last reinit of each member.
func (v *view) lastReinits() []Operation {
	out := []Operation{}
	if v.View != nil {
		for _, op := range v.View.Reinits.Value.Operations {
			out = append(out, *describeOperation(op))
		}
	}
	return out
}

// lastOperation returns the last handover that somebody requested, or nil if there was none.
func (v *view) lastOperation() *Operation {
	if v.View == nil || !v.View.Operation.Exists() {
		return nil
	}
	op := describeOperation(v.View.Operation.Value)
	if v.Handover.ID == op.ID {
		op.Handover = describeHandover(v.Handover)
	}
	return op
}

func describeOperation(o cluster.Operation) *Operation {
	return &Operation{
		ID: o.ID, Kind: string(o.Kind), From: o.From, To: o.To, By: o.By,
		AcceptDataLoss: o.Force && o.Kind == cluster.Failover,
		At:             formatWallClock(o.At),
		State:          string(o.State), Result: o.Result,
	}
}

// currentDecision returns the current decision. Its time is the time of the change that led to it,
// if that is still known.
func (v *view) currentDecision() Decision {
	d := describeDecision(v.Reason, v.Plan)
	if v.View != nil {
		d.Epoch = v.View.Epoch.Value.Epoch
	}
	if n := len(v.Recent); n > 0 && v.Recent[n-1].Reason.Rule == v.Reason.Rule {
		d.At = formatWallClock(v.Recent[n-1].AtUnixNano)
	}
	return d
}

func (v *view) describeWhy() Why {
	w := Why{
		APIVersion:  Version,
		Cluster:     v.Cluster,
		Member:      v.Name,
		Decision:    v.currentDecision(),
		Recent:      []Decision{},
		CannotFence: v.CannotFence,
		Quorum:      v.describeQuorum(),
	}
	for _, r := range v.Recent {
		w.Recent = append(w.Recent, describeChange(r))
	}
	return w
}

func describeChange(r status.Decision) Decision {
	d := describeDecision(r.Reason, r.Plan)
	d.At, d.Epoch = formatWallClock(r.AtUnixNano), r.Epoch
	return d
}

func describeDecision(r core.Reason, plan []core.ActionKind) Decision {
	d := Decision{
		Rule:       string(r.Rule),
		Section:    r.Section,
		Sentence:   r.Sentence,
		Conditions: []Condition{},
		Plan:       actionNames(plan),
	}
	for _, c := range r.Conditions {
		d.Conditions = append(d.Conditions, Condition{c.Name, c.Holds})
	}
	return d
}

func actionNames(kinds []core.ActionKind) []string {
	out := make([]string, 0, len(kinds))
	for _, k := range kinds {
		out = append(out, string(k))
	}
	return out
}

func (v *view) describePlugins() []Plugin {
	plugins := []Plugin{}
	for _, p := range v.Plugins {
		out := Plugin{p.Name, p.Kind, p.Version, p.PID, p.Up, p.Healthy, p.Restarts, p.Message, p.Remark, nil}
		if p.Servers > 0 {
			out.Servers = &Servers{p.ServersAnswering, p.Servers}
		}
		plugins = append(plugins, out)
	}
	return plugins
}
