// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// follow reads the stream of a server. Each call of the returned function waits for the next event
// with this name, and decodes its document. It returns false when the stream has ended.
func follow(t testing.TB, server *api.Server) func(name string, into any) bool {
	t.Helper()
	r, err := http.Get("http://" + server.Addr().String() + "/v1/stream")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Body.Close() })
	if r.StatusCode != 200 || r.Header.Get("Content-Type") != "text/event-stream" {
		t.Fatalf("got %s %v", r.Status, r.Header)
	}
	lines := bufio.NewScanner(r.Body)
	lines.Buffer(nil, 1<<20)
	return func(name string, into any) bool {
		for found := false; lines.Scan(); {
			data, is := strings.CutPrefix(lines.Text(), "data: ")
			if found && is {
				if err := json.Unmarshal([]byte(data), into); err != nil {
					t.Fatal(err)
				}
				return true
			}
			found = lines.Text() == "event: "+name
		}
		return false
	}
}

// Ensure a client gets the status at once, each change of the status, and new events of the members
// once. Ensure the stream ends when the server stops.
func TestStream(t *testing.T) {
	source := published(apitest.Primary())
	var records atomic.Pointer[[]events.Record]
	old, recent := events.Event{Member: "mdw", Kind: events.Opened}, events.Event{Member: "standby", Kind: events.Voted}
	records.Store(&[]events.Record{{Events: []events.Event{old}}})
	server := api.New(api.Config{
		Source: source, Now: func() cluster.Instant { return apitest.Now },
		Events: func() []events.Record { return *records.Load() },
	})
	if err := server.Serve(loopback(t)); err != nil {
		t.Fatal(err)
	}
	next := follow(t, server)
	var state api.Status
	var answers api.Summary
	if !next("status", &state) || state.Self.Name != "mdw" || !next("summary", &answers) || answers.Cluster != "demo" {
		t.Fatalf("got %+v and %+v", state, answers)
	}
	tick := apitest.Primary()
	tick.Tick++ // this alone is no change
	source.Publish(tick)
	source.Publish(apitest.Standby())
	records.Store(&[]events.Record{{Events: []events.Event{old, recent}}})
	var event events.Event
	if !next("event", &event) || event != recent {
		t.Errorf("got event %+v", event)
	}
	if !next("status", &state) || state.Self.Name != "standby" {
		t.Errorf("got %+v", state.Self)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := server.Close(ctx); err != nil {
		t.Error("a stream delays the end of the server:", err)
	}
	for next("status", &state) {
		t.Log("the last states")
	}
}

// Ensure a mistake in a document ends neither the supervisor nor the stream.
func TestStreamAfterPanic(t *testing.T) {
	source := published(apitest.Primary())
	var failed atomic.Bool
	server := open(t, api.Config{Source: source, Events: func() []events.Record {
		if !failed.Swap(true) {
			source.Publish(apitest.Standby())
			panic("a mistake")
		}
		return nil
	}})
	var state api.Status
	if next := follow(t, server); !next("status", &state) || state.Self.Name != "standby" {
		t.Errorf("got %+v", state.Self)
	}
}

// Ensure a client gets the stream although others read as many streams as the server allows.
func TestStreamForOneMore(t *testing.T) {
	server := open(t, api.Config{Source: published(apitest.Primary())})
	first := follow(t, server)
	for range 100 {
		follow(t, server)
	}
	if last := follow(t, server); !last("status", new(api.Status)) {
		t.Error("the last client gets nothing")
	}
	for first("status", new(api.Status)) {
		t.Log("the oldest stream still has states")
	}
}

// countingSource counts how often the server reads the snapshot.
type countingSource struct {
	*apitest.Source
	reads atomic.Int64
}

func (s *countingSource) Snapshot() *status.Snapshot {
	s.reads.Add(1)
	return s.Source.Snapshot()
}

// Ensure the server does nothing for the stream while nobody reads the stream.
func TestStreamWithoutReaders(t *testing.T) {
	source := &countingSource{Source: published(apitest.Primary())}
	server := open(t, api.Config{Source: source})
	r, err := http.Get("http://" + server.Addr().String() + "/v1/stream")
	if err != nil {
		t.Fatal(err)
	}
	for n := source.reads.Load(); source.reads.Load() < n+3; {
		<-time.After(time.Millisecond) // somebody reads, so the server looks for changes
	}
	r.Body.Close()
	deadline := time.Now().Add(10 * time.Second)
	for {
		before := source.reads.Load()
		<-time.After(500 * time.Millisecond)
		if source.reads.Load() == before {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("the server still looks for changes")
		}
	}
}

// BenchmarkHealthCheckWithConsoles sends one health check after the other while consoles follow the
// stream and the cluster changes all the time.
func BenchmarkHealthCheckWithConsoles(b *testing.B) {
	for _, consoles := range []int{0, 20} {
		b.Run(fmt.Sprintf("consoles=%d", consoles), func(b *testing.B) {
			source := published(apitest.Quorum())
			server := open(b, api.Config{Source: source})
			for range consoles {
				next := follow(b, server)
				go func() {
					for next("status", new(json.RawMessage)) {
						continue
					}
				}()
			}
			go changeOften(b.Context(), source)
			conn, err := net.Dial("tcp", server.Addr().String())
			if err != nil {
				b.Fatal(err)
			}
			defer conn.Close()
			answer, took := make([]byte, 8<<10), make([]time.Duration, 0, b.N)
			for b.Loop() {
				begun := time.Now()
				if _, err := conn.Write([]byte("OPTIONS /primary HTTP/1.1\r\nHost: x\r\n\r\n")); err != nil {
					b.Fatal(err)
				}
				if _, err := conn.Read(answer); err != nil {
					b.Fatal(err)
				}
				took = append(took, time.Since(begun))
			}
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2].Microseconds()), "median-µs")
			b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-µs")
		})
	}
}

// changeOften publishes another WAL position ten times a second.
func changeOften(ctx context.Context, source *apitest.Source) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for lsn := cluster.LSN(0x4000000); ; lsn += 1000 {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			source.Publish(quorumAt(lsn))
		}
	}
}

func quorumAt(lsn cluster.LSN) *status.Snapshot {
	s := apitest.Quorum()
	s.Postgres.LSN = lsn
	return s
}
