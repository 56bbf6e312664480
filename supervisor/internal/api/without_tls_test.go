// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
)

// TestHealthChecksWithoutTLS lists what a port with TLS answers over plain HTTP.
func TestHealthChecksWithoutTLS(t *testing.T) {
	a := newAuthority(t)
	const needsTLS, needsCertificate = "use https://", "a client certificate"
	for _, c := range []struct {
		verify  api.Verify
		request string
		code    int
		body    string
	}{
		{api.VerifyNone, "OPTIONS /master", 200, ""},
		{api.VerifyNone, "GET /primary", 200, ""},
		{api.VerifyNone, "HEAD /replica?lag=16MB", 503, ""},
		{api.VerifyNone, "GET /liveness", 200, ""},
		{api.VerifyNone, "GET /replica?lag=much", 400, "is not a size"},
		{api.VerifyNone, "POST /primary", 426, needsTLS},
		{api.VerifyNone, "POST /switchover", 426, needsTLS},
		{api.VerifyNone, "GET /patroni", 426, needsTLS},
		{api.VerifyNone, "GET /metrics", 426, needsTLS},
		{api.VerifyNone, "GET /ui/", 426, needsTLS},
		{api.VerifyNone, "GET /primari", 426, needsTLS},
		{api.VerifyOptional, "GET /primary", 200, ""},
		{api.VerifyRequired, "GET /primary", 426, needsCertificate},
		{api.VerifyRequired, "GET /liveness", 426, needsCertificate},
	} {
		files := a.files(t, "server")
		files.Verify = c.verify
		server := open(t, api.Config{Source: published(apitest.Primary()), TLS: &files, Auth: api.Auth{Verify: c.verify}})
		method, path, _ := strings.Cut(c.request, " ")
		request, err := http.NewRequestWithContext(t.Context(), method, fmt.Sprintf("http://%s%s", server.Addr(), path), nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := a.client(t, false).Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || answer.StatusCode != c.code || !strings.Contains(string(body), c.body) || c.body == "" && len(body) > 0 {
			t.Errorf("%s with verify %s: got %s, %q, %v", c.request, c.verify, answer.Status, body, err)
		}
	}
}

// starvedListener fails once, as if the process had no free file descriptor.
type starvedListener struct {
	net.Listener
	failed atomic.Bool
}

func (l *starvedListener) Accept() (net.Conn, error) {
	if !l.failed.Swap(true) {
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	return l.Listener.Accept()
}

// TestAcceptsAgain ensures that a port with TLS outlives a short lack of file descriptors.
func TestAcceptsAgain(t *testing.T) {
	a := newAuthority(t)
	files := a.files(t, "server")
	server := api.New(api.Config{Source: published(nil), TLS: &files})
	if err := server.Serve(&starvedListener{Listener: loopback(t)}); err != nil {
		t.Fatal(err)
	}
	client := a.client(t, false)
	client.Timeout = time.Minute
	if got := code(client.Get(fmt.Sprintf("https://%s/primary", server.Addr()))); got != 503 {
		t.Errorf("got %d", got)
	}
	if err := server.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
