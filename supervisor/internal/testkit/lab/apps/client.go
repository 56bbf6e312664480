// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// habit is what a client does with its connection.
type habit int

const (
	// locking clients update a row that they share, and think while they have its lock.
	locking habit = iota
	// slow clients mostly wait for the answer to a statement that TCP has already acknowledged.
	slow
	// idle clients send nothing until the workload wakes them.
	idle
	habits
)

func (h habit) String() string { return [...]string{"locking", "slow", "idle"}[h] }

// retryPause is the time between a failed attempt to connect and the next attempt.
const retryPause = 50 * time.Millisecond

// client is one thread of an application, with one connection at a time.
type client struct {
	workload *Workload
	// number is the client's number in the ledger. target is an index of the workload's targets.
	number, target int
	driver         Driver
	habit          habit
	wakeups        chan struct{}
	seq            int64

	mu sync.Mutex
	// session is the application_name of the present connection. No two connections have the same.
	session string
	abandon context.CancelFunc
	// lastBegin and lastCommit belong to the last transaction that was acknowledged.
	lastBegin, lastCommit boottime.Instant
	seen                  experience
}

// experience is what a client saw since the last report.
type experience struct {
	longestGap                       time.Duration
	failedStatements, failedConnects int
	firstError                       string
	falseGreen                       bool
}

func newClient(w *Workload, target int, d Driver, h habit) *client {
	return &client{
		workload: w, number: w.Ledger.AddGuests(1), target: target, driver: d, habit: h,
		wakeups: make(chan struct{}, 1), lastCommit: boottime.Now(),
	}
}

func (c *client) String() string { return fmt.Sprintf("%s %s client", c.habit, c.driver) }

func (c *client) run(ctx context.Context) {
	for count := 1; ctx.Err() == nil; count++ {
		attempt, abandon := context.WithCancel(ctx)
		session := fmt.Sprintf(sessionFormat, c.target, c.number, count)
		c.mu.Lock()
		c.session, c.abandon = session, abandon
		c.mu.Unlock()
		c.useConnection(attempt, session)
		abandon()
	}
}

// useConnection connects, and runs transactions until one fails.
func (c *client) useConnection(ctx context.Context, session string) {
	w := c.workload
	conn, err := w.drivers[c.driver].connect(ctx, w.Targets[c.target].connString(c.driver, w.login, session))
	if err != nil {
		c.countError(ctx, &c.seen.failedConnects, err)
		sleep.WithContext(ctx, retryPause)
		return
	}
	defer conn.close()
	for ctx.Err() == nil {
		if err := c.transact(ctx, conn); err != nil {
			c.countError(ctx, &c.seen.failedStatements, err)
			return
		}
		if c.habit != idle {
			sleep.WithContext(ctx, w.Pause)
			continue
		}
		select {
		case <-c.wakeups:
		case <-ctx.Done():
		}
	}
}

func (c *client) statements() []string {
	insert := c.workload.Ledger.InsertStatement(c.number, c.seq)
	account := fmt.Sprintf(" where target = %d", c.target)
	switch c.habit {
	case locking:
		return []string{"update lab.accounts set balance = balance + 1" + account, think, insert}
	case slow:
		return []string{"select pg_sleep(0.1)", insert}
	}
	return []string{"select balance from lab.accounts" + account, insert}
}

func (c *client) transact(ctx context.Context, conn connection) error {
	if limit := c.workload.Targets[c.target].PgxDeadline; limit > 0 && c.driver == Pgx {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	c.seq++
	entry := ledger.Entry{Client: c.number, Seq: c.seq, Outcome: ledger.Unknown, Sent: boottime.Now()}
	position, err := conn.transact(ctx, c.statements())
	entry.Settled = boottime.Now()
	switch {
	case err == nil:
		entry.Acknowledge(position)
		c.mu.Lock()
		c.seen.longestGap = max(c.seen.longestGap, entry.Settled.Sub(c.lastCommit))
		c.lastBegin, c.lastCommit = entry.Sent, entry.Settled
		c.mu.Unlock()
	case errors.Is(err, errNotCommitted):
		entry.Outcome = ledger.Failed
	}
	c.workload.Ledger.Record(entry)
	return err
}

// countError counts an error, unless the workload itself has ended the call.
func (c *client) countError(ctx context.Context, counter *int, err error) {
	if ctx.Err() != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	*counter++
	if c.seen.firstError == "" {
		c.seen.firstError = fmt.Sprintf("%s: %v", c, err)
	}
}

// wake makes an idle client run a transaction.
func (c *client) wake() {
	select {
	case c.wakeups <- struct{}{}:
	default:
	}
}

// hasCommitted reports whether a transaction that began after an instant was acknowledged.
func (c *client) hasCommitted(since boottime.Instant) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastBegin > since
}

// takeExperience returns what the client saw, and lets it begin anew. A client that hangs gives up
// its connection, as if an operator had restarted the application.
func (c *client) takeExperience(hangs bool) experience {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := c.seen
	c.seen = experience{}
	if hangs {
		now := boottime.Now()
		seen.longestGap, c.lastCommit = now.Sub(c.lastCommit), now
		c.abandon()
	}
	return seen
}
