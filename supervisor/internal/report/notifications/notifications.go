// SPDX-License-Identifier: Apache-2.0

// Package notifications tells people about events of the cluster: by a webhook and by mail.
//
// Only the supervisor of the leader sends. The record of each member says which events a receiver
// knows about. So the next leader sends what the last one did not send. No leader waits for a
// receiver: the package only reads the snapshots of the loop.
package notifications

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Notifier sends the notifications of one supervisor. A nil Notifier sends none.
type Notifier struct {
	snapshot  atomic.Pointer[status.Snapshot]
	receivers []*receiver
}

// New returns a Notifier that has not started. It returns nil if nobody is to be notified. The
// function records returns what the members have recorded, and must not block.
func New(c *config.Notify, records func() []events.Record, log *slog.Logger) *Notifier {
	if c == nil {
		return nil
	}
	n := new(Notifier)
	add := func(name string, send func(context.Context, Event) error) {
		n.receivers = append(n.receivers, &receiver{
			name: name, send: send, log: log, degradedAfter: cluster.Span(c.DegradedAfter),
			snapshot: n.snapshot.Load, records: records, changed: make(chan struct{}, 1),
		})
	}
	if c.Mail != nil {
		add("mail", mailer{*c.Mail, c.CAFile, log}.send)
	}
	if c.Webhook != nil {
		add("webhook", webhook{*c.Webhook, c.CAFile}.send)
	}
	return n
}

// Run sends notifications until ctx ends.
func (n *Notifier) Run(ctx context.Context) {
	if n == nil {
		return
	}
	var running sync.WaitGroup
	for _, r := range n.receivers {
		running.Go(func() { r.run(ctx) })
	}
	running.Wait()
}

// OnTick takes the latest snapshot. It does not block.
func (n *Notifier) OnTick(s *status.Snapshot) {
	if n == nil {
		return
	}
	n.snapshot.Store(s)
	for _, r := range n.receivers {
		select {
		case r.changed <- struct{}{}:
		default:
		}
	}
}

// Notified returns what the receivers know, for the record of this member. It does not block.
func (n *Notifier) Notified() []cluster.Notified {
	if n == nil {
		return nil
	}
	var all []cluster.Notified
	for _, r := range n.receivers {
		if known := r.known.Load(); known != nil {
			all = append(all, *known)
		}
	}
	return all
}

// Warnings returns a sentence for each receiver that does not accept notifications. It does not
// block.
func (n *Notifier) Warnings() []string {
	if n == nil {
		return nil
	}
	var all []string
	for _, r := range n.receivers {
		if failure := r.failure.Load(); failure != nil {
			all = append(all, "notifications by "+r.name+" do not arrive: "+*failure)
		}
	}
	return all
}
