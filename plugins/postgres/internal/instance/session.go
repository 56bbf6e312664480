// SPDX-License-Identifier: Apache-2.0

// Package instance reaches the running server of this host: it opens sessions, reloads the server,
// and finds out what its processes wait for.
package instance

import (
	"context"
	"errors"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
)

// ErrNotRunning says that no server runs in the data directory.
var ErrNotRunning = errors.New("PostgreSQL is not running")

// Find returns the running server, or ErrNotRunning.
func Find(c *config.Config) (datadir.Postmaster, error) {
	m, running, err := datadir.FindPostmaster(c.DataDir)
	if err == nil && !running {
		err = ErrNotRunning
	}
	return m, err
}

// Session is a session on the running server, for the length of one call.
type Session struct {
	*session.Conn
	// Config is the configuration with which the call began.
	Config *config.Config
	// Server is the postmaster of the session.
	Server datadir.Postmaster
	spare  *Spare // where Close keeps the session; nil if Close ends the session
}

// Open opens a session on the running server. The caller must call Close.
func Open(ctx context.Context, c *config.Config) (*Session, error) {
	m, err := Find(c)
	if err != nil {
		return nil, err
	}
	conn, err := session.ConnectLocal(ctx, c, m.Address, 0)
	if err != nil {
		return nil, err
	}
	return &Session{Conn: conn, Config: c, Server: m}, nil
}

// Close ends the session, or keeps it for the next call.
func (i *Session) Close() {
	if i.spare == nil {
		i.Conn.Close()
		return
	}
	i.spare.keepSession(i.Server, i.Conn)
}

// Poll calls f until f is done or fails, or until ctx ends. The first pause between two
// calls is step. Later pauses are longer.
func Poll(ctx context.Context, step time.Duration, f func() (bool, error)) error {
	began := time.Now()
	for {
		done, err := f()
		if done || err != nil {
			return err
		}
		if !sleep.WithContext(ctx, min(200*time.Millisecond, max(step, time.Since(began)/10))) {
			return context.Cause(ctx)
		}
	}
}
