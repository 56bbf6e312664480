// SPDX-License-Identifier: Apache-2.0

package slots

import (
	"cmp"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

const (
	// standbyLagPatience is how far a listed standby may be behind another one before it is replaced.
	standbyLagPatience = 150 * time.Millisecond
	// swapPause is the least time between two replacements of standbys that still stream. Each
	// replacement makes every process of PostgreSQL read its files.
	swapPause = time.Second
	// lastStandbyPatience is how long consumers wait for the last standby if commits wait for none.
	// The primary may be cut off, and about to be replaced.
	lastStandbyPatience = 30 * time.Second
)

// Chooser chooses the standbys that the consumers of failover slots wait for. PostgreSQL waits
// for all listed standbys, so a listed standby that is slow or gone must be replaced.
type Chooser struct {
	// earlier is an answer that is at least standbyLagPatience old. recent will replace it.
	earlier, recent *observe.Replication
	// swapped is when the choice last changed. streamed is when a candidate last streamed.
	swapped, streamed time.Time
}

// Choose returns the new pgconf.Intent.PreferredSlots. If commits wait for no standby, consumers
// wait for the one that is furthest ahead, because a failover would prefer this standby.
func (c *Chooser) Choose(in pgconf.Intent, r *observe.Replication) []string {
	if c.recent == nil {
		c.earlier, c.recent, c.streamed = &observe.Replication{}, r, r.At
	} else if r.At.Sub(c.recent.At) >= standbyLagPatience {
		c.earlier, c.recent = c.recent, r
	}
	candidates, k := in.SyncSlots()
	if k == 0 {
		candidates = in.Slots
	}
	streaming := slices.DeleteFunc(slices.Clone(candidates), func(slot string) bool { return r.Flushed[slot] == 0 })
	listed := in.StandbySlots()
	if len(streaming) > 0 {
		c.streamed = r.At
	} else if k == 0 && r.At.Sub(c.streamed) > lastStandbyPatience {
		return nil
	}
	if !c.hasBetter(listed, streaming, r) {
		return in.PreferredSlots
	}
	c.swapped = r.At
	best := slices.SortedStableFunc(slices.Values(candidates), func(a, b string) int {
		return cmp.Compare(r.Flushed[b], r.Flushed[a])
	})
	return best[:max(k, 1)]
}

// hasBetter reports whether a standby that streams should take the place of a listed one.
func (c *Chooser) hasBetter(listed, streaming []string, r *observe.Replication) bool {
	for _, other := range streaming {
		isWorse := func(slot string) bool {
			return r.Flushed[slot] == 0 || r.Flushed[slot] < c.earlier.Flushed[other] && r.At.Sub(c.swapped) >= swapPause
		}
		if len(listed) == 0 || !slices.Contains(listed, other) && slices.ContainsFunc(listed, isWorse) {
			return true
		}
	}
	return false
}
