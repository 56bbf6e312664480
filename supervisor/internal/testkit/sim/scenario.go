// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// scenario is a schedule of faults. The seed determines everything that the schedule leaves open.
type scenario struct {
	seed   int64
	faults []fault
	strict bool
	// durability is one of the constants from Async to Forgetful.
	durability string
	// zones says that the hosts are in two zones, and leaders prefer standbys in the other zone.
	zones bool
}

func asyncScenario(seed int64) scenario {
	faults, strict := drawFaults(seed)
	switch {
	case strict: // after an absence longer than a short TTL, a leader may be replaced by a member that lacks writes
	case seed%6 == 1:
		faults = addFirewalls(seed, addPauses(seed, addLoweredSettings(seed, addStubbornFaults(seed, faults))))
	default:
		faults = addDefects(seed, addPauses(seed, addTTLChanges(seed, faults)))
	}
	return scenario{seed: seed, faults: addPlannedWork(seed, faults, strict), strict: strict, durability: Async}
}

// scenariosOf returns the function that makes the scenario of a seed, for a durability.
func scenariosOf(durability string) func(int64) scenario {
	switch durability {
	case Async:
		return asyncScenario
	case Failsafe:
		return func(seed int64) scenario {
			return scenario{seed: seed, faults: addTTLChanges(seed, drawOutages(seed)), durability: Failsafe}
		}
	}
	return func(seed int64) scenario {
		faults := addFirewalls(seed, addStubbornFaults(seed, addTTLChanges(seed, drawQuorumFaults(seed, durability))))
		faults = addDefects(seed, faults)
		if durability == Quorum {
			faults = addDamage(seed, faults)
		}
		return scenario{
			seed:       seed,
			faults:     addPlannedWork(seed, addPauses(seed, addLoweredSettings(seed, faults)), false),
			durability: durability,
			zones:      seed%5 == 2,
		}
	}
}

// play plays a scenario to its end. It returns the world; judge.violations says what went wrong.
func (p scenario) play(m mutant, tell bool) *world {
	var story *strings.Builder
	if tell {
		story = &strings.Builder{}
	}
	w := newWorld(p.seed, m, p.durability, story)
	w.judge.strict, w.judge.undisturbed = p.strict, isUndisturbed(p.faults)
	if p.zones {
		w.makeZones()
	}
	for _, f := range p.faults {
		w.at(cluster.Instant(f.at), func() { w.inflict(f) })
	}
	w.run(cluster.Instant(faultsEnd), nil)
	w.endFaults()
	if m.breaksSomething() || w.rolledBack || w.recordsLost {
		w.run(
			w.now.Add(10*cluster.Second),
			nil,
		) // check safety only: when too many disks have lost data, the cluster cannot recover
	} else {
		w.checkRecovery()
	}
	return w
}

// checkRecovery checks that the cluster recovers after the faults. There must be a primary within
// three TTLs, and soon after that all members must stream. A standby that ignores its settings may
// take longer, because the supervisor restarts PostgreSQL only after three attempts to make the
// standby follow. Commits may have to wait for this standby.
func (w *world) checkRecovery() {
	healed, limit := w.now, 3*w.longestTTL
	if slices.ContainsFunc(w.hosts, func(h *host) bool { return h.pg.overruled }) {
		limit += 3 * (callPatience + cluster.Second)
	}
	acknowledging := func() bool { return w.acknowledgesCommits(healed) }
	w.run(healed.Add(limit), acknowledging)
	if len(w.judge.violations) == 0 && !w.acknowledgesCommits(healed) {
		w.judge.fail(w, "no primary %v after the faults ended", limit)
	}
	end := healed.Add(20*cluster.Second + 3*(w.longestTTL-ttl))
	w.run(end, w.isSettled)
	if len(w.judge.violations) == 0 && !w.isSettled() {
		w.judge.fail(w, "not all members stream in time after the faults ended")
	}
	w.run(w.now.Add(3*cluster.Second), nil)
	if len(w.judge.violations) == 0 && !w.isHealthy() {
		w.judge.fail(w, "does not stay healthy")
	}
}

// shrink removes faults as long as the same invariant is still violated.
func (p scenario) shrink(m mutant) scenario {
	broken := p.play(m, false).judge.brokenInvariant
	for again := true; again; {
		again = false
		for i := range p.faults {
			q := p
			q.faults = slices.Delete(slices.Clone(p.faults), i, i+1)
			if q.play(m, false).judge.brokenInvariant == broken {
				p, again = q, true
				break
			}
		}
	}
	return p
}

// tellStory returns the story of a scenario. The story ends with the faults in the format of the
// files in testdata.
func (p scenario) tellStory(m mutant) string {
	w := p.play(m, true)
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s seed %d strict %t\n", w.story, p.durability, p.seed, p.strict)
	for _, f := range p.faults {
		fmt.Fprintln(&b, f)
	}
	return b.String()
}
