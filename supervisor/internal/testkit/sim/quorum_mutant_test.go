// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure the judge catches every mutant of quorum durability within a number of seeds. Four
// mistakes are not in the list, because other layers compensate for them:
//
//   - A takeover does not compare the epoch. It still compares the cohort.
//   - A supervisor forgets its vote when it restarts. The DCS still has the vote.
//   - A supervisor forgets a rewind. The rewound standby accepts no connections until it has all
//     the WAL that its source had.
//   - The plugin reports a primary as a standby because PostgreSQL has not answered since the
//     supervisor was started. The supervisor still remembers which postmaster it promoted.
func TestQuorumMutants(t *testing.T) {
	for _, c := range []struct {
		name  string
		m     mutant
		drill string // played instead of random schedules
	}{
		{"synchronous_standby_names taken for in force at once", mutant{skipsSyncProof: true}, ""},
		{"receivers not looked for", mutant{skipsReceiverCheck: true}, "connecting"},
		{"no barrier", mutant{noBarrier: true}, "barrier"},
		{"promises forgotten", mutant{forgetsPromise: true}, ""},
		{"promises taken for longer", mutant{longPromises: true}, ""},
		{"a standby that accepts no connections counts as started alone", mutant{assumesStandalone: true}, "abandoned"},
		{"promoted by a signal with other synchronous standbys", mutant{ignoresStartNames: true},
			"started_without_the_dcs"},
		{"a setting counts as in force when it takes long", mutant{ignoresTimeout: true}, "cohort_changes_in_vain"},
		{"where a standby stands counts as where its replay was paused", mutant{endsAtReplay: true}, "paused_voter"},
		{"a leader is restarted for lower settings again and again", mutant{lowersRepeatedly: true}, ""},
		{"a failover waits for a restart with lower settings", mutant{assumesPlanned: true}, ""},
		{"PostgreSQL does not confirm the winning ballot", mutant{ignoresClaim: true}, "unreadable"},
		{"a timeline that began too early counts", mutant{hidesShortTimeline: true}, "unreadable_closed"},
		{"no ballots after a crash", mutant{trustsCrashedLeader: true}, "lost_tail"},
		{"one ballot too few", mutant{acceptsMissingBallot: true}, ""},
		{"ballots not compared", mutant{ignored: []string{cluster.KeyBallots}}, ""},
		{"epoch and cohort not compared", mutant{ignored: []string{cluster.KeyEpoch, cluster.KeyCohort}},
			"cohort_written_late"},
		{"members do not know that the leader restarts PostgreSQL in place", mutant{hidesHandover: true},
			"slow_restarts_in_place"},
		{"timelines of promotions by hand are forgotten", mutant{forgetsTimelines: true}, "promoted_by_hand"},
		{"cohort not compared", mutant{ignored: []string{cluster.KeyCohort}}, "cohort_written_late"},
	} {
		t.Run(c.name, func(t *testing.T) {
			mustNotice(t, c.m, Quorum, "quorum", c.drill)
		})
	}
}
