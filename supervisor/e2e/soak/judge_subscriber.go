// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"syscall"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

const listSlots = `select slot_name, active, temporary, xmin, catalog_xmin, restart_lsn, wal_status
	from pg_replication_slots`

// subscribe starts a server that subscribes to the ledger with a failover slot.
func (w *world) subscribe(ctx context.Context) (err error) {
	if !w.asks("subscriber") {
		return nil
	}
	if w.subscriber, err = w.newPlainServer("subscriber"); err != nil {
		return err
	}
	_, err = w.runProgram(ctx, w.pgProgram("initdb"), "-D", w.subscriber.dataDir(), "-U", "postgres", "-N", "-E", "UTF8")
	if err != nil {
		return err
	}
	err = w.startPlainServer(ctx, w.subscriber, fmt.Sprintf(
		"wal_retrieve_retry_interval = 200ms\nwal_receiver_status_interval = 1s\nwal_receiver_timeout = %dms\n"+
			"wal_writer_delay = 20ms\n", w.ttl.Milliseconds()))
	if err != nil {
		return err
	}
	if err := w.sessions[w.primary].exec(ctx, "create publication ledger for table "+ledger.Table); err != nil {
		return err
	}
	return w.subscriber.exec(ctx, "create schema lab", createLedger, fmt.Sprintf(
		"create subscription ledger connection '%s' publication ledger with (failover, copy_data = false)",
		w.primaryConninfo()))
}

func (w *world) judgeRecentRowsOfSubscriber(ctx context.Context) error {
	return w.judgeSubscriber(ctx, w.recentWrites())
}

func (w *world) judgeAllRowsOfSubscriber(ctx context.Context) error {
	return w.judgeSubscriber(ctx, w.allWrites())
}

func (w *world) judgeSubscriber(ctx context.Context, writes [][]ledger.Entry) error {
	if err := w.awaitRows(ctx, &w.subscriber.session, writes); err != nil {
		return fmt.Errorf("%w\n    its log:%s", err, logEnd(w.subscriber.logFile()))
	}
	return nil
}

// wakeSlotCopier ends the nap of the process that copies slots. If there is none, it wakes the
// postmaster, which starts the process again only when something else has woken it.
func wakeSlotCopier(ctx context.Context, n *lab.Node, s *session) {
	var pid int
	if s.scan(ctx, "select pid from pg_stat_activity where backend_type = 'slotsync worker'", &pid) == nil {
		_ = syscall.Kill(pid, syscall.SIGUSR1)
	} else {
		_ = n.SignalPostmaster(syscall.SIGUSR1)
	}
}

// awaitSlotCopies waits until both standbys have a lasting copy of the subscriber's slot. Before
// that, PostgreSQL does not promise that the slot survives a failover. PostgreSQL alone needs up to
// a minute for this, so the soak logs the snapshots that move the slot, and wakes the copying
// process.
func (w *world) awaitSlotCopies(ctx context.Context) error {
	if w.subscriber == nil {
		return nil
	}
	return w.await(ctx, func(ctx context.Context) error {
		if err := w.followPrimary(ctx); err != nil {
			return err
		}
		for _, n := range w.OtherNodes(w.primary) {
			s := w.sessions[n]
			err := s.expect(ctx, `select synced and not temporary and invalidation_reason is null
				from pg_replication_slots where slot_name = 'ledger'`, "no usable copy of the subscriber's slot")
			if err == nil {
				continue
			}
			_ = w.sessions[w.primary].exec(ctx, "select pg_log_standby_snapshot()") // only saves time
			wakeSlotCopier(ctx, n, s)
			return fmt.Errorf("%w; its slots: %s", err, s.describe(ctx, listSlots))
		}
		return nil
	})
}
