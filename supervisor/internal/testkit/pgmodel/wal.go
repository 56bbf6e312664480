// SPDX-License-Identifier: Apache-2.0

package pgmodel

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// WAL is a history: the branches that it went through, and where it ends. Copies share the slice of
// branches, and nobody changes the slice.
type WAL struct {
	Branches []Branch
	End      cluster.LSN
}

// Branch is a timeline that began with one promotion. Serial distinguishes branches with the same
// number.
type Branch struct {
	Timeline cluster.Timeline
	Serial   int
	From     cluster.LSN
}

// Timeline returns the number of the last timeline.
func (x WAL) Timeline() cluster.Timeline {
	if len(x.Branches) == 0 {
		return 0
	}
	return x.Branches[len(x.Branches)-1].Timeline
}

// Contains reports whether all WAL of y is also in x. If so, the owner of x can send the rest to
// the owner of y.
func (x WAL) Contains(y WAL) bool {
	n := len(y.Branches)
	if !x.BeginsWith(y.Branches) {
		return false
	}
	if n < len(x.Branches) {
		return y.End <= x.Branches[n].From
	}
	return y.End <= x.End
}

// BeginsWith reports whether a history begins with the given branches.
func (x WAL) BeginsWith(branches []Branch) bool {
	n := len(branches)
	return n <= len(x.Branches) && slices.Equal(x.Branches[:n], branches)
}

// UpTo returns the part of the history up to a position.
func (x WAL) UpTo(end cluster.LSN) WAL {
	for n := len(x.Branches); n > 1 && x.Branches[n-1].From > end; n-- {
		x.Branches = x.Branches[:n-1]
	}
	x.End = end
	return x
}

// ForkWith returns the position where two histories part.
func (x WAL) ForkWith(y WAL) cluster.LSN {
	n := 0
	for n < len(x.Branches) && n < len(y.Branches) && x.Branches[n] == y.Branches[n] {
		n++
	}
	end := min(x.End, y.End)
	if n < len(x.Branches) {
		end = min(end, x.Branches[n].From)
	}
	if n < len(y.Branches) {
		end = min(end, y.Branches[n].From)
	}
	return end
}
