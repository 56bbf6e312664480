// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// A primary with quorum durability that reaches nobody cannot learn that it was replaced. It
// acknowledges nothing, but its clients would wait for their commits until the leadership runs out.

// isolationGrace is how long the commits of a primary that reaches nobody may wait. It ends after the
// other members have begun to replace the primary.
func (p Policy) isolationGrace() cluster.Span {
	return max(cluster.Second, p.SuspectAfter-p.AloneAfter()+p.ProbeGrace())
}

// Unflushed is a position of the primary's WAL that no standby has flushed, and when the primary
// first reported this.
type Unflushed struct {
	LSN   cluster.LSN
	Since cluster.Instant
}

// observedUnflushed records how long WAL has waited for any standby while nobody answers the
// heartbeats. A standby that flushes WAL proves that only the heartbeats get lost.
func (s State) observedUnflushed(o Observation) State {
	pg := o.Postgres
	if s.AloneSince == 0 || pg == nil || pg.Closed {
		s.Unflushed = Unflushed{}
		return s
	}
	flushed := func(lsn cluster.LSN) bool {
		return slices.ContainsFunc(pg.Senders, func(standby Sender) bool { return standby.Flush >= lsn })
	}
	switch {
	case s.Unflushed.Since != 0 && !flushed(s.Unflushed.LSN):
	case flushed(pg.LSN):
		s.Unflushed = Unflushed{}
	default:
		s.Unflushed = Unflushed{pg.LSN, max(pg.At, s.AloneSince)}
	}
	return s
}

// commitsWaitInIsolation reports whether this leader reaches neither a member nor the DCS, and its
// commits have waited for long. While promises prevent an election, there is no other primary to find.
func (f *facts) commitsWaitInIsolation() bool {
	waiting := f.s.Unflushed.Since != 0 && f.pg.At.Sub(f.s.Unflushed.Since) >= f.p.isolationGrace()
	// The loss of a single standby looks the same if its host also ran the leader of the DCS.
	severalStandbys := len(f.ownCohort().Members) > 2 && f.pg.SyncNames != ""
	if !waiting || !severalStandbys {
		return false
	}
	return f.isCutOff() && promisedUntil(f.ownCohort(), f.o.Heard, f.s.Hold.Record.TTL, f.p) <= f.o.Now
}
