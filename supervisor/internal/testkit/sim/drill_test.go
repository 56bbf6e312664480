// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// drill reads the faults of a drill from a file in testdata. A line that begins with "#" is a
// comment, and every other line is a fault. The target "@moment" is the next host that reaches this
// moment, such as a promotion. The fault hits that host after a delay of up to 80 ms, which the
// time of the fault determines.
func drill(t *testing.T, folder, name string) []fault {
	t.Helper()
	faults, _ := seededDrill(t, folder, name)
	return faults
}

// seededDrill reads a drill like drill. It also returns the seeds of the lines "seed n". With these
// seeds the drill once failed.
func seededDrill(t *testing.T, folder, name string) (faults []fault, seeds []int64) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", folder, name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var seed int64
		if n, _ := fmt.Sscanf(line, "seed %d", &seed); n == 1 {
			seeds = append(seeds, seed)
			continue
		}
		f, err := parseFault(line)
		if err != nil {
			t.Fatal(err)
		}
		faults = append(faults, f)
	}
	return faults, seeds
}

// Ensure schedules that once violated an invariant no longer violate it.
func TestDrills(t *testing.T) { playDrills(t, "drills", Async) }

// Ensure the schedules of the folder quorum violate no invariant with quorum durability.
func TestQuorumDrills(t *testing.T) { playDrills(t, "quorum", Quorum) }

// Ensure the schedules of the folder rollback violate no invariant when disks are replaced by older
// copies.
func TestRollbackDrills(t *testing.T) { playDrills(t, "rollback", Rollback) }

func playDrills(t *testing.T, folder, durability string) {
	files, err := filepath.Glob(filepath.Join("testdata", folder, "*.txt"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d drills: %v", len(files), err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txt")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			faults, seeds := seededDrill(t, folder, name)
			for seed := range int64(*drillSeeds) {
				seeds = append(seeds, seed+1)
			}
			for _, seed := range seeds {
				p := scenario{seed: seed, faults: faults, durability: durability}
				if w := p.play(mutant{}, false); len(w.judge.violations) > 0 {
					t.Fatalf("seed %d: %v\n%s", p.seed, w.judge.violations, p.shrink(mutant{}).tellStory(mutant{}))
				}
			}
		})
	}
}

// Ensure a drill with a misspelt word is an error. Otherwise the fault would do nothing, and the
// drill could not fail.
func TestUnknownFaults(t *testing.T) {
	if _, err := parseFault("7.000 kill-pg a - 1.000"); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"7.000 kil-pg a - 1.000",
		"7.000 kill-pg e - 1.000",
		"7.000 kill-pg - - 1.000",
		"7.000 kill-pg @renewal - 1.000",
		"7.000 kill-pg a b 1.000",
		"7.000 mute a - 1.000",
	} {
		if f, err := parseFault(line); err == nil {
			t.Errorf("%q was read as %v", line, f)
		}
	}
}

// Ensure every kind of fault can be written into a drill, and has an effect.
func TestEveryKindOfFault(t *testing.T) {
	for _, kind := range slices.Concat(lastingFaults, quorumLasting, stubbornLasting, rareLasting, otherFaults) {
		f := fault{at: faultsBegin, kind: kind, target: "a", duration: cluster.Second}
		if kind.hasPeer() {
			f.peer = "b"
		}
		if again, err := parseFault(f.String()); err != nil || again != f {
			t.Errorf("%v is read as %v: %v", f, again, err)
		}
		w := newWorld(1, mutant{}, Quorum, nil)
		w.at(cluster.Instant(f.at), func() { w.inflict(f) })
		w.run(cluster.Instant(faultsBegin+cluster.Second), nil)
	}
}
