// SPDX-License-Identifier: Apache-2.0

package logging

import (
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/journal"
)

const (
	// spoolLength is how many entries may wait for the journal.
	spoolLength = 1000
	// flushPatience is how long a program that ends waits for the journal.
	flushPatience = time.Second
)

// sender is the type of journal.Send.
type sender func(message string, p journal.Priority, fields map[string]string) error

// spool sends entries to the journal. Callers never wait, because a journal that hangs must not
// cost the leadership. Entries that do not fit into the queue are counted and lost.
type spool struct {
	send    sender
	entries chan entry
	lost    atomic.Int64
}

type entry struct {
	message  string
	priority journal.Priority
	fields   map[string]string
	// written is nil for an ordinary entry. If written is not nil, no entry is sent. Instead,
	// written is closed when all earlier entries were written.
	written chan struct{}
}

// newSpool starts a goroutine that sends entries. The goroutine never ends, because a service logs
// until it ends.
func newSpool(send sender) *spool {
	s := &spool{send: send, entries: make(chan entry, spoolLength)}
	go s.sendEntries()
	return s
}

func (s *spool) addEntry(e entry) {
	select {
	case s.entries <- e:
	default:
		s.lost.Add(1)
	}
}

// sendEntries sends the entries. If the journal refuses an entry, sendEntries writes it to standard
// error.
func (s *spool) sendEntries() {
	for e := range s.entries {
		if e.written != nil {
			close(e.written)
			continue
		}
		if lost := s.lost.Swap(0); lost > 0 {
			e.message += fmt.Sprintf(" (%d entries before this one are lost)", lost)
		}
		if err := s.send(e.message, e.priority, e.fields); err != nil {
			fmt.Fprintln(os.Stderr, e.message)
		}
	}
}

// flush waits until all earlier entries are written. If the journal hangs, flush gives up after
// flushPatience.
func (s *spool) flush() {
	patience := time.After(flushPatience)
	written := make(chan struct{})
	select {
	case s.entries <- entry{written: written}:
	case <-patience:
		return
	}
	select {
	case <-written:
	case <-patience:
	}
}
