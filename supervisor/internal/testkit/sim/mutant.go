// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// mutant is a deliberate mistake in the world. It breaks something that safety depends on, and the
// judge must notice. The zero mutant breaks nothing.
type mutant struct {
	ignored                 []string // keys whose compares the store ignores
	deadlineFromAnswer      bool     // a deadline counts from the answer, not from the request
	noDeadman               bool
	orphansUnseen           bool // the plugin reports a data directory as unused when only the postmaster is dead
	ignoresReservedTimeline bool // a promotion ignores the reserved timeline number
	staleReports            bool // reports arrive in the wrong order, and count as new when they arrive
	wildClocks              bool // clocks differ by more than the bound
	reportsLessWAL          bool // the plugin says that the WAL of a stopped server ends earlier
	forgetsPromotions       bool // a supervisor does not store its promotions
	forgetsPID              bool // a supervisor does not store which postmaster it promoted
	reusesLeadership        bool // a member continues to use a leadership whose release had no answer
	acceptsForeignWAL       bool // the plugin reports WAL of another history as part of the leader's history
	takesOverEarly          bool // a member counts half a TTL too much
	announcesTTLEarly       bool // a leader announces a shorter TTL before it counts by it
	unmarkedHandover        bool // a leader stops for a handover before it has marked the handover as begun

	lowersRepeatedly bool // the plugin asks for lower settings even if the server was started with them
	assumesPlanned   bool // every takeover counts as planned
	blamesSettings   bool // the plugin reports of every stopped standby that its settings were too low
	hidesDefect      bool // the plugin does not report that PostgreSQL cannot serve
	hidesStall       bool // the plugin does not report that the disk hangs
	hidesHandover    bool // members other than the primary do not see that a handover has begun

	// The following mutants need leaders that go on without the DCS.
	acceptsMissingPromise bool // a leader goes on when one member has promised

	// The following mutants need quorum durability.
	skipsSyncProof       bool // the plugin reports synchronous_standby_names as in force at once
	skipsReceiverCheck   bool // the plugin does not check whether the walreceiver has ended
	noBarrier            bool // the barrier that standbys must reach is the beginning of the WAL
	forgetsPromise       bool // a supervisor does not store its promises
	acceptsMissingBallot bool // an election succeeds with one ballot too few
	forgetsTimelines     bool // members know only present timelines and reserved ones
	forgetsCluster       bool // the members lose their memory of the cluster when the DCS loses its records
	longPromises         bool // a leader counts on a promise for three times its length
	assumesStandalone    bool // the plugin reports every closed standby as started without an upstream
	ignoresTimeout       bool // a setting that never takes effect is reported as in force
	endsAtReplay         bool // the plugin reports the replayed position of a paused standby as the end of its WAL
	ignoresClaim         bool // PostgreSQL opens with the WAL that it can replay
	trustsCrashedLeader  bool // a crash counts as a clean shutdown
	hidesShortTimeline   bool // the plugin does not report that a promotion fell short
	ignoresStartNames    bool // the plugin promotes a closed standby without checking its synchronous_standby_names
}

// breaksSomething reports whether the mutant breaks anything.
func (m mutant) breaksSomething() bool { return fmt.Sprint(m) != fmt.Sprint(mutant{}) }

func (m mutant) ignoresKey(key string) bool {
	return slices.ContainsFunc(
		m.ignored,
		func(k string) bool { return key == k || strings.HasSuffix(k, "/") && strings.HasPrefix(key, k) },
	)
}

// changeStored returns what is left of a durable state after the process has ended.
func (m mutant) changeStored(d core.Durable) core.Durable {
	if m.forgetsPromotions {
		d.Promoted, d.PromotedPID, d.GivenUp = 0, 0, 0
	}
	if m.forgetsPID {
		d.PromotedPID = 0
	}
	if m.reusesLeadership {
		d.GivenUp = 0
	}
	return d
}

// changeObservation returns the observation on which a member decides.
func (m mutant) changeObservation(o core.Observation) core.Observation {
	if m.unmarkedHandover && o.View != nil {
		v := *o.View
		v.Operation.Value.Begun = true
		o.View = &v
	}
	if m.forgetsTimelines && o.View != nil {
		v := *o.View
		v.Members = slices.Clone(v.Members)
		for i := range v.Members {
			v.Members[i].Value.Memory.Timeline = 0
		}
		o.View = &v
	}
	if m.hidesHandover && o.View != nil && o.Postgres != nil && o.Postgres.Role != cluster.RolePrimary {
		v := *o.View
		v.Operation.Value.Begun = false
		o.View = &v
	}
	if m.acceptsMissingPromise {
		o.Heard = withCopiedPromises(o.Heard)
	}
	return o
}

// withCopiedPromises makes the newest promise look as if every member had given it.
func withCopiedPromises(heard []core.Heard) []core.Heard {
	var newest core.Promise
	for _, h := range heard {
		if h.Promise.SentAt > newest.SentAt {
			newest = h.Promise
		}
	}
	out := slices.Clone(heard)
	for i := range out {
		out[i].Promise = newest
		out[i].Promise.From = out[i].Name
	}
	return out
}

// changeReport changes what the plugin reports about PostgreSQL.
func (m mutant) changeReport(w *world, h *host, pg *core.Postgres) {
	p := &h.pg
	stopped := p.Exists && !p.HalfRewound && !p.Running
	if m.acceptsForeignWAL && pg.Timeline != 0 {
		pg.Timeline = w.store.view.Leader.Value.Timeline
	}
	if m.orphansUnseen && stopped {
		pg.Empty = true
		if p.EndKnown {
			pg.LSN = p.WAL.End
		}
	}
	if m.reportsLessWAL && stopped && pg.LSN > 0 {
		pg.LSN -= min(pg.LSN-1, 100000)
	}
	if m.endsAtReplay && pg.ReplayPaused {
		pg.LSN = p.replayed
	}
	if m.trustsCrashedLeader && stopped {
		pg.Status = cluster.StatusStopped
	}
	if m.hidesShortTimeline && !p.Primary {
		pg.FellShort = false
	}
	if m.blamesSettings && stopped {
		pg.SettingsTooLow = true
	}
	if m.lowersRepeatedly && pg.Status == cluster.StatusRunning {
		pg.Lowers = p.HasHigherSettings && !p.Primary
	}
	closedStandby := p.Running && !p.Stopping && !p.Primary && !w.acceptsSessions(h)
	if m.assumesStandalone && closedStandby && h.supervisor.plugin.StandaloneStartOf(&p.Server) == nil {
		pg.Status, pg.Upstream, pg.Closed = cluster.StatusStarting, "", true
		pg.Timeline, pg.LSN, pg.SyncNames, pg.SyncSettled = p.WAL.Timeline(), p.WAL.End, p.SyncNames, true
	}
	if c := w.store.view.Cohort.Value; m.ignoresStartNames && closedStandby && pg.SyncSettled && c.K > 0 {
		names := slices.DeleteFunc(slices.Clone(c.Members), func(n string) bool { return n == h.name })
		pg.SyncNames = core.SyncSet{Names: names, K: c.K}.String()
	}
}

// changeCommit returns the transaction that a member sends to the DCS.
func (m mutant) changeCommit(c core.Commit, p core.Policy) *core.Commit {
	if l := c.Leader(); m.announcesTTLEarly && l != nil && !l.Released {
		blurted := *l
		blurted.TTL = p.TTL
		c.Writes = slices.Clone(c.Writes)
		for i, x := range c.Writes {
			if x.Key == cluster.KeyLeader {
				c.Writes[i].Record = blurted
			}
		}
	}
	return &c
}

// changeState returns the state that a member has in its next tick.
func (m mutant) changeState(s core.State, o core.Observation) core.State {
	if m.reusesLeadership {
		s.GivenUp = 0
	}
	if m.trustsCrashedLeader {
		s.Reached = cluster.Position{}
	}
	if m.endsAtReplay { // the memory of the position would hide the mistake
		s.Reached, s.Held = cluster.Position{}, cluster.Position{}
	}
	if m.assumesPlanned {
		s.TakenFor = cluster.CauseSwitchover
	}
	if m.forgetsTimelines {
		s.Memory.Timeline = 0
	}
	if m.forgetsCluster {
		s.Memory, s.WalEpoch = cluster.Memory{}, 0
	}
	if m.forgetsPromise {
		s.Promised, s.PromisedIn = core.Promised{}, 0
	}
	if m.takesOverEarly {
		s.LeaderSeen.At = min(s.LeaderSeen.At, o.Now.Add(-1500*cluster.Millisecond))
	}
	return s
}
