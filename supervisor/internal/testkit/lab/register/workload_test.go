// SPDX-License-Identifier: Apache-2.0

package register

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare/baretest"
)

// server starts a primary with the table. Its commits wait for a standby that does not exist.
func server(t *testing.T) (*bare.Server, *pgx.Conn) {
	t.Helper()
	s := baretest.Primary(t)
	conn := baretest.Connect(t, s)
	for _, statement := range []string{
		"create schema lab", "create table " + Table + " (key bigint primary key, value bigint not null)",
		"insert into " + Table + " values (1, 0)",
		"alter system set synchronous_standby_names = 'nobody'", "select pg_reload_conf()",
	} {
		if _, err := conn.Exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	await(t, conn, "select current_setting('synchronous_standby_names') = 'nobody'")
	// Commits wait as soon as the checkpointer has read the setting. When the postmaster accepts a new
	// connection, it has signalled the checkpointer. The checkpointer reads the settings before it
	// begins the second checkpoint, at the latest.
	conn = baretest.Connect(t, s)
	for range 2 {
		if _, err := conn.Exec(t.Context(), "checkpoint"); err != nil {
			t.Fatal(err)
		}
	}
	return s, conn
}

// await repeats a query until its result is true.
func await(t *testing.T, conn *pgx.Conn, question string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	for {
		var yes bool
		if err := conn.QueryRow(ctx, question).Scan(&yes); err != nil {
			t.Fatalf("%s: %v", question, err)
		}
		if yes {
			return
		}
		sleep.WithContext(ctx, 5*time.Millisecond)
	}
}

func TestCommitThatTheServersEndCutShortStaysOpen(t *testing.T) {
	s, conn := server(t)
	w := &Workload{Timeout: 30 * time.Second}
	client, good := baretest.Connect(t, s), make(chan bool)
	go func() { good <- w.runOperation(t.Context(), client, Operation{Key: 1, Kind: Write, New: 7}) }()
	await(t, conn, "select exists (select from pg_stat_activity where wait_event = 'SyncRep')")
	if err := s.Signal(syscall.SIGQUIT); err != nil {
		t.Fatal(err)
	}
	if <-good {
		t.Error("the connection is said to be good")
	}
	if all, open := w.History.Size(); all != 1 || open != 1 {
		t.Errorf("%d operations, %d of them open; want 1 and 1", all, open)
	}
}

func TestReadWithoutAnAnswerIsNotEntered(t *testing.T) {
	s, _ := server(t)
	w := &Workload{Timeout: 200 * time.Millisecond}
	if w.runOperation(t.Context(), baretest.Connect(t, s), Operation{Key: 1, Kind: Read}) {
		t.Error("a read whose commit hangs was answered")
	}
	if all, _ := w.History.Size(); all != 0 {
		t.Errorf("%d operations, want none", all)
	}
}
