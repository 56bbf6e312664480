// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// proveSyncNames proves that the intended synchronous_standby_names is in force in all processes
// that decide whether a commit is acknowledged. The files contain the value already. These
// processes are the walsenders, which release the waiting commits, and the checkpointer, which
// keeps the flag that says whether commits wait at all. The proof includes the
// synchronized_standby_slots that follows from the value, because both are in one file.
func (s *Server) proveSyncNames(ctx context.Context, i *instance.Session, change syncChange) error {
	in := observerSource{s}.Intent()
	names := in.SyncNamesNow()
	if _, err := i.ReloadAllProcesses(ctx, in); err != nil {
		return err
	}
	if err := waitForWalsenders(ctx, i, change.before, names); err != nil {
		return err
	}
	if err := waitForCheckpointer(ctx, i, change.before, names); err != nil {
		return err
	}
	return s.noteSyncProof(ctx, i, names, change.count)
}

// noteSyncProof notes that a value is in force in all processes, from the server's present write
// position on.
func (s *Server) noteSyncProof(ctx context.Context, i *instance.Session, names string, changes uint64) error {
	row, err := i.QueryRow(
		ctx,
		"SELECT CASE WHEN pg_is_in_recovery() THEN '0/0' ELSE pg_current_wal_insert_lsn() END",
	)
	if err != nil {
		return err
	}
	barrier, err := wal.ParseLSN(row[0])
	if err != nil {
		return err
	}
	k := syncProof{names: names, pid: i.Server.PID, startTicks: i.Server.StartTicks, barrier: barrier}
	if !s.storeSyncProof(k, changes) {
		return refusedErrorf("synchronous_standby_names was changed meanwhile")
	}
	return nil
}

// waitForCheckpointer waits until the checkpointer has read the settings, and so has set the flag
// that makes commits wait. If commits had to wait before, the flag is already set.
//
// The end of a CHECKPOINT would not prove this. The checkpointer may find the request between two
// checks for the signal, and it does not check for the signal during an immediate checkpoint.
func waitForCheckpointer(ctx context.Context, i *instance.Session, before *syncProof, names string) error {
	if names == "" || (before != nil && before.names != "") {
		return nil
	}
	var pid []int // the checkpointer lives as long as the server
	return instance.Poll(ctx, time.Millisecond/2, func() (done bool, err error) {
		if len(pid) != 1 {
			pid, err = i.QueryPIDs(ctx, "SELECT pid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'checkpointer'")
		}
		if err != nil || len(pid) != 1 {
			return false, err
		}
		waits, err := i.ConfirmedWaits(ctx, pid)
		return waits[pid[0]] == "CheckpointerMain" || waits[pid[0]] == "CheckpointWriteDelay", err
	})
}
