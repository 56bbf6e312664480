// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"flag"
	"runtime/debug"
	"testing"
)

var (
	fixedSeeds  = flag.Int("sim.seeds", 200, "how many schedules TestFixedSeeds plays, from seed 1")
	drillSeeds  = flag.Int("sim.drills", 8, "how often each drill is played, with other delays and results")
	mutantSeeds = flag.Int("sim.mutants", 4000, "within how many schedules TestMutants must notice")
)

// TestMain makes the garbage collector run less often, because the simulator allocates much
// short-lived memory.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}

// Ensure no schedule of faults violates an invariant. `make sim SEED=n` plays one seed and prints
// its story.
func TestFixedSeeds(t *testing.T) {
	for _, durability := range []string{Async, Failsafe, Quorum} {
		t.Run(durability, func(t *testing.T) { mustHold(t, durability, 1, *fixedSeeds) })
	}
}

// Ensure no acknowledged commit is lost and only one member acknowledges commits when the DCS loses
// the cluster's records. Ensure the judge would notice a violation.
func TestDCSLosesRecords(t *testing.T) {
	mustHold(t, Forgetful, 1, *fixedSeeds/4)
	t.Run(
		"members remember nothing",
		func(t *testing.T) { mustNotice(t, mutant{forgetsCluster: true}, Forgetful, "", "") },
	)
}

func mustHold(t *testing.T, durability string, from int64, n int) {
	t.Logf("%d schedules from seed %d", n, from)
	for _, f := range Search(durability, from, n, 10, nil) {
		t.Errorf("seed %d: %v", f.Seed, f.Wrong)
		if f.Story != "" {
			t.Log(f.Story)
		}
	}
}
