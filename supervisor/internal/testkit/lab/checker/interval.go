// SPDX-License-Identifier: Apache-2.0

// Package checker watches all servers of a cluster at the same time. It reports whether two of them
// were ever writable at the same time, or on the same timeline.
package checker

import (
	"fmt"
	"iter"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// Interval is a time during which a server was certainly writable, without a restart in between. It
// claims only what the samples prove: the server was writable from some instant in First to some
// instant in Last.
type Interval struct {
	Node string
	// Incarnation is the start time of the postmaster. Timeline is the timeline of its WAL.
	Incarnation string
	Timeline    uint32
	First, Last Window
	Samples     int
}

// Window is the time between a query and its answer. The answer was true at some instant in this
// time.
type Window struct{ Asked, Answered boottime.Instant }

func (i Interval) String() string {
	return fmt.Sprintf("%s (timeline %d, started %s) writable from %d to %d", i.Node, i.Timeline, i.Incarnation,
		i.First.Answered, i.Last.Asked)
}

// containsSample reports whether a sample belongs to the interval.
func (i Interval) containsSample(s sample) bool {
	return i.Incarnation == s.incarnation && i.Timeline == s.timeline
}

// certainOverlap returns how long two intervals certainly overlapped. It is negative if it is not
// certain that they overlapped. Zero means one common instant, which is enough for a violation.
func certainOverlap(a, b Interval) time.Duration {
	return min(a.Last.Asked, b.Last.Asked).Sub(max(a.First.Answered, b.First.Answered))
}

// certainlyOverlap reports whether both servers were certainly writable at one instant. The end of
// an interval with only one sample lies before its beginning. Such an interval overlaps another one
// that covers the whole time of the sample.
func certainlyOverlap(a, b Interval) bool {
	return a.First.Answered <= b.Last.Asked && b.First.Answered <= a.Last.Asked
}

// findViolations compares every two intervals of different servers. A replaced primary may stay
// writable beside the new one for the given time.
func findViolations(intervals []Interval, deposed time.Duration) []string {
	var found []string
	for a, b := range intervalPairs(intervals) {
		found = append(found, comparePair(a, b, deposed)...)
	}
	return found
}

// longestOverlap returns the longest time that two servers were certainly writable at the same
// time. It is 0 if that never happened.
func longestOverlap(intervals []Interval) (longest time.Duration) {
	for a, b := range intervalPairs(intervals) {
		longest = max(longest, certainOverlap(a, b))
	}
	return longest
}

// intervalPairs returns every two intervals of different servers.
func intervalPairs(intervals []Interval) iter.Seq2[Interval, Interval] {
	return func(yield func(a, b Interval) bool) {
		for i, a := range intervals {
			for _, b := range intervals[i+1:] {
				if a.Node != b.Node && !yield(a, b) {
					return
				}
			}
		}
	}
}

func comparePair(a, b Interval, deposed time.Duration) (found []string) {
	if certainlyOverlap(a, b) && (deposed == 0 || certainOverlap(a, b) > deposed) {
		found = append(
			found,
			fmt.Sprintf("two writable primaries for at least %s: %s; %s", max(0, certainOverlap(a, b)), a, b),
		)
	}
	if a.Timeline == b.Timeline {
		found = append(found, fmt.Sprintf("two primaries on one timeline: %s; %s", a, b))
	}
	return found
}
