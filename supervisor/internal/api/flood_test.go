// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/floodtest"
)

func TestMain(m *testing.M) {
	if floodtest.Main() {
		return
	}
	os.Exit(m.Run())
}

// TestFlood ensures that the loop gets the processor while clients flood the REST interface. Here,
// a goroutine that sends itself bytes takes the place of the loop. If it has to wait for all
// clients at each step, it makes only a few steps until the flood ends.
func TestFlood(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // like pgvigild
	files := newAuthority(t).files(t, "m1")
	for _, c := range []struct {
		name    string
		tls     *api.TLS
		request []byte
	}{
		{"handshakes", &files, floodtest.ClientHello(t)},
		{"documents", nil, []byte("GET /metrics HTTP/1.0\r\n\r\n")},
		{"requests without a pause", nil, []byte(strings.Repeat("GET /primary HTTP/1.1\r\nHost: x\r\n\r\n", 50))},
		{"health checks without TLS", &files, []byte(strings.Repeat("GET /primary HTTP/1.1\r\nHost: x\r\n\r\n", 50))},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := open(t, api.Config{Source: published(apitest.Primary()), TLS: c.tls})
			const rounds = 5
			ended := floodtest.Start(t, "127.0.0.1", server.Addr().String(), rounds, c.request)
			steps := countSteps(t, ended)
			t.Logf("%d steps while each of %d clients was served %d times", steps, floodtest.Clients, rounds)
			// If each step had to wait for all clients, there would be about one step in a round.
			if steps < 3*rounds {
				t.Error("the flood delays everything else")
			}
		})
	}
}

// countSteps sends bytes over the network to itself, one after the other, until the flood has
// ended.
func countSteps(t *testing.T, ended <-chan error) (steps int) {
	t.Helper()
	l := loopback(t)
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			_, _ = io.Copy(conn, conn)
			conn.Close()
		}
	}()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	one := make([]byte, 1)
	tick := time.NewTicker(time.Millisecond) // the loop is idle most of the time, too
	defer tick.Stop()
	for ; ; steps++ {
		select {
		case err := <-ended:
			if err != nil {
				t.Fatal(err)
			}
			return steps
		case <-tick.C:
		}
		if _, err := conn.Write(one); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(one); err != nil {
			t.Fatal(err)
		}
	}
}
