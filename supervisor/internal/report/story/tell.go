// SPDX-License-Identifier: Apache-2.0

package story

import (
	"cmp"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Tell returns the story of the change with which an epoch began, or of the last change if the
// epoch is 0. It returns false if the history does not have this epoch.
func Tell(s *status.Snapshot, records []events.Record, epoch cluster.Epoch) (Explanation, bool) {
	if s == nil || s.View == nil || len(s.View.History) == 0 {
		return Explanation{}, false
	}
	history := s.View.History
	epoch = cmp.Or(epoch, history[len(history)-1].Value.Epoch)
	i := slices.IndexFunc(history, func(h cluster.Versioned[cluster.History]) bool { return h.Value.Epoch == epoch })
	if i < 0 {
		return Explanation{}, false
	}
	c := &change{now: s, records: records, leader: history[i].Value, isLast: i == len(history)-1}
	if i > 0 {
		c.former = history[i-1].Value
	}
	c.chooseEvents()
	return c.explain(), true
}

// change is what is known about one change of the leader.
type change struct {
	now     *status.Snapshot
	records []events.Record
	// leader is the leadership that began, and former is the one before. The latter is zero if the
	// history does not have it. isLast says that no later leadership has begun.
	leader, former cluster.History
	isLast         bool
	// events are those of this change, with corrected clocks, in their order.
	events []events.Event
}

func (c *change) explain() Explanation {
	h := c.leader
	e := Explanation{
		Epoch: h.Epoch, At: time.Unix(0, h.At).UTC().Truncate(time.Microsecond), Cause: h.Cause, From: c.former.Leader, Leader: h.Leader,
		Planned: h.Cause.Planned(), Title: c.title(), Phases: []Phase{}, Steps: c.steps(), Sentences: []string{},
		Events: c.events, Missing: c.missingMembers(),
	}
	if gap, phases, known := c.gap(); known {
		seconds := gap.Seconds()
		e.GapSeconds, e.Phases = &seconds, phases
	}
	e.WaitSeconds = c.poolersWaited()
	e.Lost, e.LostText = c.loss()
	for _, sentence := range []string{c.describeGap(e), describeWait(e), e.LostText, c.fateOfFormerLeader(), c.remark()} {
		if sentence != "" {
			e.Sentences = append(e.Sentences, sentence)
		}
	}
	return e
}

// chooseEvents collects the events of this change. An epoch whose leader never accepted writes is
// not in the history, so its events belong to the next one.
func (c *change) chooseEvents() {
	first := c.leader.Epoch
	if c.former.Epoch != 0 {
		first = c.former.Epoch + 1
	}
	all := events.OfEpochs(c.records, first, c.leader.Epoch)
	c.events = alignClocks(slices.DeleteFunc(slices.Clone(all), func(e events.Event) bool {
		return e.IsFalseAlarm(all) || e.Kind == events.HandoverRequested && !c.isRequested() || c.isLater(e, all)
	}), c.leader)
}

// isLater reports whether an event has nothing to do with the change any more. For example,
// somebody copies a standby again on the next day. Only the former leader may take long to come
// back.
func (c *change) isLater(e events.Event, all []events.Event) bool {
	follows := slices.IndexFunc(all, func(x events.Event) bool {
		return x.Kind == events.Follows && x.Member == e.Member && x.Epoch == c.leader.Epoch
	})
	if follows >= 0 && e.At.After(all[follows].At) {
		return true
	}
	return e.Member != c.former.Leader && e.Kind != events.KeptData && e.At.Sub(time.Unix(0, c.leader.At)) > time.Minute
}

// isRequested reports whether an operator asked for the change.
func (c *change) isRequested() bool {
	return c.leader.Cause == cluster.CauseSwitchover || c.leader.Cause == cluster.CauseFailover
}

// find returns the first event of a kind that a member recorded. If the name is empty, every member
// counts. It returns nil if there is none.
func (c *change) find(member string, kinds ...events.Kind) *events.Event {
	for i, e := range c.events {
		if slices.Contains(kinds, e.Kind) && (member == "" || e.Member == member) {
			return &c.events[i]
		}
	}
	return nil
}

// missingMembers returns the members that have not published what they know about the change.
func (c *change) missingMembers() []string {
	names := []string{}
	if c.former.Leader != "" {
		names = append(names, c.former.Leader)
	}
	for _, m := range c.now.View.Members {
		names = append(names, m.Value.Name)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return len(c.events) > 0 && slices.ContainsFunc(c.records, func(r events.Record) bool {
			return r.Member == name && r.Epoch >= c.leader.Epoch
		})
	})
}
