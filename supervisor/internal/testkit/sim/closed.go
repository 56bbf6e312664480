// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// acceptsSessions reports whether PostgreSQL accepts a session of the plugin.
func (w *world) acceptsSessions(h *host) bool {
	return h.pg.AcceptsSessions() && !h.has(faultNoLogin)
}

// standaloneStartOf returns what the plugin knows about a server that it started without an
// upstream. It returns nil if the plugin knows of no such start.
func (w *world) standaloneStartOf(h *host) *pgmodel.StandaloneStart {
	if h.supervisor == nil {
		return nil
	}
	start := h.supervisor.plugin.StandaloneStartOf(&h.pg.Server)
	if start == nil && w.mutant.assumesStandalone && h.pg.Running && !h.pg.Primary {
		return &pgmodel.StandaloneStart{PID: h.pg.PID, SyncNames: h.pg.SyncNames}
	}
	return start
}

// promoteClosed promotes a server that accepts no session. The plugin does this with a file and a
// signal. It can do so only if it started the server without an upstream, and with the
// synchronous_standby_names that are asked for.
func (j *job) promoteClosed(w *world, took cluster.Span) {
	b := w.standaloneStartOf(j.h)
	switch {
	case b == nil:
		w.afterOnHost(
			j.h,
			took+sessionPatience,
			func() { j.finish(w, core.OutcomeRefused, "no session, and not started as a standby of nobody") },
		)
	case (b.NamesChanged || b.SyncNames != j.action.Sync.String()) && !w.mutant.ignoresStartNames:
		w.afterOnHost(j.h, took+sessionPatience, func() {
			j.finish(w, core.OutcomeRefused, "no session, and started with other synchronous_standby_names")
		})
	default:
		w.say("%s: PostgreSQL is promoted by a signal", j.h.name)
		j.promoteStandby(w, took)
	}
}

// sessionPatience is how long the plugin waits for a session before it continues without one.
const sessionPatience = cluster.Second
