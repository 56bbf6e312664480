// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// ledger contains the commits that were acknowledged to clients, and how much of the search bounds
// is used up.
type ledger struct {
	// acked contains the commits that were acknowledged, or could have been, by epoch.
	acked [maxEpochs]uint8
	// opened contains the last epochs that opened for writes, the newest first. Each entry says
	// which node opened, and with which commits.
	opened [maxOpened]primaryOpening
	// lossyEpoch is the epoch in which an operator accepts that commits are lost. It is 0 if there
	// is none.
	lossyEpoch cluster.Epoch

	commits, crashes, lost, renewals, deadlines, absences, votes, repairs, suspicions, returns, closed, intents uint8
}

const (
	// maxOpened is the number of openings that a ledger keeps.
	maxOpened = 4
	maxEpochs = 8
)

// ackedBefore returns the commits that were acknowledged in earlier epochs.
func (l *ledger) ackedBefore(e cluster.Epoch) uint8 {
	var set uint8
	for _, acked := range l.acked[:e] {
		set |= acked
	}
	return set
}

// primaryOpening describes a primary at the moment when it opened for writes. An entry with epoch 0
// is empty.
type primaryOpening struct {
	epoch    cluster.Epoch
	timeline cluster.Timeline
	node     uint8
	had      uint8
}

// noteOpening records that a primary opens on a timeline. It returns the invariant that this
// violates, if any.
func (l *ledger) noteOpening(e cluster.Epoch, i int, w wal, tl cluster.Timeline) string {
	had := w.commits()
	for _, o := range l.opened {
		if o.epoch == e && int(o.node) != i {
			return fmt.Sprintf("I1: epoch %d opens on %s and on %s", e, names[o.node], names[i])
		}
		if o.epoch != 0 && o.timeline == tl {
			return fmt.Sprintf("I7: timeline %d is opened in epoch %d and in epoch %d", tl, o.epoch, e)
		}
	}
	if l.lossyEpoch == e {
		for i := range l.acked {
			l.acked[i] &= had
		}
	}
	copy(l.opened[1:], l.opened[:])
	l.opened[0] = primaryOpening{e, tl, uint8(i), had}
	if missing := l.ackedBefore(e) &^ had; missing != 0 {
		return fmt.Sprintf("I2: %s opens in epoch %d without acknowledged commits: it has %s", names[i], e, w)
	}
	return ""
}

// isLossAccepted reports whether an operator accepted the loss of the commits that were
// acknowledged in an epoch. This is so if another node has opened in a later epoch by a forced
// failover.
func (l *ledger) isLossAccepted(e cluster.Epoch) bool {
	for _, o := range l.opened {
		if o.epoch != 0 && o.epoch == l.lossyEpoch {
			return e < l.lossyEpoch
		}
	}
	return false
}

// noteAcknowledged records commits that a node may have acknowledged in its epoch. It returns the
// invariant that this violates, if any.
func (l *ledger) noteAcknowledged(e cluster.Epoch, i int, set uint8) string {
	if l.isLossAccepted(e) {
		return ""
	}
	l.acked[e] |= set
	for _, o := range l.opened {
		if o.epoch > e && set&^o.had != 0 {
			return fmt.Sprintf(
				"I6: %s acknowledges in epoch %d what %s, open in epoch %d, lacks",
				names[i],
				e,
				names[o.node],
				o.epoch,
			)
		}
	}
	return ""
}
