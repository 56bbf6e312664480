// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// Failure is a schedule that violated an invariant.
type Failure struct {
	Seed  int64
	Wrong []string
	// Story tells what happened. It leaves out all faults that are not needed for the failure. It
	// ends with the remaining faults in the format of the files in testdata.
	Story string
}

// Search plays n seeds, beginning with from, on all processors. It ends early when enough of them
// have failed. After each schedule it calls progress with the number of schedules played. These
// calls never overlap. progress may be nil. Only the first failure has a story, because finding the
// story takes long.
func Search(durability string, from int64, n, enough int, progress func(played int)) []Failure {
	var out []Failure
	for i, p := range searchScenarios(mutant{}, scenariosOf(durability), from, n, enough, progress) {
		f := Failure{Seed: p.seed, Wrong: p.play(mutant{}, false).judge.violations}
		if i == 0 {
			f.Story = p.shrink(mutant{}).tellStory(mutant{})
		}
		out = append(out, f)
	}
	return out
}

// Play plays one seed and tells its story. If the seed fails, the story leaves out all faults that
// are not needed for the failure.
func Play(durability string, seed int64) Failure {
	p := scenariosOf(durability)(seed)
	wrong := p.play(mutant{}, false).judge.violations
	if len(wrong) > 0 {
		p = p.shrink(mutant{})
	}
	return Failure{Seed: seed, Wrong: wrong, Story: p.tellStory(mutant{})}
}

// searchScenarios plays the scenarios that plotOf makes of n seeds. It returns the scenarios that
// failed, sorted by seed.
func searchScenarios(m mutant, plotOf func(int64) scenario, from int64, n, enough int, progress func(int)) []scenario {
	var next, found atomic.Int64
	var mu sync.Mutex
	var bad []scenario
	var all sync.WaitGroup
	played := 0
	for range runtime.GOMAXPROCS(0) {
		all.Go(func() {
			for found.Load() < int64(enough) {
				i := next.Add(1) - 1
				if i >= int64(n) {
					return
				}
				p := plotOf(from + i)
				wrong := len(p.play(m, false).judge.violations) > 0
				mu.Lock()
				if wrong {
					found.Add(1)
					bad = append(bad, p)
				}
				if played++; progress != nil {
					progress(played)
				}
				mu.Unlock()
			}
		})
	}
	all.Wait()
	slices.SortFunc(bad, func(a, b scenario) int { return int(a.seed - b.seed) })
	return bad
}
