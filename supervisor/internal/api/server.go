// SPDX-License-Identifier: Apache-2.0

// Package api serves the REST interface of the supervisor: health checks for load balancers,
// documents for Patroni's clients under Patroni's paths, metrics, pgvigil's own documents under
// /v1, and the requests of operators.
//
// The handlers read an immutable snapshot. They never call PostgreSQL, the DCS or a plugin, so none
// of these can block a health check. Only the handlers for requests of operators wait for something
// else: they pass the request to the loop, with a deadline.
package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/listener"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Source returns the latest snapshot, or nil before the first snapshot. The server calls it for
// each request, so it must not block.
type Source interface {
	Snapshot() *status.Snapshot
}

// Config contains the settings of a Server and what the Server depends on.
type Config struct {
	// Ready is closed when there is something to report. Requests wait until then, but at most for
	// readyTimeout. With nil, requests do not wait.
	Ready <-chan struct{}
	// Start says how long health checks wait after that.
	Start Start
	// Source and Operator connect the server with the supervisor: Source shows the loop's state,
	// and Operator takes requests.
	Source   Source
	Operator Operations
	// Hindrances returns what a restart in place of this member's primary would interrupt or lose.
	// For a standby, it returns what a new copy of the data would destroy. It may be nil.
	Hindrances func() []core.Hindrance
	// Settings takes changes of the PostgreSQL parameters for the whole cluster.
	Settings status.SettingsKeeper
	// Events returns what the members have recorded about changes of the leader. It must not block.
	// With nil, there are no records.
	Events func() []events.Record
	// Auth says who may make changes. With the zero value, changes are accepted only at the Unix
	// socket.
	Auth Auth
	// TLS names the certificates for HTTPS. With nil, the server uses plain HTTP.
	TLS *TLS
	// PlainText lists the services of this host that send plain text over the network.
	PlainText []string
	// Certificates returns until when the certificate in each file of this host is valid. It must not
	// block. It may be nil.
	Certificates func() map[string]time.Time
	// Secrets returns which secrets the supervisor uses. It may be nil.
	Secrets func() Secrets
	// Log receives the errors that no caller sees, such as failed TLS handshakes and certificates
	// that cannot be read again.
	Log *slog.Logger
	// Now reads CLOCK_BOOTTIME. With nil, the server reads the real clock.
	Now func() cluster.Instant
}

// readyTimeout is less than the two seconds that load balancers should wait for a health check.
const readyTimeout = 1500 * time.Millisecond

// Limits for one connection. writeTimeout is longer than operationWait, because a response may wait
// for the end of a switchover.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second
	writeTimeout      = operationWait + 10*time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 16 << 10
)

// Server is the HTTP server of one supervisor. It is also an http.Handler.
type Server struct {
	config     Config
	routes     map[string]*route
	cachedView atomic.Pointer[view]
	observed   atomic.Bool // health checks no longer wait
	submitSlot chan struct{}
	attempts   failedLogins
	// turns limit the expensive work, and requestTurns limit all requests.
	turns, requestTurns *listener.Turns
	streams             *streams
	disks               disks
	server              *http.Server
	listener            net.Listener
}

// New returns a server that does not listen yet.
func New(c Config) *Server {
	if c.Now == nil {
		c.Now = func() cluster.Instant { return cluster.Instant(deadman.BootNow()) }
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		config: c, submitSlot: make(chan struct{}, 1), streams: newStreams(),
		turns: listener.NewWorkTurns(), requestTurns: listener.NewRequestTurns(),
	}
	s.routes = s.buildRoutes()
	return s
}

// Serve starts to serve at an open listener, until Close. It returns an error if the certificates
// cannot be used.
func (s *Server) Serve(socket net.Listener) error {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	s.server = &http.Server{
		Handler:                      s,
		DisableGeneralOptionsHandler: true,
		ReadHeaderTimeout:            readHeaderTimeout,
		ReadTimeout:                  readTimeout,
		WriteTimeout:                 writeTimeout,
		IdleTimeout:                  idleTimeout,
		MaxHeaderBytes:               maxHeaderBytes,
		Protocols:                    protocols,
		ConnContext:                  withPeerUID,
		ErrorLog:                     slog.NewLogLogger(s.config.Log.Handler(), slog.LevelDebug),
	}
	s.server.RegisterOnShutdown(s.streams.close)
	var err error
	if s.listener, err = listener.Guard(s.server, socket, s.config.TLS.certificates(), s.turns, s.config.Log); err != nil {
		return errors.Join(err, socket.Close())
	}
	go s.serveConnections()
	return nil
}

func (s *Server) serveConnections() {
	if s.config.Ready != nil {
		select {
		case <-s.config.Ready:
		case <-time.After(readyTimeout):
		}
	}
	if err := s.server.Serve(s.listener); !errors.Is(err, http.ErrServerClosed) {
		s.config.Log.Error("api port is not served any more", "error", err)
	}
}

// Addr returns the address of the listener.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Close stops listening and waits until the running requests have ended. When ctx ends, Close
// closes their connections.
func (s *Server) Close(ctx context.Context) error {
	if err := s.server.Shutdown(ctx); err != nil {
		return errors.Join(fmt.Errorf("api shutdown: %w", err), s.server.Close())
	}
	return nil
}
