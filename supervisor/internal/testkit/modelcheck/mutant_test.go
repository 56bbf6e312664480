// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// mutants returns the mutants, with the start and the bounds of the search that finds each of them.
// Broken is the invariant that the search must find violated. If it is empty, another mechanism
// compensates for the mistake; the comment names it.
func mutants() []struct {
	name   string
	mutant Mutant
	start  func(*model) world
	bounds Bounds
	broken string
} {
	elect := Bounds{Nodes: 3, K: 1, Epochs: 2, Commits: 1, Votes: 2, Suspicions: 2}
	with := func(change func(*Bounds)) Bounds { x := elect; change(&x); return x }
	epochOf := func(key string) bool { return key == cluster.KeyEpoch }
	return []struct {
		name   string
		mutant Mutant
		start  func(*model) world
		bounds Bounds
		broken string
	}{
		// Mistakes in the protocol itself.
		{"the vote is read before the receiver has stopped", votesEarly(), (*model).steadyWorld, elect, "I5"},
		{"votes without a fence", votesUnfenced(), (*model).steadyWorld, elect, "I5"},
		{"votes while a leader whose disk hangs still sends WAL", votesUnfenced(), (*model).steadyWorld, with(func(b *Bounds) { b.Stalled = true }), "I5"},
		{"the vote is forgotten over a restart", forgetsVote(), (*model).steadyWorld, with(func(b *Bounds) { b.Crashes = 1 }), "I5"},
		{"one recruit too few", acceptsMissingBallot(), (*model).steadyWorld, elect, "I"},
		{"two recruits of four members", acceptsMissingBallot(), (*model).steadyWorld,
			with(func(b *Bounds) { b.Nodes = 4 }), "I"},
		{"timelines are ignored", ignoresTimelines(), oldTail,
			with(func(b *Bounds) { b.Epochs, b.Commits, b.Suspicions = 3, 3, 1 }), "I2"},
		{"votes before it has caught up", forgetsLoss(), rewinding,
			with(func(b *Bounds) { b.Epochs, b.Commits, b.Repairs = 3, 2, 1 }), "I2"},
		{"votes after the intent to copy a standby that lags", forgetsLoss(), wanting("a copy from C", b),
			with(func(b *Bounds) { b.Repairs = 1 }), "I2"},
		{"the intent to wait for no standby is obeyed at once", laxerFirst(), (*model).steadyWorld,
			with(func(b *Bounds) { b.Epochs, b.Intents = 1, 1 }), "I3"},
		{"PostgreSQL is laxer before the record is stricter", laxerFirst(), (*model).steadyWorld,
			with(func(b *Bounds) { b.Epochs, b.Absences, b.K = 1, 1, 2 }), "I3"},
		{"the record is laxer before PostgreSQL is stricter", recordFirst(), (*model).steadyWorld,
			with(func(b *Bounds) { b.Epochs, b.Absences = 1, 1 }), "I3"},
		{"PostgreSQL does not confirm the winning ballot", ignoresClaim(), unreadable(false, c), elect, "I2"},
		{"a timeline that began too early counts", hidesShortTimeline(), unreadable(true, c),
			with(func(b *Bounds) { b.Epochs, b.Suspicions = 3, 0 }), "I2"},
		{"files that have lost WAL are trusted", trustsFiles(), lostTail,
			with(func(b *Bounds) { b.LostTail, b.Suspicions = true, 1 }), "I2"},
		// Mistakes in the implementation.
		{"a takeover does not compare the cohort", Mutant{Decided: dropCompares(core.CommitLeader, func(k string) bool { return k == cluster.KeyCohort })}, withoutC,
			with(func(b *Bounds) { b.Votes, b.Suspicions = 1, 0 }), "I"},
		{"a takeover does not compare the ballots", Mutant{Decided: dropCompares(core.CommitLeader, func(k string) bool { return strings.HasPrefix(k, cluster.KeyBallots) })},
			scriptedStart((*model).steadyWorld, func(p *player) { p.castBallot(b) }),
			with(func(b *Bounds) { b.Suspicions, b.Returns = 1, 1 }), "I"},
		// A takeover also writes the cohort. So a former leader cannot change the cohort, because
		// the revision of the cohort no longer matches.
		{"a change of the cohort does not compare the epoch", Mutant{Decided: dropCompares(core.CommitCohort, epochOf)}, shrinking,
			with(func(b *Bounds) { b.Votes, b.Suspicions, b.Commits = 1, 1, 0 }), ""},
		{"a change of the cohort compares nothing", Mutant{Decided: dropCompares(core.CommitCohort, func(string) bool { return true })}, shrinking,
			with(func(b *Bounds) { b.Votes, b.Suspicions, b.Commits = 1, 1, 0 }), "I"},
		{"the cohort shrinks without a barrier", noBarrier(), (*model).steadyWorld,
			with(func(b *Bounds) { b.Absences, b.Suspicions, b.Votes = 1, 1, 1 }), "I2"},
		{"the barrier is read before the old processes are gone", earlyBarrier(),
			(*model).steadyWorld,
			with(func(b *Bounds) { b.Epochs, b.Absences, b.Suspicions = 1, 1, 0 }), "I3"},
		{"a withdrawn ballot is removed", Mutant{ForgetsWithdrawals: true}, (*model).steadyWorld,
			with(func(b *Bounds) { b.Lost, b.Returns, b.Suspicions = 1, 1, 1 }), "I5"},
		{"follows before the withdrawal stands", followsEarly(), (*model).steadyWorld,
			with(func(b *Bounds) { b.Returns, b.Suspicions = 1, 1 }), "I5"},
		{"opens before it knows whom to wait for", opensFirst(), (*model).steadyWorld, elect, "I3"},
		{"an older disk votes", forgetsAge(), olderDisk, with(func(b *Bounds) { b.Disks, b.Suspicions = 1, 3 }), "I2"},
		{"a failover is taken for a forced one", assumesForce(),
			steadyWithOperation(cluster.Operation{Kind: cluster.Failover, To: "B"}), elect, "I"},
		{"a cohort under way is forgotten", forgetsSent(), (*model).steadyWorld,
			with(func(b *Bounds) { b.Epochs, b.Absences, b.Suspicions = 1, 1, 0 }), "I3"},
		{"a standby that accepts no connections counts as detached", countsAsAlone(),
			(*model).steadyWorld, with(func(b *Bounds) { b.Closed = 1 }), "I5"},
		{"promoted by a signal with other synchronous standbys", ignoresStartNames(), startedBlind, elect, "I3"},
		{"started with lower settings and no synchronous standbys", lowersBlindly(), lowering, elect, "I3"},
		{"a refused setting counts as in force", ignoresRefusal(), (*model).steadyWorld,
			with(func(b *Bounds) { b.Epochs, b.Absences, b.Refusals, b.Suspicions = 1, 1, 1, 0 }),
			"I3"},
		{"a restarted leader takes no knowledge for no cohort", restartsBlind(),
			(*model).steadyWorld,
			with(func(b *Bounds) { b.Epochs, b.Crashes, b.Suspicions = 1, 1, 0 }), "I3"},
	}
}

// mutantStates is within how many states the search must find a mistake.
const mutantStates = 200_000

// TestMutants ensures that the search finds the mistake of each mutant.
func TestMutants(t *testing.T) {
	for _, x := range mutants() {
		if !strings.Contains(x.name, *only) {
			continue
		}
		t.Run(x.name, func(t *testing.T) {
			t.Parallel()
			if x.bounds.States = *states; x.broken != "" {
				x.bounds.States = mutantStates
			}
			r := scope{x.name, x.start, x.bounds}.search(t, x.mutant)
			t.Logf("%s\n%s", r.Broken, r.Story)
			if x.broken == "" && r.Broken != "" || !strings.HasPrefix(r.Broken, x.broken) {
				t.Errorf("broken: %q, want %q", r.Broken, x.broken)
			}
		})
	}
}
