// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure the judge catches every mutant within a number of seeds. Two mistakes are not in the list,
// because other layers compensate for them. If a fence kills no process, the deadman kills
// PostgreSQL. If a host keeps its token after a reboot, the epoch still cannot be opened a second
// time.
func TestMutants(t *testing.T) {
	for _, c := range []struct {
		name  string
		m     mutant
		drill string // played instead of random schedules
	}{
		{"takeovers and renewals do not compare epoch and leader",
			mutant{ignored: []string{cluster.KeyEpoch, cluster.KeyLeader}}, ""},
		{"writes do not compare the leader", mutant{ignored: []string{cluster.KeyLeader}}, ""},
		{"deadlines count from the answer", mutant{deadlineFromAnswer: true}, "late_answers"},
		{"no deadman", mutant{noDeadman: true}, ""},
		{"a dead postmaster counts as nothing left", mutant{orphansUnseen: true}, ""},
		{"reserved timelines ignored", mutant{ignoresReservedTimeline: true}, ""},
		{"old reports count as new", mutant{staleReports: true}, ""},
		{"clocks differ by a fifth", mutant{wildClocks: true}, ""},
		{"the end of WAL is told too early", mutant{reportsLessWAL: true}, ""},
		{"promotions are forgotten with the process", mutant{forgetsPromotions: true}, ""},
		{"the promoted postmaster is forgotten with the process", mutant{forgetsPID: true}, "restart_while_opening"},
		{"a leadership given up is used on", mutant{reusesLeadership: true}, "release_in_flight"},
		{"WAL of another history counts", mutant{acceptsForeignWAL: true}, ""},
		{"half a TTL is enough to take over", mutant{takesOverEarly: true}, ""},
		{"a handover is not marked as begun", mutant{unmarkedHandover: true}, "cancelled"},
		{"the beginning of a scheduled operation compares nothing",
			mutant{ignored: []string{cluster.KeySchedule, cluster.KeyOperation, cluster.KeyRestart, cluster.KeyPast}}, "schedules"},
		{"every standby that is down counts as ended by its settings", mutant{blamesSettings: true},
			"killed_in_a_pause"},
		{"a shorter TTL is said before it is counted by", mutant{announcesTTLEarly: true}, "shorter_ttl_frozen"},
	} {
		t.Run(c.name, func(t *testing.T) {
			mustNotice(t, c.m, Async, "drills", c.drill)
		})
	}
}

// Ensure the judge notices a leader that goes on without the DCS although another member can take
// over.
func TestFailsafeMutants(t *testing.T) {
	for name, m := range map[string]mutant{
		"a promise is forgotten":                    {forgetsPromise: true},
		"a leader counts on a promise for too long": {longPromises: true},
		"the promise of one member is enough":       {acceptsMissingPromise: true},
	} {
		t.Run(name, func(t *testing.T) { mustNotice(t, m, Failsafe, "", "") })
	}
}

// mustNotice plays schedules with a mutant until the judge finds a violation. It plays the drill
// instead if name is not empty.
func mustNotice(t *testing.T, m mutant, durability, folder, name string) {
	t.Helper()
	plots := scenariosOf(durability)
	if name != "" {
		faults := drill(t, folder, name)
		plots = func(seed int64) scenario { return scenario{seed: seed, faults: faults, durability: durability} }
	}
	failed := searchScenarios(m, plots, 1, *mutantSeeds, 1, nil)
	if len(failed) == 0 {
		t.Fatalf("%d schedules and nothing noticed", *mutantSeeds)
	}
	t.Logf("seed %d: %v", failed[0].seed, failed[0].play(m, false).judge.violations)
}
