// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// published returns complete records of m1 and m2.
func published() []events.Record {
	opened := events.Event{Member: "m1", Epoch: 3, Kind: events.Opened}
	return []events.Record{{Member: "m1", Epoch: 3, Events: []events.Event{opened}}, {Member: "m2", Epoch: 3}}
}

// TestWaitForRecords ensures that a notification waits until all members have published what they
// know, and that it is sent without their records after a while.
func TestWaitForRecords(t *testing.T) {
	for _, answers := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			var known atomic.Bool
			sent := make(chan time.Time, 10)
			s := leader()
			s.View.Members[1].Value.Notified = []cluster.Notified{{Receiver: "mail", Epoch: 2}}
			r := &receiver{
				name: "mail", snapshot: func() *status.Snapshot { return s }, changed: make(chan struct{}, 1),
				log: slog.New(slog.DiscardHandler), degradedAfter: cluster.Second,
				send: func(context.Context, Event) error { sent <- time.Now(); return nil },
				records: func() []events.Record {
					if known.Load() {
						return published()
					}
					return published()[:1]
				},
			}
			began := time.Now()
			go r.run(t.Context())
			if answers {
				time.AfterFunc(time.Second, func() { known.Store(true) })
			}
			waited := (<-sent).Sub(began)
			if waited < time.Second || waited > recordsTimeout+recheckInterval || answers != (waited < recordsTimeout) {
				t.Errorf("with the records of all members %t: waited for %s", answers, waited)
			}
		})
	}
}

// TestFormerLeaderDoesNotWarn ensures that a member only warns about a receiver while it leads.
func TestFormerLeaderDoesNotWarn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := leader()
		s.Hold = core.Hold{}
		r := &receiver{snapshot: func() *status.Snapshot { return s }, changed: make(chan struct{}, 1)}
		failure := "no answer"
		r.failure.Store(&failure)
		go r.run(t.Context())
		r.changed <- struct{}{}
		synctest.Wait()
		if r.failure.Load() != nil {
			t.Error("a former leader still warns")
		}
	})
}

// TestNextLeaderContinues ensures that a notification is repeated while the receiver refuses it,
// that a former leader stops sending it, and that the next leader sends it.
func TestNextLeaderContinues(t *testing.T) {
	var away atomic.Bool
	away.Store(true)
	ids, refused := make(chan string, 10), make(chan struct{}, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if away.Load() {
			w.WriteHeader(http.StatusBadGateway)
			refused <- struct{}{}
			return
		}
		var e Event
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
			t.Error(err)
		}
		ids <- e.ID
	}))
	t.Cleanup(server.Close)
	start := func() *Notifier {
		n := New(&config.Notify{Webhook: &config.Webhook{URL: config.Secret(server.URL)}}, published, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); n.Run(ctx) }()
		t.Cleanup(func() { cancel(); <-ended })
		return n
	}

	s := leader()
	s.View.Members[1].Value.Notified = []cluster.Notified{{Receiver: "webhook", Epoch: 2}}
	first := start()
	first.OnTick(s)
	<-refused
	<-refused
	if w := first.Warnings(); len(w) != 1 || !strings.Contains(w[0], "502") {
		t.Errorf("warnings %q", w)
	}
	demoted := *s
	demoted.Hold = core.Hold{}
	first.OnTick(&demoted)
	away.Store(false)

	second := start()
	second.OnTick(s)
	if id := <-ids; id != "demo/3" {
		t.Errorf("got %s", id)
	}
	for len(second.Notified()) == 0 { // the receiver has answered, so this ends at once
		second.OnTick(s)
	}
	if got := second.Notified()[0]; got.Epoch != 3 {
		t.Errorf("the receiver knows %+v", got)
	}
	select {
	case id := <-ids:
		t.Errorf("also got %s", id)
	default:
	}
}
