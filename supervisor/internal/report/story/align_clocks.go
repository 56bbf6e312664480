// SPDX-License-Identifier: Apache-2.0

package story

import (
	"cmp"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// alignClocks returns the events in their order, and with times that fit the clock of the new
// leader. The clocks of the hosts differ. All members see at almost the same time that a leader
// gives up, so this event shows the difference. Otherwise the events of a member move as little as
// necessary until no effect comes before its cause.
func alignClocks(all []events.Event, leader cluster.History) []events.Event {
	took := timeOf(all, leader.Leader, events.TookOver)
	opened := timeOf(all, leader.Leader, events.Opened)
	released := timeOf(all, leader.Leader, events.GaveUp)
	moves := map[string]time.Duration{}
	for _, e := range all {
		by := moves[e.Member]
		switch own := timeOf(all, e.Member, events.GaveUp); {
		case e.Member == leader.Leader:
		case !released.IsZero() && !own.IsZero():
			by = released.Sub(own)
		case isCause(e.Kind, leader.Cause) && !took.IsZero():
			by = min(by, took.Sub(e.At))
		case isEffect(e.Kind) && !opened.IsZero():
			by = max(by, opened.Sub(e.At))
		}
		moves[e.Member] = by
	}
	out, kinds := slices.Clone(all), events.Kinds()
	for i := range out {
		out[i].At = out[i].At.Add(moves[out[i].Member])
	}
	slices.SortStableFunc(out, func(a, b events.Event) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)))
	})
	return out
}

// timeOf returns when a member recorded the last event of a kind. It returns zero if there is none.
func timeOf(all []events.Event, member string, kind events.Kind) (at time.Time) {
	for _, e := range all {
		if e.Member == member && e.Kind == kind {
			at = e.At
		}
	}
	return at
}

// isCause reports whether an event certainly happened before the takeover.
func isCause(k events.Kind, cause cluster.Cause) bool {
	switch k {
	case events.Voted, events.GaveUp, events.HandoverRequested:
		return true
	case events.PrimaryStopping, events.PrimaryCrashed:
		return cause != cluster.CauseLost // a leader that is cut off may end later
	}
	return false
}

// isEffect reports whether an event certainly happened after the new primary was open.
func isEffect(k events.Kind) bool {
	return slices.Contains([]events.Kind{events.Routed, events.Rewinding, events.Copying, events.Follows}, k)
}
