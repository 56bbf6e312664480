// SPDX-License-Identifier: Apache-2.0

package story

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// gap returns how long there was no primary, and the phases of this time. It returns false if the
// members did not record that.
func (c *change) gap() (time.Duration, []Phase, bool) {
	if samePrimary(c.leader.Rule) {
		return 0, []Phase{}, true
	}
	if slices.Contains([]cluster.RuleID{"F-022", "F-023"}, c.leader.Rule) {
		return 0, nil, false // a primary ran, but nobody knows whether clients found it
	}
	took, opened := c.find(c.leader.Leader, events.TookOver), c.find(c.leader.Leader, events.Opened)
	began := c.gapBegan()
	if took == nil || opened == nil || began.IsZero() {
		return 0, nil, false
	}
	certain, text := c.endWasCertain(began)
	ends := []time.Time{certain, took.At, opened.At}
	out := []Phase{
		{Name: "detect", Text: text}, {Name: "elect", Text: c.describeElection(took.At)}, {Name: "open", Text: "until PostgreSQL was open"},
	}
	if c.find(c.former.Leader, events.PrimaryStopping) != nil && c.leader.Cause != cluster.CauseLost {
		out[0].Name = "stop"
	}
	last := began
	for i, end := range ends {
		end = latest(last, end)
		out[i].Seconds = end.Sub(last).Seconds()
		last = end
	}
	return last.Sub(began), out, true
}

// gapBegan returns when clients lost the former primary. It returns zero if nobody recorded that.
func (c *change) gapBegan() time.Time {
	former := c.former.Leader
	if former == "" {
		return time.Time{}
	}
	if e := c.find(former, events.PrimaryStopping, events.PrimaryCrashed); e != nil && isCause(e.Kind, c.causeOfEnd()) {
		return e.At
	}
	silent := c.find(c.leader.Leader, events.LeaderSilent)
	if silent == nil {
		silent = c.find("", events.LeaderSilent)
	}
	if silent == nil {
		return time.Time{}
	}
	took := c.find(c.leader.Leader, events.TookOver)
	killed := c.find(former, events.PrimaryKilled)
	if killed != nil && took != nil && killed.At.Before(took.At) && !electedByBallots(c.leader.Rule) {
		return latest(silent.At, killed.At) // commits waited for nobody, so they succeeded until then
	}
	return silent.At
}

// endWasCertain returns when it was certain that somebody had to replace the former primary, and a
// text about the time until then.
func (c *change) endWasCertain(began time.Time) (time.Time, string) {
	for _, member := range []string{c.leader.Leader, ""} {
		gaveUp, requested := c.find(member, events.GaveUp), c.find(member, events.HandoverRequested)
		lost := c.find(member, events.LeaderSuspected, events.LeaseExpired)
		switch {
		case gaveUp != nil:
			return gaveUp.At, "until the old primary had ended"
		case requested != nil && c.leader.Cause == cluster.CauseFailover:
			return requested.At, "until an operator asked for the failover"
		case lost != nil:
			if first := c.find("", events.Voted); first != nil && lost.At.Sub(first.At) > togetherWithin {
				return first.At, "until the loss was certain" // the others knew it, and waited for this member
			}
			return lost.At, "until the loss was certain"
		}
	}
	return began, "until the loss was certain"
}

// describeElection returns a text about the time of the election. It names the last voter if the
// first one had to wait for it.
func (c *change) describeElection(end time.Time) string {
	first := c.find("", events.Voted)
	for _, e := range slices.Backward(c.events) {
		if e.Kind == events.Voted && !e.At.After(end) && e.At.Sub(first.At) > togetherWithin && e.Member != first.Member {
			return "for the election, which waited for the ballot of " + e.Member
		}
	}
	return "for the election"
}

// poolersWaited returns how many seconds poolers held transactions back, or nil if none did.
func (c *change) poolersWaited() *float64 {
	resumed := c.find(c.leader.Leader, events.PoolersResumed)
	if resumed == nil {
		return nil
	}
	wait, err := time.ParseDuration(resumed.Detail)
	if err != nil {
		return nil
	}
	seconds := wait.Seconds()
	return &seconds
}

// describeWait says what clients of poolers noticed.
func describeWait(e Explanation) string {
	if e.WaitSeconds == nil {
		return ""
	}
	return "Poolers held transactions back for " + formatSeconds(*e.WaitSeconds, *e.WaitSeconds) + "."
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// describeGap says how long there was no primary. Clients may have waited longer.
func (c *change) describeGap(e Explanation) string {
	switch {
	case e.From == "":
		return ""
	case e.GapSeconds == nil && len(e.Events) == 0:
		return "" // another sentence says that there are no records
	case e.GapSeconds == nil:
		return "The records do not say how long there was no primary."
	case len(e.Phases) == 0:
		return "The same primary went on."
	}
	var parts []string
	for _, p := range e.Phases {
		if took := formatSeconds(p.Seconds, *e.GapSeconds); took != formatSeconds(0, *e.GapSeconds) {
			parts = append(parts, took+" "+p.Text)
		}
	}
	whole := "There was no primary for " + formatSeconds(*e.GapSeconds, *e.GapSeconds)
	if len(parts) == 0 {
		return whole + "."
	}
	return whole + ": " + strings.Join(parts, ", ") + "."
}

// formatSeconds formats a part of a time span. All parts of a span have the same number of
// decimals.
func formatSeconds(part, whole float64) string {
	if whole >= 1 {
		return fmt.Sprintf("%.1f s", part)
	}
	return fmt.Sprintf("%.2f s", part)
}

// samePrimary reports whether a rule begins a new epoch with a primary that is open already.
func samePrimary(r cluster.RuleID) bool {
	return slices.Contains([]cluster.RuleID{"P-012", "P-016", "F-030"}, r)
}

// electedByBallots reports whether a rule belongs to an election with quorum durability.
func electedByBallots(r cluster.RuleID) bool { return strings.HasPrefix(string(r), "R-") }
