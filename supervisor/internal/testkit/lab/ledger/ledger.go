// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"bufio"
	"io"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// Ledger records all writes. Several goroutines may use it.
type Ledger struct {
	table   string
	mu      sync.Mutex
	entries [][]Entry // one list for each client
	guests  int       // the number of guests; they are the last clients and do not count for LongestGap
	acked   int
	failed  int
	unknown int
	file    *bufio.Writer
}

// Totals counts the writes so far by outcome.
type Totals struct{ Acknowledged, Failed, Unknown int }

// New returns an empty ledger for the given number of clients. If w is not nil, the ledger also
// writes every entry to w as a line of text.
func New(clients int, w io.Writer) *Ledger {
	l := &Ledger{table: Table, entries: make([][]Entry, clients)}
	if w != nil {
		l.file = bufio.NewWriter(w)
	}
	return l
}

// Record adds a write.
func (l *Ledger) Record(e Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries[e.Client] = append(l.entries[e.Client], e)
	switch e.Outcome {
	case Acknowledged:
		l.acked++
	case Failed:
		l.failed++
	default:
		l.unknown++
	}
	if l.file != nil {
		// A full disk must not stop the workload. Flush returns the error, because the bufio.Writer
		// keeps it.
		_, _ = l.file.WriteString(e.formatLine())
	}
}

// AddGuests adds clients that are guests. It returns the number of the first one.
func (l *Ledger) AddGuests(clients int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := len(l.entries)
	l.guests += clients
	l.entries = append(l.entries, make([][]Entry, clients)...)
	return first
}

// Flush writes the buffered lines to the ledger's file. It returns the first error of writing this
// file.
func (l *Ledger) Flush() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return nil
	}
	return l.file.Flush()
}

// Totals returns the counts so far.
func (l *Ledger) Totals() Totals {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Totals{l.acked, l.failed, l.unknown}
}

// LastAck returns when the latest acknowledgement came. It is 0 before the first one.
func (l *Ledger) LastAck() boottime.Instant {
	l.mu.Lock()
	defer l.mu.Unlock()
	var last boottime.Instant
	for _, entries := range l.entries {
		for i := len(entries) - 1; i >= 0; i-- {
			if entries[i].Outcome == Acknowledged {
				last = max(last, entries[i].Settled)
				break
			}
		}
	}
	return last
}

// LongestGap returns the longest time that one client waited for an acknowledgement. It considers
// gaps that ended after since and gaps that still last. If a client had no successful write before
// since, its gap begins at since. Guests (Writer.StartGuests) do not count.
func (l *Ledger) LongestGap(since boottime.Instant) time.Duration {
	now := boottime.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	var longest time.Duration
	for _, entries := range l.entries[:len(l.entries)-l.guests] {
		longest = max(longest, longestGap(entries, since, now))
	}
	return longest
}

func longestGap(entries []Entry, since, now boottime.Instant) time.Duration {
	longest, end := time.Duration(0), now
	for i := len(entries) - 1; i >= 0; i-- {
		if entries[i].Outcome != Acknowledged {
			continue
		}
		longest = max(longest, end.Sub(entries[i].Settled))
		if end = entries[i].Settled; end < since {
			return longest
		}
	}
	return max(longest, end.Sub(min(since, end)))
}

// AckedAfter counts the acknowledged writes that were sent after an instant. Writes of guests do
// not count.
func (l *Ledger) AckedAfter(since boottime.Instant) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	count := 0
	for _, entries := range l.entries[:len(l.entries)-l.guests] {
		for i := len(entries) - 1; i >= 0 && entries[i].Sent > since; i-- {
			if entries[i].Outcome == Acknowledged {
				count++
			}
		}
	}
	return count
}

// snapshot returns the entries so far. Nobody changes these entries afterwards.
func (l *Ledger) snapshot() [][]Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([][]Entry, len(l.entries))
	for i, entries := range l.entries {
		all[i] = entries[:len(entries):len(entries)]
	}
	return all
}
