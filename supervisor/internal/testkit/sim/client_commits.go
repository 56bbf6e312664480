// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// clientCommit is a commit that a client waits for. Its position in the WAL identifies it, because
// each branch was made by only one promotion.
type clientCommit struct {
	lsn   cluster.LSN
	epoch cluster.Epoch
	pid   int
}

// sessionsEach is the number of clients that write to each primary. A client that waits for a
// commit writes nothing.
const sessionsEach = 3

// writeCommits lets the clients of a primary commit.
func (w *world) writeCommits(h *host) {
	p := &h.pg
	if h.has(faultFull) && p.Running && w.chance(0.1) {
		w.say("%s: PostgreSQL panics on a full disk", h.name)
		w.killServer(p)
		return
	}
	if p.Stopping {
		p.waiting = nil // PostgreSQL closes the connections, so no client gets an answer
		return
	}
	for range sessionsEach - len(p.waiting) {
		if !w.chance(0.6) {
			continue
		}
		p.WAL.End += cluster.LSN(1 + w.rng.Intn(2000))
		c := clientCommit{p.WAL.End, p.epoch, p.PID}
		if !p.conf.backendsWait || c.lsn <= p.released {
			w.acknowledgeCommit(h, c)
			continue
		}
		p.waiting = append(p.waiting, c)
	}
	if len(p.waiting) > 0 && w.chance(0.002) {
		w.judge.ledger.cancelled++ // the client gets a warning instead of an acknowledgement
		p.waiting = p.waiting[1:]
	}
	for _, s := range p.senders {
		w.sendWAL(s)
	}
}

// countFlushed lets a walsender check whether enough standbys have flushed. The walsender uses its
// own copy of synchronous_standby_names. It counts the standbys whose walsenders consider them
// synchronous.
func (w *world) countFlushed(s *stream) {
	h := s.from
	p := &h.pg
	if s.cascading || !p.Primary || s.conf.K == 0 || s.flush == 0 || !s.conf.Lists(s.to.name) {
		return
	}
	var flushed []cluster.LSN
	for _, x := range p.senders {
		if !x.cascading && x.flush > 0 && x.conf.Lists(x.to.name) {
			flushed = append(flushed, x.flush)
		}
	}
	if len(flushed) < s.conf.K {
		return
	}
	slices.Sort(flushed)
	w.releaseCommits(h, flushed[len(flushed)-s.conf.K])
}

// releaseCommits ends the wait of all commits up to a position.
func (w *world) releaseCommits(h *host, upTo cluster.LSN) {
	p := &h.pg
	p.released = max(p.released, upTo)
	var rest []clientCommit
	for _, c := range p.waiting {
		if c.lsn <= p.released {
			w.acknowledgeCommit(h, c)
		} else {
			rest = append(rest, c)
		}
	}
	p.waiting = rest
}

// acknowledgeCommit handles a commit that no longer has to wait. The judge checks the commit. The
// client then gets its answer, unless the backend is killed first.
func (w *world) acknowledgeCommit(h *host, c clientCommit) {
	w.judge.ledger.checkAcknowledged(w, h, c)
	w.afterOnHost(h, w.randomSpan(0, 8*cluster.Millisecond), func() {
		if (h.pg.Running || h.pg.Orphans) && h.pg.PID == c.pid {
			w.judge.ledger.answered++
		}
	})
}
