// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// load sends requests to the health check, as many as the health check can answer. The client is so
// simple that it uses less of a core than any server does.
type load struct {
	method      string
	connections int
	keepAlive   bool
}

func (l load) run(ctx context.Context, c *lab.Cluster, n *lab.Node, during time.Duration) (*loadResult, error) {
	ctx, cancel := context.WithTimeout(ctx, during)
	defer cancel()
	r := &loadResult{}
	var group sync.WaitGroup
	errs := make([]error, l.connections)
	begin := time.Now()
	for i := range l.connections {
		group.Go(func() { errs[i] = l.runClient(ctx, c, n, r) })
	}
	group.Wait()
	r.took = time.Since(begin)
	return r, errors.Join(errs...)
}

// runClient runs one client. A client that opens many connections runs in the network of the
// clients, so that it does not have to enter this network for every connection.
func (l load) runClient(ctx context.Context, c *lab.Cluster, n *lab.Node, r *loadResult) error {
	if l.keepAlive {
		return l.sendRequests(ctx, func() (*client, error) { return dial(ctx, n) }, r)
	}
	return c.AsClient(func() error {
		return l.sendRequests(ctx, func() (*client, error) { return dialHere(ctx, n) }, r)
	})
}

func (l load) sendRequests(ctx context.Context, dial func() (*client, error), r *loadResult) error {
	var times []time.Duration
	var others int
	defer func() { r.addTimes(times, others) }()
	var c *client
	for ctx.Err() == nil {
		begin := time.Now()
		if c == nil {
			var err error
			if c, err = dial(); err != nil {
				return ignoreTimeUp(ctx, err)
			}
		}
		code, err := c.sendRequest(l.method)
		if err != nil {
			return ignoreTimeUp(ctx, err)
		}
		times = append(times, time.Since(begin))
		if code != 200 {
			others++
		}
		if !l.keepAlive {
			c.close()
			c = nil
		}
	}
	c.close()
	return nil
}

// ignoreTimeUp returns nil for the error of a request that was interrupted by the end of the
// measurement. It returns other errors unchanged. A dialler notices the deadline of the context a
// moment before the context ends.
func ignoreTimeUp(ctx context.Context, err error) error {
	deadline, _ := ctx.Deadline()
	if ctx.Err() != nil || !time.Now().Before(deadline) ||
		errors.Is(err, os.ErrDeadlineExceeded) && time.Until(deadline) < time.Second {
		return nil
	}
	return err
}

// measureLatency sends requests at a low, even rate over one connection.
func measureLatency(ctx context.Context, n *lab.Node, during time.Duration) (*loadResult, error) {
	ctx, cancel := context.WithTimeout(ctx, during)
	defer cancel()
	r := &loadResult{took: during}
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	c, err := dial(ctx, n)
	if err != nil {
		return nil, err
	}
	defer func() { c.close() }()
	for {
		select {
		case <-ctx.Done():
			return r, nil
		case <-ticker.C:
		}
		begin := time.Now()
		code, err := c.sendRequest("GET")
		if err != nil {
			return r, ignoreTimeUp(ctx, err)
		}
		others := 0
		if code != 200 {
			others = 1
		}
		r.addTimes([]time.Duration{time.Since(begin)}, others)
	}
}

// client is one connection.
type client struct {
	conn net.Conn
	in   *bufio.Reader
	host string
}

func dial(ctx context.Context, n *lab.Node) (*client, error) {
	conn, err := n.Dial(ctx, n.APIAddress())
	if err != nil {
		return nil, err
	}
	return resetOnClose(newClient(conn, n.APIAddress())), nil
}

func dialHere(ctx context.Context, n *lab.Node) (*client, error) {
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "tcp", n.APIAddress())
	if err != nil {
		return nil, err
	}
	return resetOnClose(newClient(conn, n.APIAddress())), nil
}

// resetOnClose makes a connection end with a reset. So the connection leaves no port in TIME_WAIT.
// The measurement opens thousands of connections.
func resetOnClose(c *client) *client {
	if tcp, ok := c.conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	return c
}

func newClient(conn net.Conn, host string) *client {
	return &client{conn: conn, in: bufio.NewReader(conn), host: host}
}

func (c *client) close() {
	if c != nil {
		_ = c.conn.Close()
	}
}

// sendRequest sends one request and reads the whole answer. It returns the status code.
func (c *client) sendRequest(method string) (code int, err error) {
	if err := c.conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return 0, err
	}
	if _, err := io.WriteString(c.conn, method+" /primary HTTP/1.1\r\nHost: "+c.host+"\r\n\r\n"); err != nil {
		return 0, err
	}
	length := 0
	for first := true; ; first = false {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		switch line = bytes.TrimRight(line, "\r\n"); {
		case first && len(line) >= 12:
			if code, err = strconv.Atoi(string(line[9:12])); err != nil {
				return 0, fmt.Errorf("status line %q: %w", line, err)
			}
		case len(line) == 0:
			_, err := c.in.Discard(length)
			return code, err
		case len(line) > 15 && bytes.EqualFold(line[:15], []byte("Content-Length:")):
			if length, err = strconv.Atoi(string(bytes.TrimSpace(line[15:]))); err != nil {
				return 0, fmt.Errorf("header %q: %w", line, err)
			}
		}
	}
}
