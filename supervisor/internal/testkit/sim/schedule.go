// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// lastingFaults contains the faults that are in force on one host for a while.
var lastingFaults = []faultKind{
	faultCut,
	faultCutDCS,
	faultStale,
	faultSlow,
	faultLose,
	faultFlaky,
	faultFull,
	faultLag,
	faultPlugin,
	faultNoSave,
	faultSlowReports,
}

// losslessFaults contains the faults that must never lose an acknowledged write.
var losslessFaults = []faultKind{faultKillPG, faultOrphanPG, faultRestart, faultCrash,
	faultSwitchover, faultSwitchover, faultLag}

var allFaults = append([]faultKind{
	faultKillPG, faultOrphanPG, faultFreeze, faultRestart, faultCrash, faultPower, faultStop,
	faultDCSDown, faultCutPeer,
	faultSwitchover, faultFailover, faultReinit, faultPause, faultResume,
}, lastingFaults...)

const (
	faultsBegin = 6 * cluster.Second // the cluster has a primary by then
	faultsEnd   = 32 * cluster.Second
)

// addTTLChanges adds reloads with another TTL to the faults of every third seed.
func addTTLChanges(seed int64, faults []fault) []fault {
	if seed%3 != 0 {
		return faults
	}
	r := rand.New(rand.NewSource(seed ^ 0x77_1))
	for range 1 + r.Intn(6) {
		f := fault{
			at:     randomFaultTime(r),
			kind:   faultRetime,
			target: memberNames[r.Intn(3)],
		}
		f.duration = cluster.Span(r.Intn(len(ttls))) * cluster.Millisecond
		if r.Intn(2) == 0 {
			f.target = "@renew"
		}
		faults = append(faults, f)
	}
	return faults
}

// drawFaults draws the faults of a seed. If strict is true, no acknowledged write may be lost.
func drawFaults(seed int64) (faults []fault, strict bool) {
	r := rand.New(rand.NewSource(seed ^ 0x5eed))
	kinds := allFaults
	switch {
	case seed%4 == 0:
		kinds, strict = losslessFaults, true
	case seed%4 == 1:
		return drawAmbushes(r), false
	case seed%2 == 0: // only a few kinds of faults, which often coincide
		kinds = nil
		for range 3 + r.Intn(3) {
			kinds = append(kinds, allFaults[r.Intn(len(allFaults))])
		}
	}
	for range 3 + r.Intn(12) {
		f := fault{
			at: randomFaultTime(r), kind: kinds[r.Intn(len(kinds))],
			target: memberNames[r.Intn(3)], duration: cluster.Span(50+r.Intn(500)) * cluster.Millisecond,
		}
		if r.Intn(2) == 0 {
			f.duration = cluster.Span(1+r.Intn(6000)) * cluster.Millisecond
		}
		if r.Intn(3) == 0 {
			f.target = "@" + moments[r.Intn(len(moments))]
		}
		if f.peer = memberNames[r.Intn(3)]; f.kind != faultCutPeer {
			f.peer = ""
		}
		faults = append(faults, f)
		if r.Intn(2) == 0 && !strict { // faults often come in groups
			g := f
			g.at += cluster.Span(r.Intn(800)) * cluster.Millisecond
			g.kind = kinds[r.Intn(len(kinds))]
			if g.peer = ""; g.kind == faultCutPeer {
				g.kind = faultCut
			}
			faults = append(faults, g)
		}
	}
	slices.SortStableFunc(faults, func(a, b fault) int { return int(a.at - b.at) })
	return faults, strict
}

// drawAmbushes draws a schedule in which the leadership changes all the time. Several faults at
// once hit the member that does something important.
func drawAmbushes(r *rand.Rand) (faults []fault) {
	movers := []faultKind{faultKillPG, faultOrphanPG, faultSwitchover, faultPower, faultStop}
	for at := faultsBegin; at < faultsEnd; at += cluster.Span(1500+r.Intn(3000)) * cluster.Millisecond {
		moment := "@" + moments[r.Intn(len(moments))]
		for range 2 + r.Intn(3) {
			f := fault{
				at:       at + cluster.Span(r.Intn(80))*cluster.Millisecond,
				kind:     allFaults[r.Intn(len(allFaults))],
				target:   moment,
				duration: cluster.Span(100+r.Intn(2500)) * cluster.Millisecond,
			}
			if f.kind != faultCutPeer {
				faults = append(faults, f)
			}
		}
		faults = append(
			faults,
			fault{
				at:       at + 100*cluster.Millisecond,
				kind:     movers[r.Intn(len(movers))],
				target:   "@renew",
				duration: cluster.Span(100+r.Intn(2000)) * cluster.Millisecond,
			},
		)
	}
	return faults
}

// randomFaultTime returns when a fault happens, in whole milliseconds.
func randomFaultTime(r *rand.Rand) cluster.Span {
	return faultsBegin + cluster.Span(r.Int63n(int64(faultsEnd-faultsBegin)))/cluster.Millisecond*cluster.Millisecond
}
