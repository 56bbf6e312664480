// SPDX-License-Identifier: Apache-2.0

package deadman

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
)

// Client sends commands to the launcher of one run directory. It works with any number of
// launchers, one after the other. A command that may be sent twice uses a connection that is kept
// open. If no running launcher answers there, the command is sent again over a new connection.
// Several goroutines may use a Client. Give every call a context with a deadline, because a stopped
// launcher does not answer.
//
// An error of Arm, Disarm or Kill that is neither ErrRefused nor ErrNoLauncher means that the
// outcome is unknown.
type Client struct {
	// RunDir holds the launcher's files.
	RunDir string
	// DataDir is PostgreSQL's data directory. It may be empty. Fence needs it when no launcher has
	// answered and none has left a record.
	DataDir string

	mu   sync.Mutex
	last launcherfiles.Record // the launcher that last answered, for Fence
	// idleConn is an open connection over which a launcher has answered and that no call uses; nil
	// when there is none.
	idleConn net.Conn
}

// Arm sets or moves the instant at which PostgreSQL dies, in nanoseconds of CLOCK_BOOTTIME. The
// package comment says how exact this instant is. The launcher refuses the command once PostgreSQL
// is being ended.
func (c *Client) Arm(ctx context.Context, atNs int64) error {
	_, err := c.callRepeatable(ctx, fmt.Sprintf("arm %d %d", atNs, BootNow()))
	return err
}

// Disarm removes the deadline.
func (c *Client) Disarm(ctx context.Context) error {
	_, err := c.callRepeatable(ctx, fmt.Sprintf("disarm %d", BootNow()))
	return err
}

// Status asks the launcher for its state.
func (c *Client) Status(ctx context.Context) (Status, error) {
	r, err := c.callRepeatable(ctx, "status")
	if err != nil {
		return Status{}, err
	}
	if r.Status == nil {
		return Status{}, errors.New("launcher reply without status")
	}
	c.rememberRecord(r.Status.Record)
	return *r.Status, nil
}

func (c *Client) rememberRecord(r launcherfiles.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = r
}

func (c *Client) lastRecord() launcherfiles.Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// callRepeatable sends a command that may be sent twice. It first uses the open connection. The
// launcher at its other end may be about to end, or another launcher may have taken its place. Then
// the command is sent over a new connection.
func (c *Client) callRepeatable(ctx context.Context, line string) (Reply, error) {
	if conn := c.takeConn(); conn != nil {
		if r, err := c.callOver(ctx, conn, line); err == nil {
			return r, nil
		}
	}
	return c.dialAndCall(ctx, line)
}

// dialAndCall sends a command over a new connection.
func (c *Client) dialAndCall(ctx context.Context, line string) (Reply, error) {
	conn, err := c.dialLauncher(ctx)
	if err != nil {
		return Reply{}, err
	}
	return c.callOver(ctx, conn, line)
}

// callOver sends one command over a connection and returns the reply. It keeps the connection open
// if the launcher has carried out the command, and closes it otherwise.
func (c *Client) callOver(ctx context.Context, conn net.Conn, line string) (Reply, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	r, err := exchangeLine(conn, line)
	if intact := stop(); intact && err == nil && r.OK {
		c.keepConn(conn)
	} else {
		conn.Close()
	}
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		return Reply{}, fmt.Errorf("launcher command %q: %w", line, err)
	}
	if !r.OK {
		return Reply{}, fmt.Errorf("launcher command %q: %w: %s", line, ErrRefused, r.Error)
	}
	return r, nil
}

// takeConn returns the open connection and removes it from the client; nil when there is none.
func (c *Client) takeConn() net.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	conn := c.idleConn
	c.idleConn = nil
	return conn
}

// keepConn stores a connection for the next call. It closes the connection that was stored before.
func (c *Client) keepConn(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.idleConn != nil {
		c.idleConn.Close()
	}
	c.idleConn = conn
}

func (c *Client) dialLauncher(ctx context.Context) (net.Conn, error) {
	var d net.Dialer
	path := filepath.Join(c.RunDir, SocketFile)
	conn, err := d.DialContext(ctx, "unix", path)
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ECONNREFUSED) {
		return nil, fmt.Errorf("launcher socket %s: %w", path, ErrNoLauncher)
	}
	if err != nil {
		return nil, fmt.Errorf("launcher socket: %w", err)
	}
	return conn, nil
}

func exchangeLine(conn net.Conn, line string) (Reply, error) {
	if _, err := conn.Write([]byte(line + "\n")); err != nil {
		return Reply{}, err
	}
	b, err := bufio.NewReader(conn).ReadBytes('\n')
	if err != nil {
		return Reply{}, err
	}
	var r Reply
	if err := json.Unmarshal(b, &r); err != nil {
		return Reply{}, fmt.Errorf("reply: %w", err)
	}
	return r, nil
}
