// SPDX-License-Identifier: Apache-2.0

// Package ledger writes numbered rows, as an application would, and records which writes were
// acknowledged. Afterwards it reports whether the database still has these writes, and how long
// writing was interrupted.
package ledger

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// Outcome is the outcome of a write. A write whose outcome is not certain never counts as failed.
type Outcome byte

// These are the outcomes of a write.
const (
	// Acknowledged means that the server said that the transaction is committed.
	Acknowledged Outcome = 'a'
	// Failed means that the write certainly did not happen.
	Failed Outcome = 'f'
	// Unknown means that the connection ended, or the time was over, before the answer came.
	Unknown Outcome = 'u'
)

// Entry is one write of one client. Each client numbers its writes from 1 and never uses a number
// twice.
type Entry struct {
	Client  int
	Seq     int64
	Outcome Outcome
	// Timeline and LSN say where the acknowledged insert was made. Its commit record is after LSN
	// on Timeline.
	Timeline uint32
	LSN      uint64
	// Sent is when the write was sent. Settled is when its outcome was known.
	Sent, Settled boottime.Instant
}

func (e Entry) String() string {
	return fmt.Sprintf("%d/%d at %d:%s", e.Client, e.Seq, e.Timeline, formatLSN(e.LSN))
}

// formatLine returns the line for the entry in the ledger's file.
func (e Entry) formatLine() string {
	return fmt.Sprintf(
		"%c %d %d %d %s %d %d\n",
		e.Outcome,
		e.Client,
		e.Seq,
		e.Timeline,
		formatLSN(e.LSN),
		e.Sent,
		e.Settled,
	)
}

func formatLSN(lsn uint64) string { return fmt.Sprintf("%X/%X", lsn>>32, lsn&0xffffffff) }

func parseLSN(text string) (uint64, error) {
	high, low, ok := strings.Cut(text, "/")
	if !ok {
		return 0, fmt.Errorf("WAL position %q has no slash", text)
	}
	h, err := strconv.ParseUint(high, 16, 32)
	if err != nil {
		return 0, fmt.Errorf("WAL position %q: %w", text, err)
	}
	l, err := strconv.ParseUint(low, 16, 32)
	if err != nil {
		return 0, fmt.Errorf("WAL position %q: %w", text, err)
	}
	return h<<32 | l, nil
}
