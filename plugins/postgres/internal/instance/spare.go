// SPDX-License-Identifier: Apache-2.0

package instance

import (
	"context"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// Spare keeps the session of the last call for the next one. PostgreSQL starts a process for
// each session. This takes 15 ms or more on a small machine, and a failover makes several calls in
// a row. The zero value is ready for use.
type Spare struct {
	mu     sync.Mutex
	conn   *session.Conn
	server datadir.Postmaster
}

// Connect returns the session that an earlier call left, or opens a new one. The caller must call
// Close.
func (s *Spare) Connect(ctx context.Context, c *config.Config) (*Session, error) {
	if m, err := Find(c); err == nil {
		if conn := s.takeSession(ctx, m); conn != nil {
			return &Session{Conn: conn, Config: c, Server: m, spare: s}, nil
		}
	}
	i, err := Open(ctx, c)
	if err == nil {
		i.spare = s
	}
	return i, err
}

// Use calls f with a session, for a short time. If the server accepts no session, Use does nothing:
// the observer reports that.
func (s *Spare) Use(ctx context.Context, c *config.Config, f func(context.Context, *Session) error) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if i, err := s.Connect(ctx, c); err == nil {
		defer i.Close()
		return f(ctx, i)
	}
	return nil
}

// takeSession returns the session if it is a session of this server and still works. Otherwise it
// returns nil.
func (s *Spare) takeSession(ctx context.Context, server datadir.Postmaster) *session.Conn {
	s.mu.Lock()
	conn, known := s.conn, s.server
	s.conn = nil
	s.mu.Unlock()
	if conn == nil || known.Process() == server.Process() && conn.IsStillUsable(ctx) {
		return conn
	}
	conn.Close()
	return nil
}

// keepSession keeps a session that is not needed any more. If the session cannot be kept,
// keepSession closes it.
func (s *Spare) keepSession(server datadir.Postmaster, conn *session.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil || !conn.IsReusable() {
		conn.Close()
		return
	}
	s.conn, s.server = conn, server
}

// Close closes the kept session. So the next call opens a session with the configuration
// that is in force then.
func (s *Spare) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}
