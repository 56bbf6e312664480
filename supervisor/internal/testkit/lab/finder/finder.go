// SPDX-License-Identifier: Apache-2.0

// Package finder connects clients of the tests to the primary of a cluster without using much of
// the machine's processor time.
//
// A client that tries one server after the other makes PostgreSQL start a process for each attempt.
// On a small machine this takes 15 ms or more. So a few clients that look for a primary can use up
// both processors in the middle of a failover. A Finder keeps one session open on each server
// instead. In these sessions it asks which server accepts writes.
package finder

import (
	"context"
	"crypto/tls"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

const (
	// searchTimeout is how long one search waits for servers that do not answer. The queries to
	// these servers continue in the background.
	searchTimeout = 50 * time.Millisecond
	// retryInterval is the time between two attempts to open a session on the same server.
	retryInterval = 50 * time.Millisecond
	// loginTimeout is how long a busy server may take to open a session. A server that hangs delays
	// nobody, because the other servers are asked at the same time.
	loginTimeout = time.Second
)

var errNotWritable = errors.New("no server takes writes")

// Finder connects to the server that accepts writes. Several goroutines may use it.
type Finder struct {
	config   *pgx.ConnConfig
	sessions []*serverSession
}

// New returns a Finder for the servers of a configuration. The caller must call Close.
func New(config *pgx.ConnConfig) *Finder {
	f := &Finder{config: config}
	if len(config.Fallbacks) == 0 {
		return f // with only one address, the server behind it is the only choice
	}
	f.addServer(config.Host, config.Port, config.TLSConfig)
	for _, server := range config.Fallbacks {
		f.addServer(server.Host, server.Port, server.TLSConfig)
	}
	return f
}

func (f *Finder) addServer(host string, port uint16, tls *tls.Config) {
	config := f.config.Copy()
	config.Host, config.Port, config.TLSConfig, config.Fallbacks = host, port, tls, nil
	config.ConnectTimeout = max(config.ConnectTimeout, loginTimeout)
	f.sessions = append(f.sessions, &serverSession{config: config})
}

// Connect opens a connection to the server that accepts writes now. It returns an error if there is
// none.
func (f *Finder) Connect(ctx context.Context) (*pgx.Conn, error) {
	if len(f.sessions) == 0 {
		return pgx.ConnectConfig(ctx, f.config.Copy())
	}
	writable := make(chan *pgx.ConnConfig, len(f.sessions))
	for _, s := range f.sessions {
		go func() { writable <- s.configIfWritable() }()
	}
	over := time.NewTimer(searchTimeout)
	defer over.Stop()
	for range f.sessions {
		select {
		case config := <-writable:
			if config != nil {
				return pgx.ConnectConfig(ctx, config.Copy())
			}
		case <-over.C:
			return nil, errNotWritable
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return nil, errNotWritable
}

// ConnectWithRetry calls Connect again and again until it succeeds or ctx ends.
func (f *Finder) ConnectWithRetry(ctx context.Context) (*pgx.Conn, error) {
	for {
		conn, err := f.Connect(ctx)
		if err == nil {
			return conn, nil
		}
		if !sleep.WithContext(ctx, retryInterval) {
			return nil, err
		}
	}
}

// Close closes the sessions.
func (f *Finder) Close() {
	for _, s := range f.sessions {
		s.mu.Lock()
		s.closeSession()
		s.mu.Unlock()
	}
}

// serverSession is the open session on one server.
type serverSession struct {
	config      *pgx.ConnConfig
	mu          sync.Mutex
	conn        *pgx.Conn
	lastAttempt time.Time
}

// configIfWritable returns how to connect to the server if the server accepts writes. Otherwise it
// returns nil. It also returns nil if an earlier query to this server has no answer yet.
func (s *serverSession) configIfWritable() *pgx.ConnConfig {
	if !s.mu.TryLock() {
		return nil
	}
	defer s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), s.config.ConnectTimeout)
	defer cancel()
	if s.conn == nil && !s.openSession(ctx) {
		return nil
	}
	var standby bool
	if err := s.conn.QueryRow(ctx, "select pg_is_in_recovery()").Scan(&standby); err != nil {
		s.closeSession()
		return nil
	}
	if standby {
		return nil
	}
	return s.config
}

func (s *serverSession) openSession(ctx context.Context) bool {
	if time.Since(s.lastAttempt) < retryInterval {
		return false
	}
	config := s.config.Copy()
	config.ValidateConnect = nil // also accept a connection to a standby
	conn, err := pgx.ConnectConfig(ctx, config)
	s.lastAttempt = time.Now()
	if err != nil {
		return false
	}
	s.conn = conn
	return true
}

func (s *serverSession) closeSession() {
	if s.conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	_ = s.conn.Close(ctx)
	s.conn = nil
}
