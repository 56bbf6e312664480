// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// bridge is a process that makes the calls of a driver in another language, for many connections at
// the same time. Requests and answers are lines whose fields are separated by tabs:
//
//	ID connect CONNECTION-STRING    ID ok VALUE
//	ID transact STATEMENT...        ID failed MESSAGE
//	ID close                        ID unknown MESSAGE
//
// ID is the number of a connection. "unknown" means that the commit failed. "close" has no answer.
// The process ends when its input ends.
type bridge struct {
	command *exec.Cmd
	input   io.WriteCloser
	// ended is closed when the process has ended. stderr is complete then.
	ended  chan struct{}
	stderr strings.Builder

	mu          sync.Mutex
	lastID      int
	connections map[string]*bridgedConnection
}

type answer struct{ status, text string }

// startBridge writes the source into a file, and runs the command with this file as last argument.
func startBridge(c *lab.Cluster, file, source string, command ...string) (*bridge, error) {
	path := filepath.Join(c.Dir, file)
	if err := os.WriteFile(path, []byte(source), 0o644); err != nil {
		return nil, err
	}
	b := &bridge{ended: make(chan struct{}), connections: map[string]*bridgedConnection{}}
	b.command = exec.Command(command[0], append(command[1:], path, strconv.FormatInt(thinkTime.Milliseconds(), 10))...)
	b.command.Env, b.command.Stderr = []string{"HOME=" + c.Dir, "LANG=C.UTF-8"}, &b.stderr
	output, err := b.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if b.input, err = b.command.StdinPipe(); err != nil {
		return nil, err
	}
	if err := c.AsClient(b.command.Start); err != nil {
		return nil, fmt.Errorf("%s (contrib/setup/packages.sh test installs the drivers): %w", file, err)
	}
	lines := bufio.NewScanner(output)
	ready := lines.Scan() && lines.Text() == "ready"
	go b.readAnswers(lines)
	if !ready {
		b.stop()
		return nil, fmt.Errorf("%s (contrib/setup/packages.sh test installs the drivers): %s", file, b.stderr.String())
	}
	return b, nil
}

func (b *bridge) readAnswers(lines *bufio.Scanner) {
	defer close(b.ended)
	for lines.Scan() {
		id, rest, _ := strings.Cut(lines.Text(), "\t")
		status, text, _ := strings.Cut(rest, "\t")
		b.mu.Lock()
		c := b.connections[id]
		b.mu.Unlock()
		if c != nil {
			c.answers <- answer{status, text}
		}
	}
	_ = b.command.Wait() // the calls report stderr
}

func (b *bridge) stop() {
	_ = b.command.Process.Kill() // it may have ended already
	<-b.ended
}

func (b *bridge) connect(ctx context.Context, connString string) (connection, error) {
	b.mu.Lock()
	b.lastID++
	c := &bridgedConnection{bridge: b, id: strconv.Itoa(b.lastID), answers: make(chan answer, 1)}
	b.connections[c.id] = c
	b.mu.Unlock()
	a, err := c.call(ctx, "connect", connString)
	if err == nil && a.status != "ok" {
		err = errors.New(a.text)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

type bridgedConnection struct {
	*bridge
	id      string
	answers chan answer
	// waiting says that the driver has not returned from the last call.
	waiting bool
}

// send ignores errors: they mean that the process has ended, and call reports that.
func (c *bridgedConnection) send(fields ...string) {
	_, _ = io.WriteString(c.input, c.id+"\t"+strings.Join(fields, "\t")+"\n")
}

func (c *bridgedConnection) call(ctx context.Context, fields ...string) (answer, error) {
	c.send(fields...)
	select {
	case a := <-c.answers:
		return a, nil
	case <-c.ended:
		return answer{}, fmt.Errorf("end of %s: %s", c.command.Path, c.stderr.String())
	case <-ctx.Done():
		c.waiting = true
		return answer{}, context.Cause(ctx)
	}
}

func (c *bridgedConnection) transact(ctx context.Context, statements []string) (string, error) {
	a, err := c.call(ctx, append([]string{"transact"}, statements...)...)
	switch {
	case err != nil || a.status == "ok":
		return a.text, err
	case a.status == "failed":
		return "", fmt.Errorf("%w: %s", errNotCommitted, a.text)
	}
	return "", errors.New(a.text)
}

// close closes the connection as soon as the driver has returned from the last call.
func (c *bridgedConnection) close() {
	go func() {
		if c.waiting {
			select {
			case <-c.answers:
			case <-c.ended:
			}
		}
		c.send("close")
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.connections, c.id)
	}()
}
