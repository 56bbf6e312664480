// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// idle opens connections from a loopback address and sends nothing.
func idle(t *testing.T, server *api.Server, from string, count int) []net.Conn {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	out := make([]net.Conn, count)
	for i := range out {
		conn, err := dialer.Dial("tcp", server.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		out[i] = conn
	}
	return out
}

// closed returns how many connections the server has closed. It waits until the first wanted
// connections are closed.
func closed(t *testing.T, conns []net.Conn, wanted int) int {
	t.Helper()
	ended := 0
	for i, conn := range conns {
		patience := time.Millisecond
		if i < wanted {
			patience = 30 * time.Second
		}
		_ = conn.SetReadDeadline(time.Now().Add(patience))
		_, err := conn.Read(make([]byte, 1))
		if timeout, ok := err.(net.Error); !ok || !timeout.Timeout() {
			ended++
		}
	}
	return ended
}

// TestIdleConnectionsOfOneAddress opens more connections than one address may have. The server must
// close the oldest connections and still answer requests.
func TestIdleConnectionsOfOneAddress(t *testing.T) {
	server := open(t, api.Config{Source: published(apitest.Primary())})
	elsewhere := idle(t, server, "127.0.0.2", 20)
	flood := idle(t, server, "127.0.0.1", 250)
	if got := raw(t, server, "GET /primary HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 200 OK") {
		t.Errorf("got %q", got)
	}
	if got := closed(t, flood, 51); got != 51 { // the server closed one more connection to make room for the request
		t.Errorf("%d connections were closed, want 51", got)
	}
	if got := closed(t, elsewhere, 0); got != 0 {
		t.Errorf("%d connections of another address were closed", got)
	}
}

// TestIdleConnectionsOfManyAddresses reaches the limit for all addresses together.
func TestIdleConnectionsOfManyAddresses(t *testing.T) {
	server := open(t, api.Config{Source: published(apitest.Primary())})
	var flood []net.Conn
	for i := range 11 {
		flood = append(flood, idle(t, server, fmt.Sprintf("127.0.1.%d", i+1), 100)...)
	}
	if got := raw(t, server, "GET /primary HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 200 OK") {
		t.Errorf("got %q", got)
	}
	if got := closed(t, flood, 101); got != 101 {
		t.Errorf("%d connections were closed, want 101", got)
	}
}

// held is a source that returns no snapshot until the test releases it.
type held struct {
	api.Source
	arrived, release chan struct{}
	holds            atomic.Bool
}

// openHeld starts a server whose requests are held. The first health check is not held, because it
// also looks whether the supervisor has started.
func openHeld(t *testing.T) (*api.Server, *held) {
	t.Helper()
	source := &held{Source: published(apitest.Primary()), arrived: make(chan struct{}), release: make(chan struct{})}
	server := open(t, api.Config{Source: source})
	conn := idle(t, server, "127.0.0.3", 1)[0]
	if _, err := io.WriteString(conn, "GET /primary HTTP/1.0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(conn); err != nil {
		t.Fatal(err)
	}
	source.holds.Store(true)
	return server, source
}

func (h *held) Snapshot() *status.Snapshot {
	if h.holds.Load() {
		h.arrived <- struct{}{}
		<-h.release
	}
	return h.Source.Snapshot()
}

// TestUnfinishedRequests fills all connections with requests whose bodies never come. The server
// must still answer a health check.
func TestUnfinishedRequests(t *testing.T) {
	server, source := openHeld(t)
	close(source.release)
	for i := range 10 {
		for _, conn := range idle(t, server, fmt.Sprintf("127.0.1.%d", i+1), 100) {
			if _, err := io.WriteString(conn, "GET /primary HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
			<-source.arrived
		}
	}
	go func() { <-source.arrived }()
	if got := raw(t, server, "GET /primary HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 200 OK") {
		t.Errorf("got %q", got)
	}
}

// TestOldestRequestIsCutOff sends as many simultaneous requests as one address may have
// connections. When another connection arrives, the server must close the oldest one and answer the
// other requests.
func TestOldestRequestIsCutOff(t *testing.T) {
	server, source := openHeld(t)
	busy := idle(t, server, "127.0.0.1", 200)
	for _, conn := range busy {
		if _, err := io.WriteString(conn, "GET /primary HTTP/1.0\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		<-source.arrived
	}
	more := idle(t, server, "127.0.0.1", 1)
	if closed(t, busy[:1], 1) != 1 || closed(t, more, 0) != 0 {
		t.Error("the server has not closed the oldest connection, but another one or none")
	}
	close(source.release)
	for i, conn := range busy[1:] {
		_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
		if got, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(got), "HTTP/1.0 200 OK") {
			t.Fatalf("connection %d: %.80q, %v", i, got, err)
		}
	}
}
