// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// checkAttached checks that PostgreSQL receives no WAL while the member's ballot may count.
func checkAttached(t *rapid.T, a Action, s State, o Observation, r Reason) {
	attaches := a.Kind == ActFollow || a.Kind == ActClone || a.Kind == ActRewind || a.Kind == ActStart && a.Peer != nil
	if attaches && s.Voted != 0 && o.View != nil && o.View.Epoch.Exists() && s.Voted == o.View.Epoch.Value.Epoch {
		t.Fatalf("%s attaches a member that has voted: %s", r.Rule, a.Kind)
	}
}

// checkPromise checks that a member that has voted in an epoch promises nothing in it, unless the
// view shows that its ballot is withdrawn. It also checks that a member that promised not to vote
// does not vote.
func checkPromise(t *rapid.T, a Action, before State, o Observation, r Reason) {
	withdrawn := func() bool {
		b := o.View.Ballot("a")
		return b.Value.Withdrawn && b.Rev > before.VotedRev
	}
	if a.Kind == ActPromise && before.Voted == a.Epoch && !withdrawn() {
		t.Fatalf("%s promises not to vote in an epoch it has voted in", r.Rule)
	}
	if a.Commit == nil {
		return
	}
	for _, w := range a.Commit.Writes {
		b, ok := w.Record.(cluster.Ballot)
		if ok && !b.Withdrawn && before.Promised.Epoch == b.Epoch && o.Now < before.Promised.Until &&
			before.Voted != b.Epoch {
			t.Fatalf("%s votes in spite of a promise", r.Rule)
		}
	}
}

// Ensure all members rank ballots in the same total order.
func TestBallotsRankAlike(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := &cluster.View{Epoch: cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 1, Timeline: 3}, Rev: 2}}
		genQuorum(t, v)
		v.Cohort.Value.Members = names
		var first string
		for _, self := range names {
			f := gatherFacts(State{}, Observation{View: v}, Policy{Self: Self{Name: self}})
			counted := f.validBallots()
			if len(counted) == 0 {
				return
			}
			if first == "" {
				first = counted[0].Value.Name
			}
			if counted[0].Value.Name != first {
				t.Fatalf("%s finds %s best, another one %s", self, counted[0].Value.Name, first)
			}
		}
		for _, a := range v.Ballots {
			for _, b := range v.Ballots {
				if x, y := compareBallots(a.Value, b.Value), compareBallots(b.Value, a.Value); x != -y ||
					x == 0 && a.Value.Name != b.Value.Name {
					t.Fatalf("%+v against %+v: %d and %d", a.Value, b.Value, x, y)
				}
			}
		}
	})
}

// Ensure PostgreSQL waits for at least what the cohort record demands, at each step of every change
// from one cohort to another, and in whatever order the two values take effect.
func TestCohortStepsCover(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(label string) cluster.Cohort {
			members := pick(
				t,
				label,
				[]string{"a"},
				[]string{"a", "b"},
				[]string{"a", "c"},
				[]string{"a", "b", "c"},
				[]string{"a", "b", "c", "d"},
			)
			return cluster.Cohort{Epoch: 1, Members: members, K: rapid.IntRange(0, len(members)-1).Draw(t, label+" k")}
		}
		now, want := draw("now"), draw("want")
		if want.K == 0 {
			want.Members = []string{"a"} // there are no standbys to wait for
		}
		set := syncSetOf(now, "a")
		for range 10 {
			f := stepFacts(now, want, set)
			if next := f.nextSyncSet(); next.String() != set.String() {
				if !next.weakestMix(set).coversCohort(now) {
					t.Fatalf("PostgreSQL is told %s after %s under the record %v", next, set, now)
				}
				set = next
			}
			f = stepFacts(now, want, set)
			next := f.nextCohort()
			if !set.coversCohort(next) {
				t.Fatalf("the record becomes %v while PostgreSQL waits for %s", next, set)
			}
			now = next
		}
		if !sameCohort(now, want) || set.String() != syncSetOf(want, "a").String() {
			t.Fatalf("ends at %v and %s, wanted %v", now, set, want)
		}
	})
}

// stepFacts returns the facts of a leader that changes its cohort from now to want, and whose
// standbys have all WAL.
func stepFacts(now, want cluster.Cohort, set SyncSet) *facts {
	v := &cluster.View{Epoch: cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 1}, Rev: 1}, Cohort: cluster.Versioned[cluster.Cohort]{Value: now, Rev: 2}}
	s := State{Durable: Durable{OfBoot: OfBoot{Hold: Hold{Epoch: 1}, Cohort: now, SyncRequested: set, SyncProven: set}}}
	pg := &Postgres{
		Status:      cluster.StatusRunning,
		Role:        cluster.RolePrimary,
		SyncNames:   set.String(),
		SyncSettled: true,
		SyncBarrier: 5,
	}
	for _, n := range withoutName(want.Members, "a") {
		v.Members = append(v.Members, cluster.Versioned[cluster.Member]{Value: cluster.Member{Name: n, Status: cluster.StatusRunning, Role: cluster.RoleStandby}, Rev: 3})
		s.Members = append(s.Members, MemberSeen{Name: n, Seen: Seen{Rev: 3, At: 100 * cluster.Instant(cluster.Second)}})
		pg.Senders = append(pg.Senders, Sender{Member: n, State: "streaming", Flush: 9})
	}
	p := Policy{Self: Self{Name: "a"}, TTL: 3 * cluster.Second, Quorum: true, SyncStandbys: want.K}
	if want.K == 0 {
		pg.Senders = nil
	}
	return gatherFacts(s, Observation{Now: 100 * cluster.Instant(cluster.Second), View: v, Postgres: pg}, p)
}
