// SPDX-License-Identifier: Apache-2.0

package checker

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// sample is one answer of a server.
type sample struct {
	window      Window
	writable    bool
	incarnation string
	timeline    uint32
}

// sampleQuery asks whether the server is read-only, when its postmaster started, and for the name
// of its WAL file. This name begins with the timeline. PostgreSQL returns an error for it during
// recovery, so the query asks for it only outside recovery. A server that enters or leaves recovery
// at that moment gives no sample.
const sampleQuery = `select pg_is_in_recovery() or current_setting('transaction_read_only') = 'on',
	pg_postmaster_start_time()::text,
	case when pg_is_in_recovery() then '' else pg_walfile_name(pg_current_wal_insert_lsn()) end`

// reconnectInterval is the time between two attempts to connect to a target. PostgreSQL starts a
// process for each attempt, even if it only says that it does not accept connections.
const reconnectInterval = 50 * time.Millisecond

// watchTarget samples one target until the context ends. A target that does not answer gives no
// sample. Its silence proves nothing.
func (c *Checker) watchTarget(ctx context.Context, target Target) {
	ticker := time.NewTicker(c.SampleInterval)
	defer ticker.Stop()
	var conn *pgx.Conn
	for ctx.Err() == nil {
		conn = c.sampleOnce(ctx, target, conn)
		if conn == nil {
			sleep.WithContext(ctx, reconnectInterval)
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
	closeConn(conn)
}

// sampleOnce takes one sample of the target. It uses conn, or a new connection if conn is nil. It
// returns the connection for the next sample, or nil if there is none.
func (c *Checker) sampleOnce(ctx context.Context, target Target, conn *pgx.Conn) *pgx.Conn {
	ctx, cancel := context.WithTimeout(ctx, c.SampleTimeout)
	defer cancel()
	if conn == nil {
		var err error
		if conn, err = target.Connect(ctx); err != nil {
			return nil
		}
	}
	s, err := takeSample(ctx, conn)
	if err != nil {
		closeConn(conn)
		return nil
	}
	c.addSample(target.Name, s)
	return conn
}

func takeSample(ctx context.Context, conn *pgx.Conn) (sample, error) {
	var s sample
	var closed bool
	var file string
	s.window.Asked = boottime.Now()
	err := conn.QueryRow(ctx, sampleQuery).Scan(&closed, &s.incarnation, &file)
	s.window.Answered = boottime.Now()
	if err != nil || closed {
		return s, err
	}
	timeline, err := strconv.ParseUint(file[:min(8, len(file))], 16, 32)
	if err != nil {
		return s, fmt.Errorf("WAL file name %q: %w", file, err)
	}
	s.writable, s.timeline = true, uint32(timeline)
	return s, nil
}

// watchEpoch asks one supervisor for its epoch until the context ends. It asks ten times less often
// than the server is sampled.
func (c *Checker) watchEpoch(ctx context.Context, target Target) {
	ticker := time.NewTicker(10 * c.SampleInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			c.askEpoch(ctx, target)
		}
	}
}

func (c *Checker) askEpoch(ctx context.Context, target Target) {
	ctx, cancel := context.WithTimeout(ctx, c.SampleTimeout)
	defer cancel()
	if epoch, ok := target.Epoch(ctx); ok {
		c.addEpoch(target.Name, epoch)
	}
}

func formatEpoch(epoch uint64) string { return strconv.FormatUint(epoch, 10) }

// closeConn closes a connection without waiting for the server, which may hang.
func closeConn(conn *pgx.Conn) {
	if conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	_ = conn.Close(ctx)
}
