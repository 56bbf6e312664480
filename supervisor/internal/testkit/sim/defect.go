// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// selfTestEvery is the time between two self-tests. The real supervisor waits longer. Here it is
// short, so that short faults also have an effect.
const selfTestEvery = cluster.Second

// addDefects adds members that cannot serve to the faults of every fifth seed.
func addDefects(seed int64, faults []fault) []fault {
	if seed%5 != 4 {
		return faults
	}
	r := rand.New(rand.NewSource(seed ^ 0xde_fec7))
	for range 1 + r.Intn(3) {
		faults = append(faults, fault{
			at:       faultsBegin + cluster.Span(r.Int63n(int64(faultsEnd-faultsBegin)))/cluster.Millisecond*cluster.Millisecond,
			kind:     faultDefect,
			target:   []string{"a", "b", "c", "@renew"}[r.Intn(4)],
			duration: cluster.Span(1000+r.Intn(20_000)) * cluster.Millisecond,
		})
	}
	return faults
}

// selfTest returns the last self-test of a host. The plugin believes that a restart cures each
// defect, although the fault goes on.
func (w *world) selfTest(h *host) core.SelfTest {
	l, now := h.supervisor, w.hostClock(h)
	if now.Sub(l.o.SelfTest.At) < selfTestEvery && !core.SelfTestIsAwaited(l.state, l.o) {
		return l.o.SelfTest
	}
	l.o.SelfTest = core.SelfTest{At: now, PostmasterPID: h.pg.PID}
	if h.has(faultDefect) && !h.has(faultPlugin) && !w.mutant.hidesDefect {
		l.o.SelfTest.Defect, l.o.SelfTest.RestartCures = cluster.Defect{Cause: cluster.DefectLogin}, true
	}
	return l.o.SelfTest
}
