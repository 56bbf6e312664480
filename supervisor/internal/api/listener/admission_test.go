// SPDX-License-Identifier: Apache-2.0

package listener_test

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/listener"
)

// open serves a handler behind a guarded listener.
func open(t *testing.T, handler http.HandlerFunc) net.Listener {
	t.Helper()
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	guarded, err := listener.Guard(server, socket, nil, listener.NewWorkTurns(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(guarded) }()
	t.Cleanup(func() { _ = server.Close() })
	return guarded
}

func answerAtOnce(http.ResponseWriter, *http.Request) {}

// raw sends a request, and returns the first line of the response.
func raw(t *testing.T, server net.Listener, request string) string {
	t.Helper()
	conn := idle(t, server, "127.0.0.1", 1)[0]
	if _, err := io.WriteString(conn, request); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return line
}

// idle opens connections from a loopback address and sends nothing.
func idle(t *testing.T, server net.Listener, from string, count int) []net.Conn {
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
	server := open(t, answerAtOnce)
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
	server := open(t, answerAtOnce)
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

// held is a handler that does not answer until the test releases it.
type held struct{ arrived, release chan struct{} }

// openHeld starts a server whose requests are held.
func openHeld(t *testing.T) (net.Listener, held) {
	t.Helper()
	h := held{arrived: make(chan struct{}), release: make(chan struct{})}
	return open(t, func(http.ResponseWriter, *http.Request) {
		h.arrived <- struct{}{}
		<-h.release
	}), h
}

// TestUnfinishedRequests fills all connections with requests whose bodies never come. The server
// must still answer a health check.
func TestUnfinishedRequests(t *testing.T) {
	server, handler := openHeld(t)
	close(handler.release)
	for i := range 10 {
		for _, conn := range idle(t, server, fmt.Sprintf("127.0.1.%d", i+1), 100) {
			if _, err := io.WriteString(conn, "GET /primary HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
			<-handler.arrived
		}
	}
	go func() { <-handler.arrived }()
	if got := raw(t, server, "GET /primary HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 200 OK") {
		t.Errorf("got %q", got)
	}
}

// TestOldestRequestIsCutOff sends as many simultaneous requests as one address may have
// connections. When another connection arrives, the server must close the oldest one and answer the
// other requests.
func TestOldestRequestIsCutOff(t *testing.T) {
	server, handler := openHeld(t)
	busy := idle(t, server, "127.0.0.1", 200)
	for _, conn := range busy {
		if _, err := io.WriteString(conn, "GET /primary HTTP/1.0\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		<-handler.arrived
	}
	more := idle(t, server, "127.0.0.1", 1)
	if closed(t, busy[:1], 1) != 1 || closed(t, more, 0) != 0 {
		t.Error("the server has not closed the oldest connection, but another one or none")
	}
	close(handler.release)
	for i, conn := range busy[1:] {
		_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
		if got, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(got), "HTTP/1.0 200 OK") {
			t.Fatalf("connection %d: %.80q, %v", i, got, err)
		}
	}
}
