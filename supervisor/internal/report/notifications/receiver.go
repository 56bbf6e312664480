// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

const (
	// attemptTimeout limits one attempt to send a notification.
	attemptTimeout = 10 * time.Second
	// minRetryWait and maxRetryWait bound the pause after a failed attempt. The pause doubles with
	// every failure.
	minRetryWait, maxRetryWait = time.Second, time.Minute
	// giveUpAfter is how long a notification is sent again and again.
	giveUpAfter = time.Hour
	// recordsTimeout is how long a notification waits for the records of the members. recheckInterval
	// is the time between two looks at the records.
	recordsTimeout  = 5 * time.Second
	recheckInterval = 500 * time.Millisecond
)

// receiver sends notifications to one receiver, one after the other.
type receiver struct {
	name          string
	send          func(context.Context, Event) error
	log           *slog.Logger
	degradedAfter cluster.Span
	// snapshot returns the latest snapshot. changed receives a value when there is a new one.
	snapshot func() *status.Snapshot
	changed  chan struct{}
	// records returns what the members have recorded.
	records func() []events.Record
	// waitingFor is the ID of the event that waits for these records, and waitingSince is the
	// beginning.
	waitingFor   string
	waitingSince time.Time
	// known is what the receiver knows. It is nil before the first snapshot with records.
	known atomic.Pointer[cluster.Notified]
	// failure says why the receiver does not accept notifications. It is nil if it does.
	failure atomic.Pointer[string]
}

func (r *receiver) run(ctx context.Context) {
	var now redundancy
	recheck := time.NewTimer(0)
	defer recheck.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.changed:
		case <-recheck.C:
		}
		s := r.snapshot()
		if s == nil || s.View == nil {
			continue
		}
		known := cluster.Notified{Receiver: r.name}
		if before := r.known.Load(); before != nil {
			known = *before
		}
		known = newest(s, known)
		if !s.Leads() {
			now = redundancy{}
			r.failure.Store(nil)
			r.remember(known)
			continue
		}
		now.update(s)
		event, after, due := nextEvent(s, r.records(), known, now, r.degradedAfter)
		if due && r.mayWait(event) {
			recheck.Reset(recheckInterval)
			continue
		}
		if !due || r.deliver(ctx, event) {
			r.remember(after)
		}
	}
}

// mayWait reports whether an event should wait until the members have published what they know.
func (r *receiver) mayWait(e Event) bool {
	if r.waitingFor != e.ID {
		r.waitingFor, r.waitingSince = e.ID, time.Now()
	}
	return e.incomplete && time.Since(r.waitingSince) < recordsTimeout
}

// remember stores what the receiver knows. A receiver that knows nothing yet is left out.
func (r *receiver) remember(n cluster.Notified) {
	if before := r.known.Load(); n.Epoch != 0 && (before == nil || *before != n) {
		r.known.Store(&n)
	}
}

// deliver sends an event until the receiver accepts it. It gives up after giveUpAfter. It returns
// false if this member does not lead any more. The next leader then sends the event.
func (r *receiver) deliver(ctx context.Context, e Event) bool {
	began := time.Now()
	for wait := minRetryWait; ; wait = min(2*wait, maxRetryWait) {
		err := r.attempt(ctx, e)
		if err == nil {
			r.failure.Store(nil)
			r.log.Info("notification sent", "receiver", r.name, "event", e.Kind, "id", e.ID)
			return true
		}
		text := err.Error()
		r.failure.Store(&text)
		if time.Since(began) > giveUpAfter {
			r.log.Error("notification given up", "receiver", r.name, "event", e.Kind, "id", e.ID, "error", err)
			return true
		}
		r.log.Warn("notification not sent", "receiver", r.name, "event", e.Kind, "id", e.ID, "error", err,
			"next_attempt_in", wait.String())
		if !sleep.WithContext(ctx, wait) || !r.snapshot().Leads() {
			r.failure.Store(nil)
			return false
		}
	}
}

func (r *receiver) attempt(ctx context.Context, e Event) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	return r.send(ctx, e)
}
