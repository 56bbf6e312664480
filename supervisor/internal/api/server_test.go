// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// open starts a server on a free loopback port. The server runs until the test ends.
func open(t testing.TB, c api.Config) *api.Server {
	t.Helper()
	if c.Now == nil {
		c.Now = func() cluster.Instant { return apitest.Now }
	}
	s := api.New(c)
	if err := s.Serve(loopback(t)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := s.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return s
}

func loopback(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func published(snap *status.Snapshot) *apitest.Source {
	source := &apitest.Source{}
	source.Publish(snap)
	return source
}

// TestHAProxyCheck sends the health check of HAProxy's "option httpchk OPTIONS /master".
func TestHAProxyCheck(t *testing.T) {
	source := published(apitest.Primary())
	server := open(t, api.Config{Source: source})
	if got := raw(t, server, "OPTIONS /master HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 200 OK") {
		t.Errorf("got %q", got)
	}
	if got := raw(t, server, "OPTIONS /replica HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 503 ") {
		t.Errorf("got %q", got)
	}
	if got := raw(t, server, "OPTIONS * HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 404 ") {
		t.Errorf("got %q", got)
	}
	if got := raw(t, server, "GET /primary HTTP/1.1\r\nHost: x\r\nX: "+strings.Repeat("x", 64<<10)+"\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 431 ") {
		t.Errorf("got %.80q", got)
	}
}

func raw(t *testing.T, server *api.Server, request string) string {
	t.Helper()
	conn, err := net.Dial("tcp", server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, request); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return line
}

// TestManyAtOnce reads every document while the snapshots change. Run it with -race.
func TestManyAtOnce(t *testing.T) {
	source := published(apitest.Primary())
	server := open(t, api.Config{Source: source})
	paths := append(healthPaths(), "/patroni", "/cluster", "/metrics", "/v1/status", "/v1/why")
	var readers sync.WaitGroup
	for i := range 8 {
		readers.Go(func() {
			for j := range 100 {
				ask(server, http.MethodGet, paths[(i+j)%len(paths)])
			}
		})
	}
	snapshots := []*status.Snapshot{apitest.Standby(), apitest.Primary()}
	for i := range 1000 {
		source.Publish(snapshots[i%2])
	}
	readers.Wait()
}

// Ensure an early health check waits for the first snapshot. Ensure the answer is negative if no
// snapshot arrives in time.
func TestEarlyCheckWaitsForSnapshot(t *testing.T) {
	ready, source := make(chan struct{}), published(nil)
	server := open(t, api.Config{Source: source, Ready: ready})
	answer := make(chan string)
	go func() { answer <- raw(t, server, "OPTIONS /primary HTTP/1.0\r\n\r\n") }()
	select {
	case got := <-answer:
		t.Errorf("answered before anything was known: %q", got)
	case <-time.After(50 * time.Millisecond):
	}
	source.Publish(apitest.Primary())
	close(ready)
	if got := <-answer; !strings.HasPrefix(got, "HTTP/1.0 200 ") {
		t.Errorf("got %q", got)
	}
	never := open(t, api.Config{Source: published(nil), Ready: make(chan struct{})})
	if got := raw(t, never, "OPTIONS /primary HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 503 ") {
		t.Errorf("got %q", got)
	}
}

// Ensure no health check says "no" only because the supervisor starts slowly, and none says "yes"
// before PostgreSQL has been observed.
func TestSlowStart(t *testing.T) {
	t.Parallel()
	observed := apitest.Primary()
	early := *observed
	early.Postgres = nil
	for name, c := range map[string]struct {
		hold core.Hold
		// then is the snapshot that arrives late. Without one, the time passes until after.
		then       *status.Snapshot
		after      cluster.Instant
		path, want string
	}{
		"primary":         {hold: observed.Hold, then: observed, path: "/primary", want: "200"},
		"primary is gone": {hold: observed.Hold, then: apitest.Standby(), path: "/primary", want: "503"},
		"leadership ends": {hold: observed.Hold, after: observed.Hold.Deadline, path: "/primary", want: "503"},
		"standby":         {then: apitest.Standby(), path: "/replica", want: "200"},
		"never observed":  {after: observed.At.Add(3600 * cluster.Second), path: "/replica", want: "503"},
	} {
		t.Run(name, func(t *testing.T) {
			var now, looks atomic.Int64
			now.Store(int64(observed.At))
			source := published(&early)
			server := api.New(api.Config{
				Source: source, Start: api.Start{Hold: c.hold, Until: observed.At.Add(3600 * cluster.Second)},
				Now: func() cluster.Instant {
					switch n := looks.Add(1); {
					case n == 5 && c.then != nil:
						source.Publish(c.then)
					case n == 5:
						now.Store(int64(c.after))
					}
					return cluster.Instant(now.Load())
				},
			})
			answer := httptest.NewRecorder()
			server.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodOptions, c.path, nil))
			if got := strconv.Itoa(answer.Code); got != c.want || looks.Load() < 5 {
				t.Errorf("got %s after %d looks at the clock, want %s after 5 or more", got, looks.Load(), c.want)
			}
		})
	}
}

// BenchmarkPrimary sends health checks over kept-alive connections. Client and server share the
// machine.
func BenchmarkPrimary(b *testing.B) {
	for _, method := range []string{http.MethodGet, http.MethodOptions} {
		b.Run(method, func(b *testing.B) {
			server := open(b, api.Config{Source: published(apitest.Primary())})
			request := fmt.Appendf(nil, "%s /primary HTTP/1.1\r\nHost: x\r\n\r\n", method)
			b.SetParallelism(32)
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) { askAgain(b, pb, server.Addr().String(), request) })
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "req/s")
		})
	}
}

func askAgain(b *testing.B, pb *testing.PB, address string, request []byte) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		b.Error(err)
		return
	}
	defer conn.Close()
	answer := make([]byte, 8<<10)
	for pb.Next() {
		if _, err := conn.Write(request); err != nil {
			b.Error(err)
			return
		}
		// The server writes the small answer at once, so one read returns all of it.
		if n, err := conn.Read(answer); err != nil || !strings.HasPrefix(string(answer[:n]), "HTTP/1.1 200") {
			b.Errorf("%v: %q", err, answer[:n])
			return
		}
	}
}
