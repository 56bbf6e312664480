// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// signature contains everything that the plugin reports at once when it changes.
type signature struct {
	exists, running, ready, primary, orphans, stopping, streaming, open bool
	pid                                                                 int
	upstream                                                            string
	timeline                                                            cluster.Timeline
	settled, stalled, fellShort                                         bool
	senders                                                             int
	life                                                                *supervisor
}

func (w *world) signatureOf(h *host) signature {
	p := &h.pg
	return signature{
		p.Exists,
		p.Running,
		p.Ready,
		p.Primary,
		p.Orphans,
		p.Stopping,
		w.streamSource(h) != nil,
		w.acceptsSessions(h),
		p.PID,
		p.Upstream,
		p.WAL.Timeline(),
		p.SyncProven,
		w.isStalled(h),
		p.FellShort,
		len(p.senders),
		h.supervisor,
	}
}

// reportChanges sends a report if something has changed, or if the last report is a second old.
func (w *world) reportChanges(h *host) {
	if h.supervisor == nil || h.has(faultPlugin) || h.paused > 0 {
		return
	}
	if s := w.signatureOf(h); s != h.lastSignature || w.now.Sub(h.reportAt) >= cluster.Second {
		h.lastSignature = s
		w.sendReport(h)
	}
}

// sendReport sends a report of PostgreSQL to the supervisor. Reports arrive in order and may be
// late. Without a plugin there is no report.
func (w *world) sendReport(h *host) {
	if h.has(faultPlugin) {
		return
	}
	l := h.supervisor
	pg := w.samplePostgres(h)
	late := w.randomSpan(200_000, 4*cluster.Millisecond)
	if h.has(faultSlowReports) {
		late = w.randomSpan(0, 400*cluster.Millisecond)
	}
	if w.mutant.staleReports {
		w.after(w.randomSpan(0, 2*cluster.Second), func() { w.deliver(h, l, func() { w.receiveReport(h, l, pg) }) })
		return
	}
	h.reportAt = max(h.reportAt, w.now.Add(late))
	w.at(h.reportAt, func() { w.deliver(h, l, func() { w.receiveReport(h, l, pg) }) })
}

func (w *world) receiveReport(h *host, l *supervisor, pg *core.Postgres) {
	if w.mutant.staleReports {
		pg.At = w.hostClock(h)
	}
	old := l.o.Postgres
	if old != nil && pg.At < old.At {
		return
	}
	l.o.Postgres = pg
	if old == nil || old.PostmasterPID != pg.PostmasterPID || old.Launched != pg.Launched {
		l.o.Deadman = core.Deadman{}
		if pg.Launched {
			w.after(w.randomSpan(200_000, 3*cluster.Millisecond), func() {
				w.deliver(h, l, func() { l.o.Deadman = core.Deadman{Present: h.pg.Running, ArmedUntil: h.pg.armed} })
			})
		}
	}
}

func (w *world) samplePostgres(h *host) *core.Postgres {
	session := w.acceptsSessions(h)
	pg := h.supervisor.plugin.Report(&h.pg.Server, session)
	pg.At, pg.Stalled = w.hostClock(h), w.isStalled(h)
	if session && pg.Status == cluster.StatusRunning {
		w.sampleStreams(h, pg)
	}
	w.mutant.changeReport(w, h, pg)
	return pg
}

// sampleStreams adds what a session shows about the streams and about the replay of WAL.
func (w *world) sampleStreams(h *host, pg *core.Postgres) {
	p := &h.pg
	pg.ReplayPaused, pg.Replayed = p.replayPaused, p.replayed
	for _, m := range w.hosts {
		for _, s := range p.senders {
			if s.to != m || s.flush == 0 {
				continue
			}
			state := "async"
			if s.conf.Lists(m.name) && !s.cascading {
				state = "quorum"
			}
			pg.Senders = append(
				pg.Senders,
				core.Sender{
					Member:    m.name,
					State:     "streaming",
					SyncState: state,
					Sent:      s.sent.End,
					Write:     s.flush,
					Flush:     s.flush,
					Replay:    s.replay,
				},
			)
		}
	}
	if r := p.receiver; r != nil && !p.Primary {
		pg.Receiver = &core.Receiver{
			Status:  "streaming",
			Host:    r.from.name,
			Port:    5432,
			Silence: w.now.Sub(r.heardAt),
			End:     r.end,
		}
	}
}
