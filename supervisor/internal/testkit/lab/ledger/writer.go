// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/finder"
)

// Table is the table that the clients write to. Its schema must exist, and the clients must have
// the right to create the table there.
const Table = "lab.ledger"

// Writer is a number of clients that write as fast as Pause allows. Each client has a connection of
// its own. It opens a new connection whenever a write is not acknowledged.
type Writer struct {
	// Config is how a client connects. It must select the primary (target_session_attrs).
	Config *pgx.ConnConfig
	// Ledger records the writes. It also determines the number of clients.
	Ledger *Ledger
	// Pause is the time between an acknowledgement and the next write. The default is 2 ms.
	Pause time.Duration
	// Timeout is how long a client waits for the answer to a write before it gives up. The default
	// is 1 s.
	Timeout time.Duration
	// Retry is the time between a failed attempt to connect and the next attempt. The default is 5
	// ms.
	Retry time.Duration

	finder *finder.Finder
	cancel context.CancelFunc
	group  sync.WaitGroup
}

// Start creates an empty table and starts the clients.
func (w *Writer) Start(ctx context.Context) error {
	w.setDefaults()
	w.finder = finder.New(w.Config)
	conn, err := w.finder.ConnectWithRetry(ctx)
	if err != nil {
		return fmt.Errorf("ledger table: %w", err)
	}
	defer conn.Close(ctx)
	if _, err := conn.PgConn().Exec(ctx, w.Ledger.CreateStatement()+"; truncate "+w.Ledger.table).ReadAll(); err != nil {
		return fmt.Errorf("ledger table: %w", err)
	}
	w.startClients(ctx, 0, len(w.Ledger.entries))
	return nil
}

// StartGuests starts guests. It is called instead of Start. Guests write to the table and the
// ledger of another writer that was started already. They use other servers than the clients of
// that writer.
func (w *Writer) StartGuests(ctx context.Context, clients int) {
	w.setDefaults()
	w.finder = finder.New(w.Config)
	first := w.Ledger.AddGuests(clients)
	w.startClients(ctx, first, clients)
}

func (w *Writer) setDefaults() {
	w.Pause = cmp.Or(w.Pause, 2*time.Millisecond)
	w.Timeout = cmp.Or(w.Timeout, time.Second)
	w.Retry = cmp.Or(w.Retry, 5*time.Millisecond)
}

func (w *Writer) startClients(ctx context.Context, first, clients int) {
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w.cancel = cancel
	for number := first; number < first+clients; number++ {
		w.group.Go(func() { w.runClient(running, number) })
	}
}

// Stop lets each client finish its present write and ends the clients. Then it flushes the ledger's
// file.
func (w *Writer) Stop() error {
	if w.cancel != nil {
		w.cancel()
	}
	w.group.Wait()
	if w.finder != nil {
		w.finder.Close()
	}
	return w.Ledger.Flush()
}

// runClient connects and writes until the context ends.
func (w *Writer) runClient(ctx context.Context, number int) {
	var seq int64
	for ctx.Err() == nil {
		conn, err := w.finder.Connect(ctx)
		if err != nil {
			sleep.WithContext(ctx, w.Retry)
			continue
		}
		seq = w.writeUntilFailure(ctx, conn, number, seq)
		closeConn(conn)
	}
}

// writeUntilFailure writes on one connection until a write is not acknowledged. It returns the last
// number that it used.
func (w *Writer) writeUntilFailure(ctx context.Context, conn *pgx.Conn, number int, seq int64) int64 {
	for ctx.Err() == nil {
		seq++
		entry := w.writeRow(ctx, conn, number, seq)
		w.Ledger.Record(entry)
		if entry.Outcome != Acknowledged {
			return seq
		}
		sleep.WithContext(ctx, w.Pause)
	}
	return seq
}

// writeRow sends one row. The end of ctx does not interrupt it. Otherwise, stopping the writer
// would create writes with an unknown outcome.
func (w *Writer) writeRow(ctx context.Context, conn *pgx.Conn, number int, seq int64) Entry {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.Timeout)
	defer cancel()
	entry := Entry{Client: number, Seq: seq, Sent: boottime.Now()}
	var position string
	err := conn.QueryRow(ctx, w.Ledger.insertInto("$1, $2"), number, seq).Scan(&position)
	entry.Settled = boottime.Now()
	entry.Outcome = outcomeOf(err)
	if err == nil {
		entry.Acknowledge(position)
	}
	return entry
}

// outcomeOf returns the outcome of a write that ended with the given error. Only an ordinary error
// of the server proves that nothing was committed. A fatal error can end a session at any point,
// even after the commit.
func outcomeOf(err error) Outcome {
	var answer *pgconn.PgError
	switch {
	case err == nil:
		return Acknowledged
	case errors.As(err, &answer) && answer.SeverityUnlocalized == "ERROR", pgconn.SafeToRetry(err):
		return Failed
	}
	return Unknown
}

// parsePosition returns the timeline and the position of an insert. The timeline is the beginning
// of the WAL file's name.
func parsePosition(file, lsn string) (timeline uint32, at uint64) {
	number, err := strconv.ParseUint(file[:min(8, len(file))], 16, 32)
	if err != nil {
		return 0, 0
	}
	if at, err = parseLSN(lsn); err != nil {
		return 0, 0
	}
	return uint32(number), at
}

// closeConn closes a connection without waiting for the server, which may be gone.
func closeConn(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	_ = conn.Close(ctx)
}
