// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// redundancy is whether the cluster is degraded, and since when.
type redundancy struct {
	lost  bool
	since cluster.Instant
}

// update takes a snapshot of the leader.
func (r *redundancy) update(s *status.Snapshot) {
	if lost := isDegraded(health.Judge(s, s.At).Verdict); r.since == 0 || lost != r.lost {
		r.lost, r.since = lost, s.At
	}
}

// isDegraded reports whether clients cannot write, or the loss of the leader would have this effect.
func isDegraded(v health.Verdict) bool {
	return v.Severity == health.Critical || v.Has(health.NoReplacement)
}

// newest returns what a receiver knows according to the records of all members, or to known if that
// is newer.
func newest(s *status.Snapshot, known cluster.Notified) cluster.Notified {
	for _, m := range s.View.Members {
		for _, other := range m.Value.Notified {
			newer := other.Epoch > known.Epoch || other.Epoch == known.Epoch && other.Number > known.Number
			if other.Receiver == known.Receiver && newer {
				known = other
			}
		}
	}
	return known
}

// nextEvent returns the next event that a receiver should learn about, and what the receiver knows
// afterwards. If there is no event, the result after is the same as known, or the beginning: a new
// receiver learns nothing about the past. The records are those of all members.
func nextEvent(
	s *status.Snapshot,
	records []events.Record,
	known cluster.Notified,
	now redundancy,
	degradedAfter cluster.Span,
) (e Event, after cluster.Notified, due bool) {
	after = known
	if known.Epoch == 0 {
		after.Epoch = s.Hold.Epoch
		return e, after, false
	}
	former := ""
	for _, h := range s.View.History {
		if h.Value.Epoch > known.Epoch {
			after.Epoch, after.Number = h.Value.Epoch, 0
			return newPrimary(s, records, h.Value, former), after, true
		}
		former = h.Value.Leader
	}
	isAlone := len(s.View.Members) == 1 // for example, because an operator has removed the other members
	if isAlone || now.lost == known.Degraded || s.At.Sub(now.since) < degradedAfter {
		return e, after, false
	}
	after.Degraded, after.Number = now.lost, known.Number+1
	return newRedundancy(s, after), after, true
}
