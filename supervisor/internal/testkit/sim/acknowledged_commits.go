// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// ledger records which commits were acknowledged, by which member and in which epoch. It checks the
// promises of quorum durability. Strict schedules keep these promises with asynchronous durability,
// too:
//
//   - Only one member acknowledges commits in an epoch.
//   - Every PostgreSQL that is promoted in a later epoch has all acknowledged commits. So a former
//     leader can acknowledge only commits that its successor has.
//
// A commit counts as acknowledged when it no longer has to wait, even if its client never gets the
// answer. If a client cancels its wait, the commit is only counted, because the client was promised
// nothing. After a forced failover, lost commits are no violation.
type ledger struct {
	answered, cancelled, count int
	acked                      map[cluster.Epoch]pgmodel.WAL
	ackedBy                    map[cluster.Epoch]string
	openings                   []opening
	// forgiven is the last epoch that began with a forced failover. lastAt is when the last commit
	// was acknowledged. lastEpoch is the epoch of that commit.
	forgiven  cluster.Epoch
	lastAt    cluster.Instant
	lastEpoch cluster.Epoch
}

// opening is a promotion, with the WAL that the server had.
type opening struct {
	name  string
	epoch cluster.Epoch
	wal   pgmodel.WAL
}

// checkAcknowledged records a commit that no longer has to wait, and checks it.
func (l *ledger) checkAcknowledged(w *world, h *host, c clientCommit) {
	x := h.pg.WAL
	x.End = c.lsn
	l.count++
	l.lastAt, l.lastEpoch = w.now, c.epoch
	if who := l.ackedBy[c.epoch]; who != "" && who != h.name {
		w.judge.fail(w, "%s and %s acknowledge in epoch %d", who, h.name, c.epoch)
	}
	l.acked[c.epoch], l.ackedBy[c.epoch] = x, h.name
	for _, o := range l.openings {
		if o.epoch > c.epoch && c.epoch >= l.forgiven && !o.wal.Contains(x) {
			w.judge.fail(
				w,
				"%s acknowledges %s under epoch %d, which %s opened without in epoch %d",
				h.name,
				c.lsn,
				c.epoch,
				o.name,
				o.epoch,
			)
		}
	}
}

// checkPromotion checks that a promoted server has all commits that were acknowledged in earlier
// epochs.
func (l *ledger) checkPromotion(w *world, h *host) {
	o := opening{h.name, h.pg.epoch, h.pg.WAL}
	l.openings = append(l.openings, o)
	for e := l.forgiven; e < o.epoch; e++ {
		if x, ok := l.acked[e]; ok && !o.wal.Contains(x) {
			w.judge.fail(
				w,
				"%s opens at %s without what %s acknowledged up to %s in epoch %d",
				h.name,
				o.wal.End,
				l.ackedBy[e],
				x.End,
				e,
			)
		}
	}
}

// keepsCommits reports whether the cluster must never lose an acknowledged commit.
func (w *world) keepsCommits() bool { return w.quorum || w.judge.strict }

// acknowledgesCommits reports whether there is a primary, and whether a commit of the current epoch
// was acknowledged after the given time.
func (w *world) acknowledgesCommits(since cluster.Instant) bool {
	l := &w.judge.ledger
	return w.currentPrimary() != nil && l.lastAt > since && l.lastEpoch == w.store.view.Epoch.Value.Epoch
}
