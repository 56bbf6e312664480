// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// With quorum durability, an election must not lose an acknowledged commit. Two numbers ensure
// this:
//
//   - PostgreSQL acknowledges a commit after the leader and SyncSet.K of the standbys in
//     SyncSet.Names have flushed it.
//   - A member takes over only with the ballots of all members of the cohort except Cohort.K.
//
// If the set covers the cohort (see coversCohort), at least one of these ballots comes from a
// member that has the commit. So the order of changes matters. Before PostgreSQL waits for fewer
// standbys, the cohort record must require more ballots. Before the record requires fewer ballots,
// PostgreSQL must wait for more standbys, in every process.
//
// The processes of PostgreSQL read a new setting one after the other. During a change, some use the
// old value and some the new one, so only the weaker guarantee of the two applies. The leader sets
// the next value only after the last one is in force everywhere, so there are never more than two
// values at a time.

// SyncSet is the value of synchronous_standby_names: a commit waits for any K of Names.
type SyncSet struct {
	Names []string `json:"names,omitempty"` // ascending
	K     int      `json:"k,omitempty"`
}

// syncSetOf returns the synchronous standbys that a cohort requires on its leader.
func syncSetOf(c cluster.Cohort, leader string) SyncSet {
	if c.K == 0 {
		return SyncSet{}
	}
	return SyncSet{withoutName(c.Members, leader), c.K}
}

// String returns the value of synchronous_standby_names. It is empty when commits wait for nobody.
func (s SyncSet) String() string {
	if s.K == 0 {
		return ""
	}
	return fmt.Sprintf(`ANY %d ("%s")`, s.K, strings.Join(s.Names, `", "`))
}

// weakestMix returns the weakest guarantee that PostgreSQL may give while some of its processes use
// s and some use t.
func (s SyncSet) weakestMix(t SyncSet) SyncSet {
	return SyncSet{withNames(s.Names, t.Names...), min(s.K, t.K)}
}

// coversCohort reports whether every commit that PostgreSQL acknowledges under s is known to at
// least one of any len(Members) - K members of the cohort. With that, an election cannot miss a
// commit.
func (s SyncSet) coversCohort(c cluster.Cohort) bool {
	outside := 0
	for _, n := range s.Names {
		if !slices.Contains(c.Members, n) {
			outside++
		}
	}
	return s.K-outside >= c.K || c.K == 0
}

func withoutName(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}

func withNames(names []string, more ...string) []string {
	out := append(slices.Clone(names), more...)
	slices.Sort(out)
	return slices.Compact(out)
}

func sameCohort(a, b cluster.Cohort) bool {
	return a.K == b.K && slices.Equal(a.Members, b.Members) && slices.Equal(a.Candidates, b.Candidates)
}

// hasQuorumDurability reports whether the current epoch has quorum durability.
func hasQuorumDurability(v *cluster.View) bool {
	if v == nil || !v.Epoch.Exists() {
		return false
	}
	c := v.Cohort.Value
	return c.Epoch == v.Epoch.Value.Epoch && len(c.Members) > 0
}

// ownCohort returns the cohort of this member's own epoch, as last written or read. It is zero when
// it is not known.
func (f *facts) ownCohort() cluster.Cohort {
	if f.s.Cohort.Epoch == f.currentEpoch() {
		return f.s.Cohort
	}
	return cluster.Cohort{}
}

// cohortKnown reports whether this member can tell which standbys PostgreSQL has to wait for.
func (f *facts) cohortKnown() bool {
	return f.o.View != nil && (f.s.Hold.Epoch == 0 || f.s.Cohort.Epoch == f.s.Hold.Epoch)
}

// wantedCohort returns the cohort that this leader should have: the leader and as many fit standbys
// as the configuration asks for. If fewer than min_sync are fit, the cohort stays as it is, and
// commits wait. With Intent.Standalone, no commit waits for a standby.
func (f *facts) wantedCohort() cluster.Cohort {
	now := f.ownCohort()
	if !f.p.Quorum {
		return cluster.Cohort{Epoch: now.Epoch, Members: []string{}, Candidates: f.wantedCandidates()}
	}
	if f.s.Intent.Standalone {
		return f.cohortOfOne()
	}
	fit := f.preferredSyncStandbys()
	k := min(f.p.SyncStandbys, len(fit))
	switch {
	case k < f.p.MinSync && len(now.Members) > 0:
		return now
	case k < f.p.MinSync || k == 0:
		return f.cohortOfOne()
	}
	return cluster.Cohort{Epoch: now.Epoch, Members: withNames(fit, f.p.Self.Name), K: k}
}

// cohortOfOne returns the cohort that contains this leader only. Nobody else can take over from it.
func (f *facts) cohortOfOne() cluster.Cohort {
	return cluster.Cohort{Epoch: f.currentEpoch(), Members: []string{f.p.Self.Name}}
}

// preferredSyncStandbys returns the standbys to wait for. If the site prefers other zones, and
// enough standbys there stream, it leaves out the standbys in this leader's zone. Otherwise all
// copies of a commit could be in one zone. If a standby in another zone is lost, commits wait for
// the standbys in this zone at once, without SyncGrace.
func (f *facts) preferredSyncStandbys() []string {
	fit := f.eligibleSyncStandbys()
	elsewhere := slices.DeleteFunc(f.outsideZone(f.p.Self.Tags[cluster.TagZone], fit), func(name string) bool {
		return !f.isEligibleStandby(name)
	})
	if !f.p.PreferOtherZone || len(elsewhere) < f.p.SyncStandbys {
		return fit
	}
	return elsewhere
}

// outsideZone returns those of the named members that are certainly in another zone.
func (f *facts) outsideZone(zone string, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		theirs := f.view.Member(name).Value.Tags[cluster.TagZone]
		return zone == "" || theirs == "" || theirs == zone
	})
}

// belongsInCohort reports whether commits should wait for a member while it streams.
func (f *facts) belongsInCohort(m cluster.Member) bool {
	if !hasQuorumDurability(f.o.View) || m.NoFailover || m.HasTag("nosync") {
		return false
	}
	zone := f.view.Member(f.leader.Holder).Value.Tags[cluster.TagZone]
	elsewhere := f.outsideZone(zone, f.view.Cohort.Value.Members)
	enoughElsewhere := f.p.PreferOtherZone && len(elsewhere) >= f.p.SyncStandbys
	return !enoughElsewhere || slices.Contains(f.outsideZone(zone, []string{m.Name}), m.Name)
}

// eligibleSyncStandbys returns the names of the standbys to wait for, sorted: those that stream
// now, and those of the cohort that streamed a moment ago. A standby that may lack acknowledged WAL
// has no vote. It would only raise the number of ballots that an election needs.
func (f *facts) eligibleSyncStandbys() []string {
	var out []string
	for _, m := range f.view.Members {
		name := m.Value.Name
		if name == f.p.Self.Name || m.Value.NoFailover || m.Value.HasTag("nosync") {
			continue
		}
		if f.isEligibleStandby(name) || f.wasEligibleLately(m.Value) {
			out = append(out, name)
		}
	}
	return withNames(out)
}

// wasEligibleLately reports whether a member of the cohort was eligible as a synchronous standby a
// moment ago.
func (f *facts) wasEligibleLately(m cluster.Member) bool {
	if m.MayLackWAL || !slices.Contains(f.ownCohort().Members, m.Name) {
		return false
	}
	return f.o.Now.Sub(f.lastEligibleAt(m.Name)) < f.p.SyncGrace()
}

// isEligibleStandby reports whether a member's PostgreSQL streams from this leader and its
// supervisor could vote.
func (f *facts) isEligibleStandby(name string) bool {
	if f.senderTo(name).State != "streaming" || !f.memberAlive(name) {
		return false
	}
	m := f.view.Member(name).Value
	return !m.MayLackWAL && m.Status == cluster.StatusRunning && m.Role == cluster.RoleStandby
}

// lastEligibleAt returns when the member was last eligible as a synchronous standby. If it never
// was, it returns when this leadership began.
func (f *facts) lastEligibleAt(name string) cluster.Instant {
	for _, m := range f.s.Synced {
		if m.Name == name {
			return m.At
		}
	}
	return f.s.LedSince
}

// nextCohort returns the next step of the cohort record on its way to the wanted cohort.
func (f *facts) nextCohort() cluster.Cohort {
	now, want := f.ownCohort(), f.wantedCohort()
	set := syncSetOf(want, f.p.Self.Name)
	switch {
	case f.sentPending():
		return f.s.CohortSent // the DCS may have applied this record, so the next one has to wait
	case len(want.Members) == 0, sameCohort(now, want):
		return want
	case len(now.Members) == 0:
		return f.cohortOfOne()
	case f.waitsForAll(set):
		return want
	case !f.s.SyncRequested.weakestMix(set).coversCohort(now):
		return f.widenedCohort(now, want) // first the record changes, and then PostgreSQL
	}
	return now // first PostgreSQL changes, and then the record
}

// waitsForAll reports whether every process of PostgreSQL waits for the standbys of set, and enough
// of these standbys have all commits from before. Then the record may name the wanted cohort.
func (f *facts) waitsForAll(set SyncSet) bool {
	return f.syncSettled() && f.s.SyncRequested.String() == set.String() && f.standbysPastBarrier(set)
}

// widenedCohort returns a cohort that requires enough ballots for the present synchronous standbys,
// for the wanted ones, and for every mix of both.
func (f *facts) widenedCohort(now, want cluster.Cohort) cluster.Cohort {
	all := withNames(withNames(now.Members, want.Members...), f.s.SyncRequested.Names...)
	return cluster.Cohort{Epoch: now.Epoch, Members: all, K: min(now.K, want.K)}
}

// sentPending reports whether a cohort record was sent whose answer is not known. It may be applied
// at any time.
func (f *facts) sentPending() bool {
	return f.s.CohortSent.Epoch != 0 && f.s.CohortSent.Epoch == f.s.Hold.Epoch
}

// syncSettled reports whether every process of the open primary uses the synchronous standbys that
// it was last told.
func (f *facts) syncSettled() bool { return f.s.SyncProven.String() == f.s.SyncRequested.String() }

// standbysPastBarrier reports whether the new synchronous standbys have all commits that PostgreSQL
// acknowledged before it began to wait for these standbys.
func (f *facts) standbysPastBarrier(set SyncSet) bool {
	inForce := f.pg.SyncNames == set.String() && f.pg.SyncSettled && f.pg.At >= f.s.LastJobEnd
	if !inForce {
		return false
	}
	n := 0
	for _, name := range set.Names {
		if s := f.senderTo(name); s.Flush >= f.pg.SyncBarrier && s.Flush != 0 {
			n++
		}
	}
	return n >= set.K
}

// nextSyncSet returns the synchronous standbys that PostgreSQL here should use now. The value moves
// towards the wanted cohort as soon as the cohort record allows it. The caller has made sure that
// the cohort is known.
func (f *facts) nextSyncSet() SyncSet {
	self := f.p.Self.Name
	switch {
	case f.s.Hold.Epoch == 0 && hasQuorumDurability(f.o.View):
		return syncSetOf(f.view.Cohort.Value, self)
	case f.s.Hold.Epoch == 0:
		return SyncSet{}
	case !pgPrimary.holds(f):
		return syncSetOf(f.ownCohort(), self)
	case !f.syncSettled():
		return f.s.SyncRequested
	}
	set := syncSetOf(f.wantedCohort(), self)
	mixed := f.s.SyncRequested.weakestMix(set)
	if mixed.coversCohort(f.ownCohort()) && (!f.sentPending() || mixed.coversCohort(f.s.CohortSent)) {
		return set
	}
	return f.s.SyncRequested
}

// syncReady reports whether PostgreSQL would wait for the right standbys from its first commit on.
func (f *facts) syncReady() bool {
	if !f.cohortKnown() {
		return false
	}
	want := f.nextSyncSet().String()
	return want == "" || f.pg.SyncNames == want && f.pg.SyncSettled
}

// keepCohort changes the cohort record towards the wanted cohort, one step at a time.
func (f *facts) keepCohort() Plan {
	now, next := f.ownCohort(), f.nextCohort()
	if now.Epoch != f.s.Hold.Epoch || sameCohort(now, next) {
		return nil
	}
	next.Epoch = now.Epoch
	write, compare := cluster.Write{Key: cluster.KeyCohort, Record: next}, cluster.Compare{Key: cluster.KeyCohort, Rev: f.view.Cohort.Rev}
	if len(next.Members) > 0 {
		a := f.underLeadership(write, compare)
		a.Commit.Purpose = CommitCohort
		return Plan{a}
	}
	// From this record on, the leadership can expire, and promises no longer postpone its deadline.
	// So this leader makes the change only soon after a renewal.
	if f.o.Now.Sub(f.s.Hold.RenewedAt) >= f.p.AskAfter() {
		return nil
	}
	a := f.renewLeadership()
	a.Commit.Compares = append(a.Commit.Compares, compare)
	a.Commit.Writes = append(a.Commit.Writes, write)
	return Plan{a}
}
