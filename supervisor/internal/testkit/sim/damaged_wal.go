// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"math/rand"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// addDamage adds a disk with unreadable WAL to the faults of every third seed. The leader is lost
// soon afterwards. A disk that loses the end of its WAL is left to drills, because nothing can make
// up for it if the other copy is away at the same time.
func addDamage(seed int64, faults []fault) []fault {
	if seed%3 != 2 {
		return faults
	}
	r := rand.New(rand.NewSource(seed ^ 0xda_4a6e))
	at := randomFaultTime(r)
	faults = append(faults,
		fault{at: at, kind: faultUnreadable, target: memberNames[r.Intn(3)], duration: 3 * cluster.Second},
		fault{at: at, kind: quorumMovers[r.Intn(6)], target: "@renew", duration: 4 * cluster.Second},
	)
	if r.Intn(2) == 0 {
		faults = append(faults, fault{at: at, kind: faultBatch, target: "a"}, fault{at: at, kind: faultKillPG, target: "@detach"})
	}
	return faults
}

// damageWAL damages the WAL of a host, unless a disk has done so before.
func (w *world) damageWAL(h *host, f fault) {
	p := &h.pg
	if w.damaged || !p.Running || p.promoting != nil {
		return
	}
	switch {
	case f.kind == faultLoseTail:
		end := p.WAL.End
		for _, m := range w.hosts {
			end = min(end, m.pg.WAL.End)
		}
		w.killServer(p)
		p.WAL, p.EndKnown = p.WAL.UpTo(end), true
	case p.receiver != nil && p.Ready:
		p.UnreadableFrom, p.meetsDamageAt = p.WAL.End, w.now.Add(f.duration)
	default:
		return
	}
	w.damaged = true
	w.say("%s: the WAL after %s is damaged", h.name, p.Replayable())
}

// stopAtDamage keeps the replay of a standby before unreadable WAL. When the replay has met the
// damage, the standby receives this WAL again if it can.
func (w *world) stopAtDamage(h *host) {
	p := &h.pg
	if from := w.streamSource(h); from != nil && from.pg.Primary && w.now >= p.meetsDamageAt {
		p.UnreadableFrom = 0
	}
	p.replayed = min(p.replayed, p.Replayable())
}
