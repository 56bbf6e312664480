// SPDX-License-Identifier: Apache-2.0

package register

import (
	"fmt"
	"math"
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// Kind is the kind of an operation.
type Kind byte

// These are the kinds of operations.
const (
	// Read returns the value.
	Read Kind = 'r'
	// Write sets the value to New.
	Write Kind = 'w'
	// Swap sets the value to New if the value is Old.
	Swap Kind = 'c'
)

// Operation is what one client did with one row.
type Operation struct {
	Client   int
	Key      int64
	Kind     Kind
	Old, New int64
	// Value is the value of the row before the operation, as the server answered. It means nothing
	// if the operation is open.
	Value int64
	// Open says that it is unknown whether the operation took effect. It may still take effect at
	// any later time.
	Open          bool
	Sent, Settled boottime.Instant
}

func (o Operation) String() string {
	outcome := fmt.Sprintf("found %d", o.Value)
	if o.Open {
		outcome = "outcome unknown"
	}
	return fmt.Sprintf(
		"%d..%d client %d %c row %d old %d new %d: %s",
		o.Sent,
		o.Settled,
		o.Client,
		o.Kind,
		o.Key,
		o.Old,
		o.New,
		outcome,
	)
}

// returnTime returns when the operation was over. An open operation is never over.
func (o Operation) returnTime() int64 {
	if o.Open {
		return math.MaxInt64
	}
	return int64(o.Settled)
}

// History contains what all clients did. Several goroutines may use it.
type History struct {
	mu         sync.Mutex
	operations []Operation
	open       int
}

// Record adds an operation.
func (h *History) Record(o Operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations = append(h.operations, o)
	if o.Open {
		h.open++
	}
}

// Size returns the number of operations so far, and how many of them are open.
func (h *History) Size() (all, open int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.operations), h.open
}
