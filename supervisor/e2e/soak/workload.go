// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

const (
	writers      = 2
	createLedger = "create table " + ledger.Table + " (client int, seq bigint, primary key (client, seq))"
)

// primaryConninfo returns how libpq finds the primary. A host without power answers nothing, so the
// timeouts are short.
func (w *world) primaryConninfo() string {
	var hosts []string
	for _, n := range w.Nodes {
		hosts = append(hosts, n.Address)
	}
	return "host=" + strings.Join(hosts, ",") + " user=lab dbname=postgres target_session_attrs=read-write" +
		" sslmode=disable connect_timeout=2 tcp_user_timeout=1000 keepalives_idle=1 keepalives_interval=1"
}

func (w *world) createTables(ctx context.Context) (err error) {
	if w.primary, err = w.WaitPrimary(ctx); err != nil {
		return err
	}
	conn, err := w.primary.ConnectSuperuser(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, "alter role lab superuser; create extension amcheck;"+createLedger+
		"; create table lab.dead (id int) with (autovacuum_enabled = off)")
	if err != nil {
		return err
	}
	_, err = w.runProgram(ctx, w.pgProgram("pgbench"), "--initialize", "--quiet", w.primaryConninfo())
	return err
}

// startWorkload starts the writers of the ledger and pgbench. They run until the world is closed.
func (w *world) startWorkload(ctx context.Context) error {
	config, err := w.ClientConfig(2 * time.Second)
	if err != nil {
		return err
	}
	w.writer.Config, w.writer.Ledger = config, ledger.New(writers, nil)
	w.writer.Pause, w.writer.Retry = 20*time.Millisecond, 50*time.Millisecond
	if err := w.writer.Start(ctx); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(w.Dir, "pgbench.log"))
	if err != nil {
		return err
	}
	ctx, w.stopPgbench = context.WithCancel(context.WithoutCancel(ctx))
	w.pgbench.Go(func() {
		defer log.Close()
		for sleep.WithContext(ctx, 500*time.Millisecond) {
			command := w.command(ctx, w.pgProgram("pgbench"), "--no-vacuum", "--rate=20", "--time=86400", w.primaryConninfo())
			command.Stdout, command.Stderr = log, log
			_ = w.AsClient(command.Run) // pgbench ends with an error whenever it loses its primary
		}
	})
	return nil
}

// awaitAcks waits until the given number of new writes is acknowledged.
func (w *world) awaitAcks(ctx context.Context, count int) error {
	since := boottime.Now()
	return w.await(ctx, func(context.Context) error {
		if w.writer.Ledger.AckedAfter(since) < count {
			return errors.New("no write is acknowledged")
		}
		return nil
	})
}

// checkNewTimeline returns an error unless a write was acknowledged on a later timeline than the
// one on which the round began.
func (w *world) checkNewTimeline(context.Context) error {
	for _, entries := range w.writer.Ledger.Entries() {
		if settled := upToLastAck(entries); len(settled) > 0 && settled[len(settled)-1].Timeline > w.history.newest() {
			return nil
		}
	}
	return errors.New("no new primary acknowledges writes")
}

// writeWAL makes the primary write about so many bytes of WAL that change no table.
func (w *world) writeWAL(ctx context.Context, bytes int) error {
	const chunk = 32 << 10
	return w.sessions[w.primary].exec(ctx, fmt.Sprintf(`set local synchronous_commit = local;
		select count(pg_logical_emit_message(true, 'soak', repeat('x', %d))) from generate_series(1, %d)`,
		chunk, max(1, bytes/chunk)))
}
