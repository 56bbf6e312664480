// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Mutant is a deliberate mistake in the core. It is made by changing what the core sees or what the
// core decides. The zero Mutant is the unchanged core.
type Mutant struct {
	// Observe changes what the core sees.
	Observe func(n *node, o *core.Observation)
	// Decided changes the state and the plan that the core decided on.
	Decided func(before core.State, o core.Observation, s *core.State, plan core.Plan) core.Plan
	// Restart changes the state that is left after a restart of the supervisor.
	Restart func(*core.Durable)
	// ForgetsWithdrawals says that the store treats withdrawn ballots as absent.
	ForgetsWithdrawals bool
	// IgnoresStartNames says that a signal promotes PostgreSQL, no matter how PostgreSQL was
	// started.
	IgnoresStartNames bool
}

// changeActions returns a change of a plan that replaces each action by the result of change. If
// the result is nil, the action is left out.
func changeActions(
	change func(a core.Action) []core.Action,
) func(core.State, core.Observation, *core.State, core.Plan) core.Plan {
	return func(_ core.State, _ core.Observation, _ *core.State, plan core.Plan) core.Plan {
		var out core.Plan
		for _, a := range plan {
			out = append(out, change(a)...)
		}
		return out
	}
}

// dropCompares removes compares from the commits of one purpose. It removes the compares of all
// keys for which drop returns true.
func dropCompares(
	purpose core.CommitPurpose,
	drop func(key string) bool,
) func(core.State, core.Observation, *core.State, core.Plan) core.Plan {
	return changeActions(func(a core.Action) []core.Action {
		if a.Kind == core.ActCommit && a.Commit.Purpose == purpose {
			c := *a.Commit
			c.Compares = slices.DeleteFunc(slices.Clone(c.Compares), func(c cluster.Compare) bool { return drop(c.Key) })
			a.Commit = &c
		}
		return []core.Action{a}
	})
}

// hideUpstream makes the report look like that of a standby that receives nothing.
func hideUpstream(o *core.Observation) {
	pg := *o.Postgres
	pg.Upstream, pg.Receiver = "", nil
	o.Postgres = &pg
}

// pretendJobDone makes a job look as if it had succeeded.
func pretendJobDone(n *node, o *core.Observation) {
	o.Job = nil
	o.Finished = append(
		o.Finished,
		core.Finished{Kind: n.job.kind, Epoch: n.job.epoch, At: fresh, Outcome: core.OutcomeDone},
	)
}

// votesEarly reads the position for the vote before the walreceiver has ended.
func votesEarly() Mutant {
	return Mutant{Observe: func(n *node, o *core.Observation) {
		if n.job.kind != core.ActDetach {
			return
		}
		if n.state.Detached == 0 {
			pretendJobDone(n, o)
		}
		o.Job = nil
		hideUpstream(o)
	}}
}

// votesUnfenced votes without detaching the standby.
func votesUnfenced() Mutant {
	return Mutant{
		Observe: func(n *node, o *core.Observation) {
			if n.state.Detached != 0 {
				hideUpstream(o)
			}
		},
		Decided: func(_ core.State, o core.Observation, s *core.State, plan core.Plan) core.Plan {
			return slices.DeleteFunc(slices.Clone(plan), func(a core.Action) bool {
				if a.Kind == core.ActDetach {
					s.Detached = o.View.Epoch.Value.Epoch
				}
				return a.Kind == core.ActDetach
			})
		},
	}
}

// forgetsVote loses the memory of a vote in a restart.
func forgetsVote() Mutant {
	return Mutant{Restart: func(d *core.Durable) { d.Voted, d.VotedRev = 0, 0 }}
}

// acceptsMissingBallot takes over with one ballot too few.
func acceptsMissingBallot() Mutant {
	return Mutant{Observe: func(n *node, o *core.Observation) {
		if o.View == nil || n.isLeader() {
			return
		}
		v := *o.View
		v.Ballots = slices.Clone(v.Ballots)
		for i := range maxNodes {
			b := v.Ballot(names[i])
			if i == n.self || b.Exists() || !slices.Contains(v.Cohort.Value.Members, names[i]) ||
				v.Leader.Value.Holder == names[i] {
				continue
			}
			b.Value = cluster.Ballot{Name: names[i], Epoch: v.Epoch.Value.Epoch, Timeline: 1, LSN: 1}
			v.Ballots = append(v.Ballots, b)
			break
		}
		o.View = &v
	}}
}

// ignoresTimelines compares ballots only by their LSN.
func ignoresTimelines() Mutant {
	return Mutant{Observe: func(n *node, o *core.Observation) {
		if o.View == nil || n.isLeader() {
			return
		}
		v := *o.View
		v.Ballots = slices.Clone(v.Ballots)
		for i := range v.Ballots {
			v.Ballots[i].Value.Timeline = 1
		}
		o.View = &v
	}}
}

// forgetsLoss lets a member vote after a rewind or a copy, even if it lacks WAL.
func forgetsLoss() Mutant {
	return Mutant{Decided: func(_ core.State, _ core.Observation, s *core.State, plan core.Plan) core.Plan {
		s.MayLackWAL = false
		return plan
	}}
}

// forgetsAge lets a member vote although its disk was replaced by an older copy.
func forgetsAge() Mutant {
	return Mutant{Decided: func(_ core.State, _ core.Observation, s *core.State, plan core.Plan) core.Plan {
		s.MustReach, s.Reached, s.Held = cluster.Position{}, cluster.Position{}, cluster.Position{}
		return plan
	}}
}

// laxerFirst lets PostgreSQL wait for fewer standbys before the cohort record allows it.
func laxerFirst() Mutant {
	return Mutant{Decided: func(before core.State, _ core.Observation, _ *core.State, plan core.Plan) core.Plan {
		for _, a := range plan {
			if a.Kind != core.ActCommit || a.Commit.Purpose != core.CommitCohort {
				continue
			}
			if c := a.Commit.Cohort(); c.K < before.Cohort.K || len(c.Members) > len(before.Cohort.Members) {
				set := core.SyncSet{
					Names: slices.DeleteFunc(
						slices.Clone(c.Members),
						func(n string) bool { return n == before.Hold.Record.Holder },
					),
					K: c.K,
				}
				return append(
					slices.Clone(plan),
					core.Action{Kind: core.ActApply, Epoch: a.Epoch, Sync: set, Settle: true},
				)
			}
		}
		return plan
	}}
}

// recordFirst changes the cohort record before PostgreSQL waits for the standbys that the new
// record needs.
func recordFirst() Mutant {
	return Mutant{Decided: func(before core.State, o core.Observation, _ *core.State, plan core.Plan) core.Plan {
		if before.Cohort.Epoch == 0 || before.Cohort.Epoch != before.Hold.Epoch {
			return plan
		}
		self := before.Hold.Record.Holder
		return changeActions(func(a core.Action) []core.Action {
			if a.Kind != core.ActApply || o.Postgres.Role != cluster.RolePrimary ||
				len(a.Sync.Names)+1 >= len(before.Cohort.Members) {
				return []core.Action{a}
			}
			ms := append(slices.Clone(a.Sync.Names), self)
			slices.Sort(ms)
			return []core.Action{{Kind: core.ActCommit, Epoch: a.Epoch, Commit: &core.Commit{
				Purpose: core.CommitCohort,
				Compares: []cluster.Compare{
					{Key: cluster.KeyEpoch, Rev: before.Hold.EpochRev},
					{Key: cluster.KeyCohort, Rev: o.View.Cohort.Rev},
				},
				Writes: []cluster.Write{
					{Key: cluster.KeyCohort, Record: cluster.Cohort{Epoch: before.Hold.Epoch, Members: ms, K: a.Sync.K}},
				},
			}}}
		})(before, o, nil, plan)
	}}
}

// noBarrier makes the cohort smaller before its remaining members have all acknowledged commits.
func noBarrier() Mutant {
	return Mutant{Observe: func(_ *node, o *core.Observation) {
		pg := *o.Postgres
		pg.SyncBarrier = 0
		o.Postgres = &pg
	}}
}

// earlyBarrier reads the barrier while some processes still have the older value.
func earlyBarrier() Mutant {
	return Mutant{Observe: func(n *node, o *core.Observation) {
		if n.job.kind != core.ActApply || n.job.phase != 1 {
			return
		}
		pretendJobDone(n, o)
		pg := *o.Postgres
		pg.SyncSettled, pg.SyncBarrier = true, pg.LSN
		o.Postgres = &pg
	}}
}

// followsEarly lets a standby stream again before the withdrawal of its ballot is known to be
// applied.
func followsEarly() Mutant {
	return Mutant{Decided: func(_ core.State, _ core.Observation, s *core.State, plan core.Plan) core.Plan {
		for _, a := range plan {
			if a.Kind == core.ActCommit && a.Commit.Purpose == core.CommitBallot &&
				a.Commit.Writes[0].Record.(cluster.Ballot).Withdrawn {
				s.Voted, s.VotedRev, s.Detached, s.VotedAt = 0, 0, 0, 0
			}
		}
		return plan
	}}
}

// opensFirst promotes PostgreSQL before PostgreSQL knows which standbys to wait for.
func opensFirst() Mutant {
	return Mutant{Decided: func(_ core.State, o core.Observation, s *core.State, plan core.Plan) core.Plan {
		return changeActions(func(a core.Action) []core.Action {
			leads := s.Hold.Epoch != 0 && o.Postgres.Role == cluster.RoleStandby && o.Postgres.Status == cluster.StatusRunning
			switch {
			case leads && a.Kind == core.ActApply:
				s.Promoted, s.PromotedPID, s.Writable = s.Hold.Epoch, o.Postgres.PostmasterPID, true
				return []core.Action{{Kind: core.ActPromote, Epoch: s.Hold.Epoch, Timeline: s.Hold.Record.Reserved - 1}}
			case a.Kind == core.ActPromote:
				a.Sync = core.SyncSet{}
			}
			return []core.Action{a}
		})(core.State{}, o, s, plan)
	}}
}

// assumesForce treats every failover as one in which the operator accepts a loss.
func assumesForce() Mutant {
	return Mutant{Observe: func(_ *node, o *core.Observation) {
		if o.View != nil && o.View.Operation.Value.Kind == cluster.Failover {
			v := *o.View
			v.Operation.Value.Force = true
			o.View = &v
		}
	}}
}

// forgetsSent loses the memory of a cohort record that may still be applied.
func forgetsSent() Mutant {
	return Mutant{Decided: func(_ core.State, _ core.Observation, s *core.State, plan core.Plan) core.Plan {
		s.CohortSent = cluster.Cohort{}
		return plan
	}}
}

// restartsBlind loses the memory of the cohort in a restart. It then acts as if there were no
// cohort, although the DCS contains a cohort.
func restartsBlind() Mutant {
	return Mutant{Decided: func(_ core.State, o core.Observation, s *core.State, plan core.Plan) core.Plan {
		if o.View == nil && s.Hold.Epoch != 0 && o.Postgres.SyncNames != "" {
			return append(slices.Clone(plan), core.Action{Kind: core.ActApply, Epoch: s.Hold.Epoch})
		}
		return plan
	}}
}

// countsAsAlone treats a standby that accepts no session as one that was started without an
// upstream.
func countsAsAlone() Mutant {
	return Mutant{Observe: func(n *node, o *core.Observation) {
		if !n.pg.running || !n.pg.closed || n.pg.primary || n.pg.standalone {
			return
		}
		pg := *o.Postgres
		pg.Status, pg.Upstream, pg.Timeline, pg.LSN = cluster.StatusStarting, "", n.pg.wal.timeline(), n.pg.wal.end()
		o.Postgres = &pg
		if n.job.kind == core.ActDetach && n.state.Detached == 0 {
			pretendJobDone(n, o)
		}
	}}
}

// ignoresStartNames promotes a server that accepts no session, no matter with which
// synchronous_standby_names the server was started.
func ignoresStartNames() Mutant {
	return Mutant{IgnoresStartNames: true, Observe: func(n *node, o *core.Observation) {
		if o.Postgres.Closed && o.View != nil {
			pg, c := *o.Postgres, o.View.Cohort.Value
			others := slices.DeleteFunc(
				slices.Clone(c.Members),
				func(name string) bool { return name == names[n.self] },
			)
			pg.SyncNames, pg.SyncSettled = core.SyncSet{Names: others, K: c.K}.String(), true
			o.Postgres = &pg
		}
	}}
}

// lowersBlindly starts a leader with lower settings so that it waits for no standby, and promotes
// it like that.
func lowersBlindly() Mutant {
	mu := ignoresStartNames()
	mu.Decided = changeActions(func(a core.Action) []core.Action {
		if a.Leads {
			a.Sync = core.SyncSet{}
		}
		return []core.Action{a}
	})
	return mu
}

// ignoresRefusal treats a setting that PostgreSQL refuses as one that is in force.
func ignoresRefusal() Mutant {
	return Mutant{Observe: func(n *node, o *core.Observation) {
		for i, f := range o.Finished {
			if f.Kind == core.ActApply && f.Outcome == core.OutcomeRefused {
				o.Finished[i].Outcome = core.OutcomeDone
			}
		}
		if told := n.state.SyncRequested.String(); n.pg.primary && n.job.kind == "" && n.pg.names != told {
			pg := *o.Postgres
			pg.SyncNames, pg.SyncSettled, pg.SyncBarrier = told, true, pg.LSN
			o.Postgres = &pg
		}
	}}
}
