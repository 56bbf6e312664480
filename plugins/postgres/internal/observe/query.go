// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"fmt"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// stateSQL asks in one round trip for everything that may change at any time: the state, the
// walsenders and the slots. It reads functions instead of the views over them. These views join
// pg_authid, and somebody may lock that table for hours while PostgreSQL serves all existing
// sessions.
const stateSQL = `SELECT r,
 CASE WHEN r THEN NULL ELSE pg_current_wal_flush_lsn() END,
 CASE WHEN r THEN NULL ELSE pg_current_wal_insert_lsn() END,
 CASE WHEN r THEN NULL ELSE substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8) END,
 CASE WHEN r THEN pg_last_wal_receive_lsn() END,
 CASE WHEN r THEN pg_last_wal_replay_lsn() END,
 CASE WHEN r THEN pg_is_wal_replay_paused() END,
 CASE WHEN r THEN (extract(epoch FROM pg_last_xact_replay_timestamp()) * 1e9)::bigint END,
 current_setting('primary_conninfo'), current_setting('synchronous_standby_names'),
 (pg_control_checkpoint()).timeline_id, (pg_control_recovery()).min_recovery_end_timeline,
 w.pid, w.status, w.sender_host, w.sender_port,
 (extract(epoch FROM clock_timestamp() - w.last_msg_receipt_time) * 1e9)::bigint, w.slot_name, w.received_tli,
 (extract(epoch FROM w.last_msg_receipt_time) * 1e6)::bigint, w.latest_end_lsn,
 current_setting('restore_command') <> ''
FROM (SELECT pg_is_in_recovery() AS r) s LEFT JOIN pg_stat_get_wal_receiver() w ON w.pid IS NOT NULL;
SELECT a.application_name, w.state, w.sync_state, w.sent_lsn, w.write_lsn, w.flush_lsn, w.replay_lsn, w.pid,
 a.datid IS NOT NULL, coalesce(host(a.client_addr), 'this host')
 FROM pg_stat_get_wal_senders() w, pg_stat_get_activity(w.pid) a ORDER BY 1;
SELECT slot_name, slot_type = 'physical', active_pid FROM pg_get_replication_slots() r
 WHERE NOT temporary AND (slot_type = 'physical' OR to_jsonb(r) ->> 'failover' = 'true') ORDER BY 1`

// pendingSQL asks for what changes rarely and costs more. PostgreSQL does not show a pending
// restart for a parameter that the command line has raised, so the current values are read, too.
const pendingSQL = `SELECT name FROM pg_settings WHERE pending_restart ORDER BY 1;
SELECT name, setting FROM pg_settings WHERE name IN ('max_connections', 'max_worker_processes', 'max_wal_senders',
 'max_prepared_transactions', 'max_locks_per_transaction')`

// answer is what the server answered.
type answer struct {
	recovering          bool
	flush, insert       wal.LSN
	timeline            uint32
	received, replayed  wal.LSN
	paused              bool
	replayedAt          int64
	conninfo, syncNames string
	restores            bool
	controlTimeline     uint32
	minTimeline         uint32
	receiverPID         int
	receivedTimeline    uint32
	receiver            *pluginv1.Receiver
	heardUnixUs         int64 // when the receiver got its last message, by the wall clock
	senders             []*pluginv1.Sender
	senderPIDs          []int
	clients             []client // one for each of senders
	slots               []string // the physical slots
	slotHolders         map[string]int
	failoverSlots       []string
	version             uint32
	waitsForDisk        bool // a process of the primary waits for the disk to write WAL
}

func parseAnswer(sets []session.Rows) (*answer, error) {
	if len(sets) != 3 || len(sets[0]) != 1 || len(sets[0][0]) != 22 {
		return nil, fmt.Errorf("state query: unexpected shape of the answer")
	}
	p := session.Row{Cells: sets[0][0]}
	a := &answer{
		recovering: p.Bool(0), flush: p.LSN(1), insert: p.LSN(2), timeline: uint32(p.Int(3, 16)),
		received: p.LSN(4), replayed: p.LSN(5), paused: p.Bool(6), replayedAt: p.Int(7, 10),
		conninfo: p.Cells[8], syncNames: pgconf.WithoutMarks(p.Cells[9]), restores: p.Bool(21),
		controlTimeline: uint32(p.Int(10, 10)), minTimeline: uint32(p.Int(11, 10)),
		receiverPID: int(p.Int(12, 10)), receivedTimeline: uint32(p.Int(18, 10)),
	}
	if a.receiverPID != 0 {
		a.receiver = &pluginv1.Receiver{
			Status: p.Cells[13], Host: p.Cells[14], Port: uint32(p.Int(15, 10)),
			SilenceNs: p.Int(16, 10), Slot: p.Cells[17], EndLsn: uint64(p.LSN(20)),
		}
		a.heardUnixUs = p.Int(19, 10)
	}
	return a, cmp.Or(p.Err, a.parseReplication(sets[1], sets[2]))
}

// parseReplication adds the walsenders and the slots to an answer.
func (a *answer) parseReplication(senders, slots session.Rows) error {
	var p session.Row
	for _, p.Cells = range senders {
		a.senders = append(a.senders, &pluginv1.Sender{
			Member: p.Cells[0], State: p.Cells[1], SyncState: p.Cells[2], SentLsn: uint64(p.LSN(3)),
			WriteLsn: uint64(p.LSN(4)), FlushLsn: uint64(p.LSN(5)), ReplayLsn: uint64(p.LSN(6)),
		})
		a.senderPIDs = append(a.senderPIDs, int(p.Int(7, 10)))
		a.clients = append(a.clients, client{logical: p.Bool(8), address: p.Cells[9]})
	}
	a.slotHolders = map[string]int{}
	for _, p.Cells = range slots {
		if !p.Bool(1) {
			a.failoverSlots = append(a.failoverSlots, p.Cells[0])
			continue
		}
		a.slots = append(a.slots, p.Cells[0])
		a.slotHolders[p.Cells[0]] = int(p.Int(2, 10))
	}
	return p.Err
}
