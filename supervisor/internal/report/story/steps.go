// SPDX-License-Identifier: Apache-2.0

package story

import (
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// togetherWithin is the time within which the same event on several members becomes one sentence.
const togetherWithin = time.Second

// steps returns the events in sentences.
func (c *change) steps() []Step {
	steps := []Step{}
	told := make([]bool, len(c.events))
	for i, e := range c.events {
		if told[i] || c.isBesideThePoint(e) {
			continue
		}
		var members []string
		for j, other := range c.events[i:] {
			if other.Kind != e.Kind || other.Detail != e.Detail || other.At.Sub(e.At) > togetherWithin {
				continue
			}
			members, told[i+j] = append(members, other.Member), true
			if other.Member == c.leader.Leader {
				e = other // the times of the new leader need no correction
			}
		}
		slices.Sort(members)
		steps = append(steps, Step{e.At, e.Sentence(phrase.Join(slices.Compact(members), "and"))})
	}
	return steps
}

// isBesideThePoint reports whether an event explains nothing. While a leader gives up, the others
// may already suspect it. Earlier releases record that routers learn the former primary again.
func (c *change) isBesideThePoint(e events.Event) bool {
	if e.Kind == events.Routed && e.About != c.leader.Leader {
		return true
	}
	return e.IsDoubt() && c.leader.Rule != "R-260" && c.find("", events.GaveUp) != nil
}
