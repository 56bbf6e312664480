// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// takeLeadership returns the transaction by which this member becomes the leader. It compares every
// record that the decision was based on. If several members decide on the same records, only one
// transaction succeeds. It also reserves a timeline number that no epoch has used.
func (f *facts) takeLeadership() Action {
	v := f.view
	epoch := cluster.EpochRecord{
		Epoch:    f.greatestEpoch() + 1,
		Timeline: f.greatestTimeline() + 1,
	}
	if pgPrimary.holds(f) {
		epoch.Timeline = f.pg.Timeline // PostgreSQL is already open and stays on its timeline
	}
	leader := cluster.Leader{
		Holder: f.p.Self.Name, Token: f.p.Self.Token, Epoch: epoch.Epoch, TTL: f.p.TTL, Renewal: 1, SentAt: f.o.Now,
		LSN: f.pg.LSN, Timeline: f.pg.Timeline, Reserved: epoch.Timeline, Paused: v.Config.Value.Paused || f.wasPaused(),
		Elected: f.electedWith(),
	}
	leader.WholeParent = leader.Elected.LSN != 0 && f.hasWholeTimeline()
	leader.FromFiles = f.trustsOneDisk()
	if f.leader.Namesake > f.pg.LSN {
		leader.Namesake = f.leader.Namesake
	}
	c := &Commit{
		Purpose:  CommitLeader,
		Compares: append([]cluster.Compare{{Key: cluster.KeyEpoch, Rev: v.Epoch.Rev}, {Key: cluster.KeyCohort, Rev: v.Cohort.Rev}}, f.takeoverCompares()...),
		Writes:   []cluster.Write{{Key: cluster.KeyEpoch, Record: epoch}, {Key: cluster.KeyLeader, Record: leader}, {Key: cluster.KeyCohort, Record: f.nextEpochCohort(epoch.Epoch)}},
	}
	anew := f.recordsLost()
	firstPrimary := pgPrimary.holds(f) && identityMissing.holds(f)
	if (anew || firstPrimary) && f.pg.SystemID != 0 { // members that join later must know the database system
		c.Compares = append(c.Compares, cluster.Compare{Key: cluster.KeyIdentity, Rev: v.Identity.Rev})
		c.Writes = append(c.Writes, cluster.Write{Key: cluster.KeyIdentity, Record: f.ownIdentity()})
	}
	if f.wasPaused() {
		c.Compares = append(c.Compares, cluster.Compare{Key: cluster.KeyConfig, Rev: v.Config.Rev})
		c.Writes = append(c.Writes, cluster.Write{Key: cluster.KeyConfig, Record: cluster.Config{Paused: true}})
	}
	if done := f.handoverResult(); done != nil {
		c.Compares = append(c.Compares, cluster.Compare{Key: cluster.KeyOperation, Rev: v.Operation.Rev})
		c.Writes = append(c.Writes, cluster.Write{Key: cluster.KeyOperation, Record: *done})
	}
	return Action{Kind: ActCommit, Epoch: epoch.Epoch, Commit: c}
}

// takeoverCompares returns the records that the takeover is based on: the ballots, or the record of
// a leader that released its leadership or let it expire.
func (f *facts) takeoverCompares() []cluster.Compare {
	if !f.electedByBallots() {
		return []cluster.Compare{{Key: cluster.KeyLeader, Rev: f.view.Leader.Rev}}
	}
	var out []cluster.Compare
	for _, b := range f.ballotsNoBetter() {
		out = append(out, cluster.Compare{Key: cluster.KeyBallot(b.Value.Name), Rev: b.Rev})
	}
	return out
}

// electedByBallots reports whether the takeover is based on ballots, and there are enough of them.
func (f *facts) electedByBallots() bool {
	if !hasQuorumDurability(f.o.View) || f.hasReleasedWAL() {
		return false
	}
	overridden := namedByOperator.holds(f) && lossAccepted.holds(f)
	return !overridden && f.hasElectionQuorum()
}

// nextEpochCohort returns the cohort of the next epoch. It keeps the members and K of the last one,
// so that the new epoch protects the same commits.
func (f *facts) nextEpochCohort(e cluster.Epoch) cluster.Cohort {
	old := f.view.Cohort.Value
	switch {
	case f.s.Hold.Epoch != 0: // this leader begins a new epoch
		return cluster.Cohort{Epoch: e, Members: append([]string{}, f.s.Cohort.Members...), K: f.s.Cohort.K}
	case f.recordsLost() && f.p.Quorum:
		return cluster.Cohort{Epoch: e, Members: []string{f.p.Self.Name}}
	case hasQuorumDurability(f.o.View):
		return cluster.Cohort{Epoch: e, Members: withNames(old.Members, f.p.Self.Name), K: old.K}
	case !f.view.Epoch.Exists() && f.p.Quorum:
		return cluster.Cohort{Epoch: e, Members: []string{f.p.Self.Name}}
	}
	return cluster.Cohort{Epoch: e, Members: []string{}}
}

// handoverResult returns how a pending handover ends when this member takes the leadership. It
// returns nil when none is pending.
func (f *facts) handoverResult() *cluster.Operation {
	if !f.handoverAsked() {
		return nil
	}
	op := f.op
	op.State, op.Result = cluster.Done, fmt.Sprintf("%s leads", f.p.Self.Name)
	if op.To != "" && op.To != f.p.Self.Name {
		op.State, op.Result = cluster.Failed, fmt.Sprintf("%s took over instead of %s", f.p.Self.Name, op.To)
	}
	return &op
}

// changeLeaderRecord returns a change of this member's own leader record. The change fails if
// another member wrote the record or began a new epoch.
func (f *facts) changeLeaderRecord(l cluster.Leader) Action {
	h := f.s.Hold
	l.Renewal, l.SentAt = h.Record.Renewal+1, f.o.Now
	return Action{Kind: ActCommit, Epoch: h.Epoch, Commit: &Commit{
		Purpose:  CommitLeader,
		Compares: []cluster.Compare{{Key: cluster.KeyEpoch, Rev: h.EpochRev}, {Key: cluster.KeyLeader, Rev: h.LeaderRev}},
		Writes:   []cluster.Write{{Key: cluster.KeyLeader, Record: l}},
	}}
}

// renewLeadership returns the commit that renews the leadership.
func (f *facts) renewLeadership() Action {
	l := f.s.Hold.Record
	l.TTL, l.Paused, l.Handover = f.ttlToSay(), f.pauseWanted(), f.handoverToSay()
	l.Namesake = f.namesakeToSay()
	if f.pg.LSN != 0 && !f.pg.FellShort {
		l.LSN, l.Timeline = f.pg.LSN, f.pg.Timeline
	}
	return f.changeLeaderRecord(l)
}

// releaseLeadership returns the commit that gives up the leadership. The caller has made sure that
// PostgreSQL is not writable.
func (f *facts) releaseLeadership() Action {
	l := f.s.Hold.Record
	l.Released, l.Paused, l.FinalLSN, l.Cause = true, false, f.knowsEndOfWAL(), f.releaseCause()
	l.Clean = f.hasShutDownCleanly()
	if l.FinalLSN {
		l.LSN, l.Timeline = f.pg.LSN, f.pg.Timeline
	}
	if f.handoverAsked() && f.handoverBlocker() == "" {
		l.Successor = f.handoverCandidate()
		if l.Successor == "" {
			l.Successor = f.op.To
		}
	}
	return f.changeLeaderRecord(l)
}

// fixIdentity ties the cluster to the database system of the local PostgreSQL.
func (f *facts) fixIdentity() Action {
	return f.underLeadership(cluster.Write{Key: cluster.KeyIdentity, Record: f.ownIdentity()}, cluster.Compare{Key: cluster.KeyIdentity, Rev: 0})
}

func (f *facts) ownIdentity() cluster.Identity { return cluster.Identity{SystemID: f.pg.SystemID} }

// historyLimit is how many leaderships the history contains.
const historyLimit = 1000

// recordHistory adds to the history that this epoch opened for writes.
func (f *facts) recordHistory() Action {
	l := f.s.Hold.Record
	h := cluster.History{
		Epoch: f.s.Hold.Epoch, Leader: f.p.Self.Name, Timeline: f.pg.Timeline, Parent: f.s.Switch.Timeline, SwitchLSN: f.s.Switch.LSN,
		Lineage: fmt.Sprintf("%s-%d", f.p.Self.Token, f.s.Hold.Epoch), Rule: f.s.TakenBy,
		Reason: f.s.TakenWhy, Cause: f.s.TakenFor, At: f.o.Wall,
		Confirmed: l.Elected.LSN != 0 && f.pg.Confirmed == l.Elected.LSN, WholeParent: l.WholeParent, Namesake: l.Namesake,
		FromFiles: l.FromFiles,
	}
	a := f.underLeadership(cluster.Write{Key: cluster.KeyOfHistory(h.Epoch), Record: h}, cluster.Compare{Key: cluster.KeyOfHistory(h.Epoch), Rev: 0})
	a.Commit.Writes = append(a.Commit.Writes, f.removeOldHistory()...)
	return a
}

// removeOldHistory returns the writes that make room for one more leadership in the history. It
// removes few records at a time, because etcd limits the writes of a transaction. A member that has
// been away for longer than the history reaches back finds no record of its timeline. The same
// happens after the DCS has lost the history, and is safe: see historyReachesBack.
func (f *facts) removeOldHistory() []cluster.Write {
	excess := len(f.view.History) + 1 - historyLimit
	var out []cluster.Write
	for _, h := range f.view.History[:min(max(excess, 0), 10)] {
		out = append(out, cluster.Write{Key: cluster.KeyOfHistory(h.Value.Epoch), Record: nil})
	}
	return out
}

// underLeadership returns a write that succeeds only while this member's epoch is the current one.
func (f *facts) underLeadership(w cluster.Write, c cluster.Compare) Action {
	return Action{Kind: ActCommit, Epoch: f.s.Hold.Epoch, Commit: &Commit{
		Purpose: CommitRecord, Compares: []cluster.Compare{{Key: cluster.KeyEpoch, Rev: f.s.Hold.EpochRev}, c}, Writes: []cluster.Write{w},
	}}
}
