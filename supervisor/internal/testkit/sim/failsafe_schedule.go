// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// outageFaults contains the faults that hit a cluster while the DCS is away.
var outageFaults = slices.Concat(allFaults, []faultKind{
	faultCutDCS, faultCutDCS, faultCutDCS, faultRestart, faultPower, faultFreeze, faultSlow, faultSlow,
	faultMute, faultDeaf, faultPauseHost, faultSlowNet, faultLossy,
})

// drawOutages draws a schedule in which the DCS is away for seconds again and again. Meanwhile,
// other faults hit the hosts. After an outage, some hosts do not reach the DCS yet.
func drawOutages(seed int64) (faults []fault) {
	r := rand.New(rand.NewSource(seed ^ 0xfa_115afe))
	for at := faultsBegin; at < faultsEnd; at += cluster.Span(1+r.Intn(4000)) * cluster.Millisecond {
		outage := cluster.Span(1000+r.Intn(8000)) * cluster.Millisecond
		faults = append(faults, fault{at: at, kind: faultDCSDown, target: "a", duration: outage})
		for _, name := range memberNames {
			if r.Intn(2) == 0 {
				late := outage + cluster.Span(r.Intn(5000))*cluster.Millisecond
				faults = append(faults, fault{at: at, kind: faultCutDCS, target: name, duration: late})
			}
		}
		for range r.Intn(4) {
			f := fault{
				at:       at + cluster.Span(r.Int63n(int64(outage)))/cluster.Millisecond*cluster.Millisecond,
				kind:     outageFaults[r.Intn(len(outageFaults))],
				target:   memberNames[r.Intn(3)],
				duration: cluster.Span(50+r.Intn(3000)) * cluster.Millisecond,
			}
			if r.Intn(3) == 0 {
				f.target = "@" + quorumMoments[r.Intn(len(quorumMoments))]
			}
			if f.kind.hasPeer() {
				f.peer = memberNames[r.Intn(3)]
			}
			faults = append(faults, f)
		}
		at += outage
	}
	slices.SortStableFunc(faults, func(a, b fault) int { return int(a.at - b.at) })
	return faults
}
