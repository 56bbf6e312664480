// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// host is a machine of the cluster. The field supervisor contains everything that ends with the
// process of the supervisor.
type host struct {
	name       string
	policy     core.Policy
	boots      int
	bootAt     cluster.Instant // the true time at which its clock started
	ppm        int64           // how much faster the clock runs, in parts per million
	up         bool
	supervisor *supervisor
	// frozen counts the reasons why the supervisor does not run. backlog contains what the
	// supervisor has to handle when it runs again.
	frozen  int
	backlog []func()
	stored  core.Durable
	pg      server
	// plugin is what the PostgreSQL plugin has stored for its next process.
	plugin pgmodel.Plugin
	// pluginEpoch is the greatest epoch under which the PostgreSQL plugin was called.
	pluginEpoch cluster.Epoch
	// watchAt and reportAt are when the last view of the DCS and the last report arrive. Later ones
	// must not arrive earlier.
	watchAt, reportAt cluster.Instant
	lastSignature     signature
	// paused counts the reasons why nothing on the host runs. held contains what happens when the
	// host runs again.
	paused int
	held   []func()
	// snapshot and older are copies of the host's disk.
	snapshot, older snapshot
	// diskHangsSince is the time since which the disk of PostgreSQL hangs. It is 0 if the disk
	// works.
	diskHangsSince cluster.Instant
	// faults counts the faults that are in force, by name.
	faults map[activeFault]int
}

func (w *world) host(name string) *host {
	for _, h := range w.hosts {
		if h.name == name {
			return h
		}
	}
	return nil
}

// hostClock returns the time that the host's clock shows. trueTime does the reverse: it returns
// when the clock will show a given time.
func (w *world) hostClock(h *host) cluster.Instant {
	return cluster.Instant(cluster.Second) + cluster.Instant(int64(w.now-h.bootAt)/1000*(1_000_000+h.ppm)/1000)
}

// reachesDCS reports whether a host reaches the DCS.
func (w *world) reachesDCS(h *host) bool {
	return h.up && !h.has(faultCutDCS) && !h.has(faultCut) && w.store.down == 0
}

// dcsLatency returns how long a message takes to the DCS, or back.
func (w *world) dcsLatency(h *host, slow faultKind) cluster.Span {
	if h.has(slow) && w.chance(0.6) {
		return w.randomSpan(0, 2*cluster.Second)
	}
	return w.randomSpan(200*1000, 3*cluster.Millisecond)
}

// bootHost switches a host on. Each boot has a new token, and /run is empty.
func (w *world) bootHost(h *host) {
	if h.up {
		return
	}
	h.boots++
	h.up, h.bootAt = true, w.now.Add(-w.randomSpan(0, 20*cluster.Second))
	h.policy.Self.Token = fmt.Sprintf("t-%s-%d", h.name, h.boots)
	h.stored.OfBoot = core.OfBoot{}
	w.startSupervisor(h)
}

// powerOff switches a host off. Everything that runs on the host ends.
func (w *world) powerOff(h *host) {
	w.say("%s: power lost", h.name)
	w.endSupervisor(h)
	w.killServer(&h.pg)
	h.pg.Killed = false
	h.up, h.paused, h.held = false, 0, nil
}
