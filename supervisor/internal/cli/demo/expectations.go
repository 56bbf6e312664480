// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// leadership says whether the leadership must stay or move in an act.
type leadership byte

const (
	either leadership = iota
	stays
	moves
)

// demand is what must be true of an act.
type demand struct {
	// bound is the longest time allowed between two acknowledged writes of one client.
	bound  time.Duration
	leader leadership
	// lossy says that the act may lose acknowledged writes, as many as fit into maxLag bytes of
	// WAL.
	lossy bool
}

// maxLag is how many bytes of WAL a candidate may lack. It is maximum_lag_on_failover in the
// configuration of the nodes.
const maxLag = 16 << 20

// outcome is the result of an act.
type outcome struct {
	// since is when the act before ended. begin is just before the fault of this act.
	since, begin, end boottime.Instant
	before, after     string
	gap               time.Duration
	// leaderships is the number of leaderships that began in the act.
	leaderships int
}

// checkOutcome returns everything in the outcome that was not as demanded.
func (d demand) checkOutcome(o outcome) []string {
	var faults []string
	if o.gap > d.bound {
		faults = append(
			faults,
			fmt.Sprintf(
				"no acknowledged write for %d ms, more than the %d ms allowed",
				o.gap.Milliseconds(),
				d.bound.Milliseconds(),
			),
		)
	}
	if o.leaderships > 1 {
		faults = append(faults, fmt.Sprintf("%d leaderships began, one after the other", o.leaderships))
	}
	if d.leader == stays && o.before != o.after {
		faults = append(faults, fmt.Sprintf("the leadership moved from %s to %s", o.before, o.after))
	}
	if d.leader == moves && o.before == o.after {
		faults = append(faults, fmt.Sprintf("%s still leads", o.after))
	}
	return faults
}

// checkLoss returns what is wrong about lost writes that were acknowledged during the act.
func (d demand) checkLoss(lost []ledger.Entry) []string {
	if len(lost) == 0 {
		return nil
	}
	if !d.lossy {
		return []string{fmt.Sprintf("%d acknowledged writes are lost, the first is %s", len(lost), lost[0])}
	}
	if span := walSpan(lost); span > maxLag {
		return []string{fmt.Sprintf("the lost writes span %d bytes of WAL, more than the %d allowed", span, maxLag)}
	}
	return nil
}

// walSpan returns how many bytes of WAL lie between the first and the last of the entries.
func walSpan(entries []ledger.Entry) uint64 {
	first, last := entries[0].LSN, entries[0].LSN
	for _, e := range entries {
		first, last = min(first, e.LSN), max(last, e.LSN)
	}
	return last - first
}

// entriesDuring returns the entries that were acknowledged during the act, or between the act
// before and this one.
func (o outcome) entriesDuring(entries []ledger.Entry) []ledger.Entry {
	var found []ledger.Entry
	for _, e := range entries {
		if e.Settled >= o.since && e.Settled < o.end {
			found = append(found, e)
		}
	}
	return found
}
