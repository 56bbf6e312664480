// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// Desired is the state that Apply establishes.
type Desired struct {
	// Slots are the sorted names of the slots of the other members.
	Slots     []string
	SyncNames string
	// BlockCommits is true if commits must be blocked until the server has become a primary.
	BlockCommits bool
	// ProveSync is true if synchronous_standby_names must be proven to be in force in all processes.
	ProveSync bool
	// Detach says that the upstream must be removed, too.
	Detach bool
}

// Apply writes the desired state into the files and reloads the server, whose settings are now.
func (s *Keeper) Apply(ctx context.Context, i *instance.Session, now instance.Settings, d Desired) error {
	if now.SupportsFailoverSlots != s.Intent().HoldsConsumers {
		s.forgetSyncProof() // the proof includes synchronized_standby_slots
	}
	wanted := pgconf.Intent{SyncNames: d.SyncNames, CommitsBlocked: d.BlockCommits}
	change := s.beginSyncChange(i.Server, now.SyncNames, wanted.SyncNamesNow())
	_, err := s.Change(i.Config, func(in *pgconf.Intent) {
		in.SyncNames, in.CommitsBlocked, in.HoldsConsumers = d.SyncNames, d.BlockCommits, now.SupportsFailoverSlots
		in.Slots = slices.Compact(slices.Sorted(slices.Values(slices.Concat(in.Slots, d.Slots))))
		if d.Detach {
			in.Upstream = nil
		}
	})
	if err != nil {
		return err
	}
	return s.reloadSyncNames(ctx, i, change, d.ProveSync)
}

// reloadSyncNames reloads PostgreSQL after a change of its files. With prove, it also ensures that
// the new synchronous_standby_names is proven to be in force, and that the proof has a barrier.
func (s *Keeper) reloadSyncNames(ctx context.Context, i *instance.Session, change syncChange, prove bool) error {
	if prove && !change.isProven {
		return s.proveSyncNames(ctx, i, change)
	}
	if err := i.ReloadIfNeeded(ctx, s.Intent()); err != nil {
		return err
	}
	if prove && change.before.barrier == 0 {
		return s.MoveSyncBarrier(ctx, i)
	}
	return nil
}

// proveSyncNames proves that the intended synchronous_standby_names is in force in all processes
// that decide whether a commit is acknowledged. The files contain the value already. These
// processes are the walsenders, which release the waiting commits, and the checkpointer, which
// keeps the flag that says whether commits wait at all. The proof includes the
// synchronized_standby_slots that follows from the value, because both are in one file.
func (s *Keeper) proveSyncNames(ctx context.Context, i *instance.Session, change syncChange) error {
	in := s.Intent()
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
func (s *Keeper) noteSyncProof(ctx context.Context, i *instance.Session, names string, changes uint64) error {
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
		return errors.New("synchronous_standby_names was changed meanwhile")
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

// MoveSyncBarrier moves the barrier of the proof that was made before the promotion. The barrier is
// then where the new primary begins to write.
func (s *Keeper) MoveSyncBarrier(ctx context.Context, i *instance.Session) error {
	s.mu.Lock()
	k, changes := s.syncProof.forServer(i.Server), s.syncProof.changes
	s.mu.Unlock()
	if k == nil {
		return nil
	}
	return s.noteSyncProof(ctx, i, k.names, changes)
}

// NoteSyncProofOfStart notes that the synchronous_standby_names of the start is in force in all
// processes. If the value of the server cannot be found out, nothing is noted.
func (s *Keeper) NoteSyncProofOfStart(
	ctx context.Context,
	c *config.Config,
	connect func(context.Context, *config.Config) (*instance.Session, error),
) {
	changes := s.forgetSyncProof()
	i, err := connect(ctx, c)
	if err != nil {
		s.noteSyncProofOfDetachedStart(c, changes)
		return
	}
	defer i.Close()
	v, err := i.ReadSettings(ctx)
	if err == nil && v.SyncNames == s.Intent().SyncNamesNow() {
		err = s.noteSyncProof(ctx, i, v.SyncNames, changes)
	}
	if err != nil {
		s.log.Warn("synchronous_standby_names may not be in force yet", "error", err)
	}
}
