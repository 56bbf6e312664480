// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// addPauses adds faults to every seventh seed: an operator pauses the cluster, and soon afterwards
// a standby ends or is ended. Often the operator also asks for another leader.
func addPauses(seed int64, faults []fault) []fault {
	if seed%7 != 3 {
		return faults
	}
	r := rand.New(rand.NewSource(seed ^ 0x9a_05e))
	for range 1 + r.Intn(3) {
		at := randomFaultTime(r)
		add := func(kind faultKind) {
			faults = append(faults, fault{at: at, kind: kind, target: memberNames[r.Intn(3)], duration: cluster.Second})
			at += cluster.Span(r.Intn(2000)) * cluster.Millisecond
		}
		add(faultPause)
		if r.Intn(2) == 0 {
			add([]faultKind{faultFailover, faultSwitchover}[r.Intn(2)])
		}
		add([]faultKind{faultOutgrow, faultOutgrow, faultKillPG}[r.Intn(3)])
	}
	return faults
}

// isEndingPostgres reports whether the supervisor of the host may be about to end PostgreSQL, or to
// restart it.
func (h *host) isEndingPostgres() bool {
	l := h.supervisor
	return l != nil && (l.job != nil || l.state.EndedInPause)
}

// followsInPause reports whether the supervisor of the host follows another leader, and takes the
// cluster for paused.
func (h *host) followsInPause() bool {
	l := h.supervisor
	return strings.HasPrefix(string(l.rule), "S-") && l.o.View.Config.Value.Paused
}

// isRestartRequested reports whether an operator's request to restart the PostgreSQL of this host
// is under way. Then the supervisor also starts a PostgreSQL that somebody else stopped.
func (h *host) isRestartRequested() bool {
	r := h.supervisor.o.View.Restart.Value
	return r.State == cluster.Pending &&
		slices.ContainsFunc(r.Targets, func(t cluster.RestartTarget) bool { return t.Name == h.name })
}

// startByHand lets an administrator start the PostgreSQL of a paused cluster's last leader. It does
// nothing on any other host, and nothing while the supervisor of the host does not run. Nobody
// could then end this PostgreSQL if another member took over.
func (w *world) startByHand(h *host) {
	v, p := w.store.view, &h.pg
	if v.Leader.Value.Holder != h.name || !v.Config.Value.Paused || h.supervisor == nil || !p.IsStartable() || !p.WasOpen {
		return
	}
	w.say("%s: an administrator starts PostgreSQL", h.name)
	p.StartByHand()
	p.armed, p.endedByOthers = 0, false
	p.initProcesses()
}
