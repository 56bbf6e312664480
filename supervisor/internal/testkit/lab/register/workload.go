// SPDX-License-Identifier: Apache-2.0

package register

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/finder"
)

// Table is the table that contains the rows. Its schema must exist, and the clients must have the
// right to create the table there.
const Table = "lab.register"

const (
	rowCount    = 20000
	createTable = "create table if not exists " + Table +
		" (key bigint primary key, value bigint not null); truncate " + Table
	fillTable = "insert into " + Table + " select key, 0 from generate_series(0, $1::bigint - 1) key"
	lockRow   = "select value from " + Table + " where key = $1 for update"
	setRow    = "update " + Table + " set value = $2 where key = $1"
)

// The clients use only busyRows rows at a time, and continue with the next rows after
// operationsPerTurn operations. The time of a check grows with the number of operations on one row.
// It grows most with the number of open operations.
const (
	busyRows          = 2
	operationsPerTurn = 60
)

// Workload is a number of clients that work on a few rows at a time.
type Workload struct {
	// Config is how a client connects. It must select the primary (target_session_attrs).
	Config *pgx.ConnConfig
	// Clients is the number of clients. The default is 3. Pause is how long each client waits
	// between two operations. The default is 10 ms.
	Clients int
	Pause   time.Duration
	// Timeout is how long a client waits for an operation before it gives up. The default is 1 s.
	Timeout time.Duration
	// History is what the clients did.
	History History

	startedOperations atomic.Int64
	lastValue         atomic.Int64
	finder            *finder.Finder
	cancel            context.CancelFunc
	group             sync.WaitGroup
}

// Start creates the table and starts the clients.
func (w *Workload) Start(ctx context.Context) error {
	w.Clients, w.Pause, w.Timeout = cmp.Or(
		w.Clients,
		3,
	), cmp.Or(
		w.Pause,
		10*time.Millisecond,
	), cmp.Or(
		w.Timeout,
		time.Second,
	)
	w.finder = finder.New(w.Config)
	if err := w.createRows(ctx); err != nil {
		return fmt.Errorf("register table: %w", err)
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w.cancel = cancel
	for number := range w.Clients {
		w.group.Go(func() { w.runClient(running, number) })
	}
	return nil
}

func (w *Workload) createRows(ctx context.Context) error {
	conn, err := w.finder.ConnectWithRetry(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if _, err := conn.PgConn().Exec(ctx, createTable).ReadAll(); err != nil {
		return err
	}
	_, err = conn.Exec(ctx, fillTable, rowCount)
	return err
}

// Stop lets each client finish its present operation and then ends the clients. It may be called
// more than once.
func (w *Workload) Stop() {
	if w.cancel != nil {
		w.cancel()
	}
	w.group.Wait()
	if w.finder != nil {
		w.finder.Close()
	}
}

// runClient connects and runs operations until the context ends.
func (w *Workload) runClient(ctx context.Context, number int) {
	for ctx.Err() == nil {
		conn, err := w.finder.Connect(ctx)
		if err != nil {
			sleep.WithContext(ctx, 5*time.Millisecond)
			continue
		}
		for ctx.Err() == nil && w.runOperation(ctx, conn, w.nextOperation(number)) {
			sleep.WithContext(ctx, w.Pause)
		}
		closeConn(conn)
	}
}

// nextOperation chooses an operation. Each new value is used only once. A swap expects a value that
// was used lately.
func (w *Workload) nextOperation(client int) Operation {
	turn := w.startedOperations.Add(1) / operationsPerTurn
	o := Operation{Client: client, Key: (turn*busyRows + rand.Int64N(busyRows)) % rowCount}
	switch rand.IntN(3) {
	case 0:
		o.Kind = Read
	case 1:
		o.Kind, o.New = Write, w.lastValue.Add(1)
	default:
		o.Kind, o.New = Swap, w.lastValue.Add(1)
		o.Old = max(0, o.New-1-rand.Int64N(3))
	}
	return o
}

// runOperation runs one operation and records it in the history. It reports whether the connection
// can still be used. The end of ctx does not interrupt the operation. The history leaves out
// operations that certainly did not happen, and reads without an answer.
func (w *Workload) runOperation(ctx context.Context, conn *pgx.Conn, o Operation) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.Timeout)
	defer cancel()
	o.Sent = boottime.Now()
	committing, err := executeOperation(ctx, conn, &o)
	o.Settled = boottime.Now()
	o.Open = err != nil
	if err == nil || committing && o.Kind != Read && !provesNoCommit(err) {
		w.History.Record(o)
	}
	return err == nil
}

// executeOperation executes an operation in a transaction. It returns true if it sent the commit,
// and an error if anything failed.
func executeOperation(ctx context.Context, conn *pgx.Conn, o *Operation) (committing bool, err error) {
	tx, err := conn.Begin(ctx)
	if err != nil {
		return false, err
	}
	if err := tx.QueryRow(ctx, lockRow, o.Key).Scan(&o.Value); err != nil {
		return false, err
	}
	if o.Kind == Write || o.Kind == Swap && o.Value == o.Old {
		if _, err := tx.Exec(ctx, setRow, o.Key, o.New); err != nil {
			return false, err
		}
	}
	return true, tx.Commit(ctx)
}

// provesNoCommit reports whether an error proves that nothing was committed. Only an ordinary error
// of the server proves this. pgconn.SafeToRetry cannot be used here. It also returns true if the
// server ended after the client had sent a commit.
func provesNoCommit(err error) bool {
	var answer *pgconn.PgError
	return errors.As(err, &answer) && answer.SeverityUnlocalized == "ERROR"
}

// closeConn closes a connection without waiting for the server, which may be gone.
func closeConn(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	_ = conn.Close(ctx)
}
