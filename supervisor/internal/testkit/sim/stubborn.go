// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// stubbornLasting contains the faults that make PostgreSQL difficult to work with for a while: it
// accepts no new session, applies no new settings, or waits for its disk.
var stubbornLasting = []faultKind{faultNoLogin, faultNoReload, faultHang}

// stubbornFaults contains all faults that make PostgreSQL difficult to work with. The others last
// at least until PostgreSQL is restarted:
//
//   - batch: a transaction with many subtransactions is open. A standby that is started while it is
//     open accepts no connections before it streams or is promoted.
//   - overrule: another setting overrides the configuration file. New settings take effect only
//     after a restart.
//   - pause-replay: a standby stops replaying WAL.
//   - lock: a standby has replayed a lock that blocks every login until the standby replays its
//     release.
var stubbornFaults = append([]faultKind{faultBatch, faultOverrule, faultPauseReplay, faultLock}, stubbornLasting...)

// addStubbornFaults adds faults that make PostgreSQL difficult to work with to the faults of every
// third seed.
func addStubbornFaults(seed int64, faults []fault) []fault {
	if seed%3 != 1 {
		return faults
	}
	r := rand.New(rand.NewSource(seed ^ 0x57_b0))
	when := []string{"renew", "take", "vote", "start", "detach", "apply", "promote", "follow"}
	for range 1 + r.Intn(5) {
		f := fault{
			at:     randomFaultTime(r),
			kind:   stubbornFaults[r.Intn(len(stubbornFaults))],
			target: memberNames[r.Intn(3)],
		}
		f.duration = cluster.Span(100+r.Intn(8000)) * cluster.Millisecond
		if r.Intn(3) == 0 {
			f.target = "@" + when[r.Intn(len(when))]
		}
		faults = append(faults, f)
	}
	return faults
}

// obstructPostgres makes the PostgreSQL of a host difficult to work with, at least until it is
// started again.
func (w *world) obstructPostgres(h *host, kind faultKind) {
	switch kind {
	case faultBatch:
		for _, m := range w.hosts {
			m.pg.batch = true
		}
	case faultOverrule:
		h.pg.overruled = h.pg.Running
	case faultPauseReplay:
		h.pg.replayPaused = h.pg.Running && !h.pg.Primary
	case faultLock:
		h.pg.LoginsLocked = h.pg.Running && !h.pg.Primary
	}
}

// ignoresSettings reports whether the processes of PostgreSQL ignore changes of the configuration
// file.
func (w *world) ignoresSettings(h *host) bool { return h.pg.overruled || h.has(faultNoReload) }

// cannotDetach reports whether a running standby cannot be detached. This is so if it accepts no
// session, ignores its configuration, or does not say where its WAL ends.
func (w *world) cannotDetach(h *host) bool {
	return !w.acceptsSessions(h) || w.ignoresSettings(h) || h.pg.replayPaused && !w.mutant.endsAtReplay
}

// endToDetach ends a standby that cannot be detached while it runs. A standby that does not run
// receives nothing.
func (j *job) endToDetach(w *world) {
	p, pid := &j.h.pg, j.h.pg.PID
	w.afterOnHost(j.h, w.randomSpan(sessionPatience, 2*sessionPatience), func() {
		switch {
		case j.pluginGone || j.ended:
		case !p.Running || p.PID != pid || p.Primary || p.promoting != nil:
			j.finish(w, core.OutcomeRefused, "not a running standby")
		case !p.Ready:
			j.finish(w, core.OutcomeRefused, "is starting")
		default:
			w.say("%s: PostgreSQL is ended, for it cannot be detached", j.h.name)
			w.killServer(p)
			p.Upstream, p.EndKnown = "", true
			j.finish(w, core.OutcomeDone, "")
		}
	})
}
