// SPDX-License-Identifier: Apache-2.0

package core

import (
	"cmp"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// lastEpoch returns the greatest epoch that this member remembers.
func (s State) lastEpoch() cluster.Epoch {
	return max(s.Memory.Epoch, s.WalEpoch, s.Voted, s.Hold.Epoch)
}

// forgottenBy reports whether the DCS has lost records that this member certainly saw there. Epochs
// never go back in the same DCS. A view that is older than this member's last write proves nothing.
func (s State) forgottenBy(v *cluster.View) bool {
	if v == nil || v.Revision < s.LastCommit {
		return false
	}
	return v.Epoch.Value.Epoch < s.lastEpoch() || s.restoredFromBackup(v.Leader.Value) || lacksRecord(v)
}

// lacksRecord reports whether somebody has deleted a record that every takeover writes.
func lacksRecord(v *cluster.View) bool {
	return v.Epoch.Exists() && (!v.Leader.Exists() || !v.Cohort.Exists())
}

// restoredFromBackup reports whether the leader record in the DCS is an older one of this member's
// own leadership. Then the DCS was restored from a backup.
func (s State) restoredFromBackup(l cluster.Leader) bool {
	h := s.Hold
	if h.Epoch == 0 || l.Epoch != h.Epoch || l.Renewal >= h.Record.Renewal {
		return false
	}
	return l.Holder == h.Record.Holder && l.Token == h.Record.Token
}

// observedEra forgets the revisions that this member knows when the DCS went back to older ones. It
// also recognizes that the DCS went back while this supervisor was not running.
func (s State) observedEra(v *cluster.View) State {
	// If a renewal succeeds before the first view arrives, the DCS has not gone back: the renewal
	// compares revisions that the former process stored. The view may be older than the renewal.
	first := s.LeaderSeen.At == 0 && s.LastCommit == 0
	if v.Era == s.Era && (!first || v.Revision >= max(s.Hold.LeaderRev, s.VotedRev)) {
		return s
	}
	s.Era, s.LastCommit, s.VotedRev = v.Era, 0, 0
	s.Hold.EpochRev, s.Hold.LeaderRev = 0, 0
	s.LeaderSeen, s.LeaderMoved, s.Members = Seen{}, false, nil
	return s
}

// observedMemory remembers what the DCS says, unless the DCS knows less than this member.
func (s State) observedMemory(o Observation) State {
	v := o.View
	if v == nil || !v.Epoch.Exists() {
		return s
	}
	if s.forgottenBy(v) || v.Epoch.Value.Epoch < s.Memory.Epoch {
		return s
	}
	members := []string{v.Leader.Value.Holder}
	for _, m := range v.Members {
		if m.Value.SystemID != 0 && m.Value.SystemID == v.Identity.Value.SystemID {
			members = append(members, m.Value.Name)
		}
	}
	s.Memory = cluster.Memory{
		Epoch:    v.Epoch.Value.Epoch,
		Timeline: max(s.Memory.Timeline, v.Epoch.Value.Timeline, usedTimeline(o)),
		SystemID: v.Identity.Value.SystemID, Members: withNames(members), Paused: v.Config.Value.Paused,
	}
	return s
}

// usedTimeline returns the greatest timeline number that any member has now or remembers. Usually
// an epoch reserved this number. But somebody may also have promoted a standby by hand. After the
// standby is rewound, its data directory no longer shows that timeline. The WAL archive may still
// contain it.
func usedTimeline(o Observation) (t cluster.Timeline) {
	id := o.View.Identity.Value.SystemID
	if id == 0 {
		return 0
	}
	if o.Postgres != nil && o.Postgres.SystemID == id {
		t = o.Postgres.Timeline
	}
	for _, m := range o.View.Members {
		if m.Value.SystemID == id {
			t = max(t, m.Value.Timeline, m.Value.Memory.Timeline)
		}
	}
	return t
}

// ownMemory returns what this member publishes about the cluster's past.
func (f *facts) ownMemory() cluster.Memory {
	m := f.s.Memory
	m.Epoch, m.Voted = f.s.lastEpoch(), f.s.Voted
	return m
}

// recordsLost reports whether the DCS has lost the records of this cluster. It is false for a
// cluster that never had a database, and when a person has put data of another database system
// here. Both begin a new cluster.
func (f *facts) recordsLost() bool {
	known := cmp.Or(f.s.Memory.SystemID, f.s.SystemID)
	if known == 0 || !f.s.forgottenBy(f.o.View) || f.deletedLeadershipOver() {
		return false
	}
	return f.pg.SystemID == 0 || f.pg.SystemID == known
}

// deletedLeadershipOver reports whether somebody has deleted only the leader record, and the leader
// did not write it again in time. Then there is an ordinary election.
func (f *facts) deletedLeadershipOver() bool {
	if f.s.Hold.Epoch != 0 || f.view.Leader.Exists() || !f.view.Cohort.Exists() {
		return false
	}
	return f.o.Now >= f.s.LeaderSeen.At.Add(f.p.TTL.LongerByDrift(f.p.DriftPPM)) && !f.boundByPromise()
}

// wasPaused reports whether the cluster was paused when the DCS lost its records, and was neither
// paused nor resumed since then.
func (f *facts) wasPaused() bool {
	return f.recordsLost() && f.s.Memory.Paused && !f.view.Config.Exists()
}

// greatestEpoch is the greatest epoch that the DCS or any member knows of.
func (f *facts) greatestEpoch() cluster.Epoch {
	e := max(f.view.Epoch.Value.Epoch, f.s.lastEpoch())
	for _, m := range f.view.Members {
		e = max(e, m.Value.Memory.Epoch)
	}
	return e
}

// greatestTimeline returns the greatest timeline number that the DCS or any member knows.
func (f *facts) greatestTimeline() cluster.Timeline {
	t := max(
		f.view.Epoch.Value.Timeline,
		f.pg.Timeline,
		f.leader.Timeline,
		f.s.Memory.Timeline,
		1,
	) // a new database cluster begins on timeline 1
	for _, m := range f.view.Members {
		t = max(t, m.Value.Memory.Timeline, m.Value.Timeline)
	}
	return t
}

// laterEpochRemembered reports whether another member remembers a later epoch than that of this
// leader. That member would refuse everything that this leader asks for.
func (f *facts) laterEpochRemembered() bool {
	if f.greatestEpoch() <= f.s.Hold.Epoch || f.s.Cohort.Epoch != f.s.Hold.Epoch {
		return false
	}
	return !f.sentPending() && dcsReachable.holds(f) && ownWritesSeen.holds(f)
}

// noOtherLeaderPossible reports whether no other member took over before the DCS lost its records,
// and none can take over now. With asynchronous durability, a leadership in force proves this. With
// quorum durability, an election needs the ballots of all members of the cohort but K. So K members
// must say that they have not voted in this epoch and know no later epoch.
func (f *facts) noOtherLeaderPossible() bool {
	if f.s.Cohort.Epoch != f.s.Hold.Epoch || !dcsReachable.holds(f) || !f.recordsRewritten() {
		return false
	}
	return f.confirmedBy(f.s.Cohort) && (!f.sentPending() || f.confirmedBy(f.s.CohortSent))
}

// confirmedBy reports whether enough members of a cohort have confirmed that they did not vote
// against this leader. Only confirmations after the loss of the records count.
func (f *facts) confirmedBy(c cluster.Cohort) bool {
	n := 0
	for _, name := range c.Members {
		if name != f.p.Self.Name && f.confirmsNoVote(f.view.Member(name)) {
			n++
		}
	}
	return n >= c.K
}

// confirmsNoVote reports whether a member says that it has not voted against this leader.
func (f *facts) confirmsNoVote(m cluster.Versioned[cluster.Member]) bool {
	memory := m.Value.Memory
	return m.Exists() && memory.Epoch <= f.s.Hold.Epoch && memory.Voted != f.s.Hold.Epoch
}

// recordsRewritten reports whether the other members have written their records again, or had
// enough time for that. Without these records, routers and replication slots would lose the members
// for a moment.
func (f *facts) recordsRewritten() bool {
	if !f.view.Member(f.p.Self.Name).Exists() {
		return false
	}
	missing := func(name string) bool { return !f.view.Member(name).Exists() }
	return !slices.ContainsFunc(f.s.Memory.Members, missing) || f.o.Now.Sub(f.s.LeaderlessSince) >= f.p.RestartGrace()
}

// allMembersBack reports whether all members that any supervisor remembers are back. It returns
// false if one of them is a primary or has WAL that this member lacks. All disks of the cluster are
// there then, so no acknowledged commit is missing.
func (f *facts) allMembersBack() bool {
	if f.s.MayLackWAL || f.pg.LSN == 0 || f.walPosition().Before(f.s.MustReach) {
		return false
	}
	if f.s.LeaderlessSince == 0 {
		return false
	}
	names := f.rememberedMembers()
	for _, name := range names {
		if m := f.view.Member(name); name != f.p.Self.Name &&
			(!f.wroteSinceLeaderLost(name) || !f.isNoBetterStandby(m.Value)) {
			return false
		}
	}
	return len(names) > 0
}

// wroteSinceLeaderLost reports whether a member is alive and has written its record since the
// leader was lost. An older record may come from a backup of the DCS.
func (f *facts) wroteSinceLeaderLost(name string) bool {
	return f.memberAlive(name) && f.memberSeen(name).At > f.s.LeaderlessSince
}

// missingMembers returns the members that this member waits for after the DCS has lost the
// cluster's records. It returns nothing until the wait has become long.
func (f *facts) missingMembers() []string {
	if !f.recordsLost() || f.s.Hold.Epoch != 0 {
		return nil
	}
	if f.s.LeaderlessSince == 0 || f.o.Now.Sub(f.s.LeaderlessSince) < f.p.MemberTTL() {
		return nil
	}
	return slices.DeleteFunc(
		f.rememberedMembers(),
		func(name string) bool { return name == f.p.Self.Name || f.memberAlive(name) },
	)
}

// rememberedMembers returns the names of all members that any supervisor remembers, sorted.
func (f *facts) rememberedMembers() []string {
	names := withNames(f.s.Memory.Members)
	for _, m := range f.view.Members {
		names = withNames(names, m.Value.Memory.Members...)
	}
	return names
}

// allDataRemoved reports whether all members are back and none of them has a data directory any
// more. Then a person removed them all.
func (f *facts) allDataRemoved() bool {
	for _, name := range f.rememberedMembers() {
		if m := f.view.Member(name); name != f.p.Self.Name && !f.wroteSinceLeaderLost(name) ||
			m.Value.Status != cluster.StatusAbsent {
			return false
		}
	}
	return true
}

// isNoBetterStandby reports whether another member is a running standby of the same database system
// and is no better candidate than this member.
func (f *facts) isNoBetterStandby(m cluster.Member) bool {
	running := m.Status == cluster.StatusRunning && m.Role == cluster.RoleStandby
	if !running || m.SystemID != f.pg.SystemID || m.LSN == 0 {
		return false
	}
	if f.walPosition().Before(m.MustReach) {
		return false
	}
	theirs := cluster.Position{Timeline: m.Timeline, LSN: m.LSN}
	if theirs != f.walPosition() || m.NoFailover {
		return theirs == f.walPosition() || theirs.Before(f.walPosition())
	}
	byRank := cmp.Or(cmp.Compare(f.p.Self.Priority, m.Priority), cmp.Compare(m.Name, f.p.Self.Name))
	return pgPrimary.holds(f) || byRank > 0
}
