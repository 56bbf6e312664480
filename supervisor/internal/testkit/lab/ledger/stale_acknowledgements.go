// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"cmp"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// StaleAcks returns the writes that a replaced primary certainly acknowledged after a newer primary
// had acknowledged a write. These writes were sent on an older timeline when an answer from a newer
// timeline had already arrived. There must be none, whatever the durability is.
func (l *Ledger) StaleAcks() []Entry {
	var acked []Entry
	for _, entries := range l.snapshot() {
		for _, e := range entries {
			if e.Outcome == Acknowledged && e.Timeline != 0 {
				acked = append(acked, e)
			}
		}
	}
	return findStaleAcks(acked)
}

// FirstAckAfterTimeline returns when the first acknowledgement came from a timeline newer than the
// given one. It returns false if there is none.
func (l *Ledger) FirstAckAfterTimeline(after uint32) (first boottime.Instant, ok bool) {
	for _, entries := range l.snapshot() {
		for _, e := range entries {
			if e.Outcome == Acknowledged && e.Timeline > after && (!ok || e.Settled < first) {
				first, ok = e.Settled, true
			}
		}
	}
	return first, ok
}

// NewestTimeline returns the newest timeline on which a write was acknowledged.
func (l *Ledger) NewestTimeline() (newest uint32) {
	for _, entries := range l.snapshot() {
		for _, e := range entries {
			if e.Outcome == Acknowledged {
				newest = max(newest, e.Timeline)
			}
		}
	}
	return newest
}

func findStaleAcks(acked []Entry) (found []Entry) {
	slices.SortFunc(acked, func(a, b Entry) int { return cmp.Compare(b.Timeline, a.Timeline) })
	// newer is the time of the first answer from a timeline newer than that of e. same is the time
	// of the first answer from the timeline of e or a newer one.
	var newer, same boottime.Instant
	for i, e := range acked {
		if i > 0 && e.Timeline != acked[i-1].Timeline {
			newer = same
		}
		if newer != 0 && e.Sent > newer {
			found = append(found, e)
		}
		if same == 0 || e.Settled < same {
			same = e.Settled
		}
	}
	return found
}
