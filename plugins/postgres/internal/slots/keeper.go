// SPDX-License-Identifier: Apache-2.0

// Package slots alone creates, advances and drops replication slots: those of the members, that of
// the archive, and stale copies of failover slots.
package slots

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Settings is what a Keeper needs of package settings. The intent lists the slots of the members.
type Settings interface {
	Config() *config.Config
	Intent() pgconf.Intent
	Change(*config.Config, func(*pgconf.Intent)) (changed bool, err error)
	ReloadIfChanged(*config.Config, func(*pgconf.Intent)) (changed bool, err error)
}

// Keeper maintains the replication slots of this member's server. It has no lock, so a promotion
// never waits for a task that waits for another host. Each task keeps its state to itself, and
// reads the slots from PostgreSQL again in every round.
type Keeper struct {
	log      *slog.Logger
	settings Settings
	observer *observe.Observer
	spare    *instance.Spare
}

// New allocates a Keeper.
func New(log *slog.Logger, settings Settings, observer *observe.Observer, spare *instance.Spare) *Keeper {
	return &Keeper{log: log, settings: settings, observer: observer, spare: spare}
}

// Run looks after the copies of failover slots, and after this standby's slot on its primary,
// until ctx ends.
func (s *Keeper) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() {
		var k copyKeeper
		s.observer.AfterEachAnswer(ctx, func(st *pluginv1.ObserveResponse, r *observe.Replication) { k.keep(ctx, s, st, r) })
	})
	var w slotWatch
	for last := range s.observer.Snapshots(ctx) {
		if last.IsRunning() {
			w.checkIfCutOff(ctx, s, last, &tasks)
		}
	}
}

// Names returns the sorted names of the slots of members.
func Names(members []string) []string {
	var out []string
	for _, m := range members {
		out = append(out, pgconf.SlotName(m))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Update creates the wanted slots, and drops other slots of pgvigil. A slot that is still in
// use remains, and a later call drops it. A slot that has lost its WAL is dropped and created
// again. If a slot cannot be created, the others are created nevertheless.
func (s *Keeper) Update(ctx context.Context, i *instance.Session, wanted []string) error {
	sets, err := i.Query(
		ctx,
		"SELECT slot_name, active, coalesce(wal_status, '') FROM pg_replication_slots WHERE slot_type = "+
			"'physical' AND NOT temporary",
	)
	if err != nil {
		return err
	}
	owned := s.settings.Intent().Slots
	have := map[string]bool{}
	for _, row := range sets[0] {
		name, active, lost := row[0], row[1] == "t", row[2] == "lost"
		have[name] = true
		drop := slices.Contains(owned, name) && !active && (lost || !slices.Contains(wanted, name))
		if drop || name == pgconf.ArchiveSlot && len(wanted) == 0 { // a dismantled cluster keeps no slot
			have[name] = false
			if _, err := i.Query(ctx, "SELECT pg_drop_replication_slot("+session.QuoteLiteral(name)+")"); err != nil {
				return err
			}
		}
	}
	var failed error
	for _, name := range wanted {
		if have[name] {
			continue
		}
		if _, err := i.Query(ctx, "SELECT pg_create_physical_replication_slot("+session.QuoteLiteral(name)+", true)"); err != nil {
			failed = errors.Join(failed, fmt.Errorf("replication slot %s: %w", name, err))
		}
	}
	return errors.Join(failed, s.forgetDroppedSlots(i, wanted, have))
}

// forgetDroppedSlots removes slots that no longer exist from the intent.
func (s *Keeper) forgetDroppedSlots(i *instance.Session, wanted []string, have map[string]bool) error {
	in := s.settings.Intent()
	keep := slices.DeleteFunc(
		slices.Clone(in.Slots),
		func(n string) bool { return !slices.Contains(wanted, n) && !have[n] },
	)
	if len(keep) == len(in.Slots) {
		return nil
	}
	_, err := s.settings.Change(i.Config, func(in *pgconf.Intent) { in.Slots = keep })
	return err
}
