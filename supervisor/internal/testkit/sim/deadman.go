// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// setDeadman sends a new deadline to the launcher, which confirms it.
func (w *world) setDeadman(h *host, a core.Action) {
	l := h.supervisor
	if !l.takeLane("deadman") {
		return
	}
	w.afterOnHost(h, w.randomSpan(100_000, 2*cluster.Millisecond), func() {
		if h.frozen == 0 && h.pg.Running {
			h.pg.armed = a.Until
			w.runDeadman(h, a.Until)
		}
		confirmed := core.Deadman{Present: h.pg.Running, ArmedUntil: h.pg.armed}
		w.deliver(h, l, func() {
			delete(l.lanes, "deadman")
			l.o.Deadman = confirmed
		})
	})
}

// runDeadman models the launcher with the kernel's timer. It ends PostgreSQL at most 240 ms after
// the deadline, including backends that have outlived their postmaster.
func (w *world) runDeadman(h *host, until cluster.Instant) {
	if until == 0 || w.mutant.noDeadman {
		return
	}
	pid := h.pg.PID
	w.at(w.trueTime(h, until).Add(w.randomSpan(0, 240*cluster.Millisecond)), func() {
		w.runOnHost(h, func() {
			if (h.pg.Running || h.pg.Orphans) && h.pg.PID == pid && h.pg.armed == until {
				w.say("%s: the deadman ends PostgreSQL", h.name)
				w.killServer(&h.pg)
			}
		})
	})
}

// mayWrite reports whether PostgreSQL of a host accepts writes, now or when the paused host runs
// again. If the host has missed the deadline of its deadman, the deadman ends PostgreSQL first.
func (w *world) mayWrite(h *host) bool {
	missedDeadline := h.paused > 0 && h.pg.armed != 0 && w.hostClock(h) >= h.pg.armed
	return h.pg.IsWritable() && !missedDeadline
}

// fencePostgres kills PostgreSQL without the plugin. This takes some time, and the supervisor must
// still run at the end of it.
func (w *world) fencePostgres(h *host) {
	l := h.supervisor
	if !l.takeLane("fence") {
		return
	}
	if pg := l.o.Postgres; pg != nil && pg.Status != cluster.StatusStopped && pg.Status != cluster.StatusCrashed {
		h.pg.endedByOthers = false // the supervisor ends a server that runs, as far as it knows
	}
	if l.job != nil {
		l.job.cancel(w)
	}
	w.after(w.randomSpan(20*cluster.Millisecond, 100*cluster.Millisecond), func() {
		w.deliver(h, l, func() {
			delete(l.lanes, "fence")
			if !l.canFence {
				return // only the deadman can kill PostgreSQL
			}
			if h.pg.Running || h.pg.Orphans {
				w.say("%s: PostgreSQL is fenced", h.name)
				w.killServer(&h.pg)
			}
			if h.pg.Killed {
				return // the core tries again, until no process is left
			}
			pg := core.Postgres{}
			if l.o.Postgres != nil {
				pg = *l.o.Postgres
			}
			pg.At, pg.Status, pg.Empty, pg.LSN, pg.PostmasterPID, pg.Receiver, pg.Senders = w.hostClock(
				h,
			), cluster.StatusCrashed, true, 0, 0, nil, nil
			l.o.Postgres = &pg
			w.sendReport(h) // the loop asks for a report
		})
	})
}
