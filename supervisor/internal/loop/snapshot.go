// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// recentDecisions is how many past decisions the command "pgvigil why" can show.
const recentDecisions = 50

// recordDecision keeps what Situation needs, and logs the decision when the rule has changed.
func (l *Loop) recordDecision(o core.Observation, plan core.Plan, reason core.Reason) {
	l.lastInput.Lock()
	l.lastInput.s, l.lastInput.o, l.lastInput.p = l.state, o, l.policy
	l.lastInput.Unlock()
	defer l.logClusterChanges(o.View)
	l.logSettings(o)
	l.logUnreached(o)
	l.logStall(o.Postgres)
	l.logDefect(o)
	l.hurrySelfTest(o)
	if n := len(l.recent); n > 0 && l.recent[n-1].Reason.Rule == reason.Rule {
		return
	}
	d := status.Decision{AtUnixNano: o.Wall, Epoch: l.actingEpoch(o), Reason: reason, Plan: plan.Kinds()}
	l.recent = append(slices.Clone(l.recent[max(0, len(l.recent)-recentDecisions+1):]), d)
	l.Log.Info("decision", "rule", reason.Rule, "epoch", d.Epoch, "why", reason.Sentence, "plan", d.Plan)
}

// lastDecisionInput returns the state, the observation and the policy of the last decision, with
// the current time.
func (l *Loop) lastDecisionInput() (core.State, core.Observation, core.Policy) {
	l.lastInput.Lock()
	defer l.lastInput.Unlock()
	o := l.lastInput.o
	o.Now, o.Wall = l.Clock(), time.Now().UnixNano()
	return l.lastInput.s, o, l.lastInput.p
}

// Situation returns what this member knows, for requests that arrive between two ticks.
func (l *Loop) Situation() core.Situation { return core.Recall(l.lastDecisionInput()) }

// actingEpoch returns the epoch that this member acts under.
func (l *Loop) actingEpoch(o core.Observation) cluster.Epoch {
	switch {
	case l.state.Hold.Epoch != 0:
		return l.state.Hold.Epoch
	case o.View != nil:
		return o.View.Epoch.Value.Epoch
	}
	return 0
}

// publishSnapshot publishes the snapshot of this tick.
func (l *Loop) publishSnapshot(o core.Observation, plan core.Plan, reason core.Reason) {
	l.tick++
	l.handover = l.handover.WithView(o.View, o.Now)
	s := &status.Snapshot{
		Cluster: l.Cluster, Namespace: l.Namespace, Name: l.Policy.Self.Name, Version: l.Policy.Self.Version,
		Tick: l.tick, At: o.Now, Wall: o.Wall, TTL: l.policy.TTL, Hold: l.state.Hold, Postgres: o.Postgres, View: o.View,
		Deadman: o.Deadman, Job: o.Job, Reason: reason, Plan: plan.Kinds(), Recent: l.recent,
		Plugins: l.pluginStates(), Stale: core.StaleMembers(l.state, o.Now, l.policy),
		LeaderLive: core.LeadershipInForce(l.state, o, l.policy), Watchdog: l.Watchdog.Status(),
		LeaderSuspected: core.LeaderSuspected(l.state, o, l.policy), LeaderRenewed: l.state.LeaderSeen.At,
		TakenBy: l.state.TakenBy,
		Heard:   o.Heard, Probe: o.Probe, Heartbeats: l.Heartbeats(), DCSLatency: l.DCS.Latency(),
		Handover: l.handover, MaximumLag: l.policy.MaximumLag, Warnings: o.Notes.Warnings,
		CannotServe: core.DefectOf(l.state, o, l.policy), CannotFence: l.cannotFence,
	}
	if r := l.state.Routed; r != nil && r.Primary != nil {
		s.RoutedEpoch = r.Epoch
	}
	if o.View != nil {
		if l.state.Voted == o.View.Epoch.Value.Epoch {
			s.VotedEpoch = l.state.Voted
		}
		s.DCSSeen = o.View.SeenAt
		s.DCSSeenUnix = time.Now().Add(-time.Duration(o.Now.Sub(o.View.SeenAt))).Unix()
	}
	l.snapshot.Store(s)
	if l.Ticked != nil {
		l.Ticked(s)
	}
}
