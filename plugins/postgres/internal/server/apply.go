// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Apply implements the service. It is refused if PostgreSQL is not running.
func (s *Server) Apply(ctx context.Context, req *pluginv1.ApplyRequest) (*pluginv1.ApplyResponse, error) {
	if err := s.epochs.Admit(req.GetEpoch()); err != nil {
		return nil, err
	}
	if strings.ContainsAny(req.GetSynchronousStandbyNames(), "\x00\n\r") {
		return nil, invalidErrorf("synchronous_standby_names must be one line")
	}
	i, err := s.spare.Connect(ctx, s.currentConfig())
	if err != nil {
		return nil, toStatus(err)
	}
	defer i.Close()
	err = s.applyState(
		ctx,
		i,
		desiredState{
			members:   req.GetMembers(),
			syncNames: req.GetSynchronousStandbyNames(),
			proveSync: req.GetSettle(),
		},
	)
	if err != nil {
		return nil, toStatus(err)
	}
	s.observer.RecheckSettings()
	return &pluginv1.ApplyResponse{DoneAtBoottimeNs: s.observer.NoteWorkDone()}, nil
}

// desiredState is the state that applyState establishes.
type desiredState struct {
	members   []string
	syncNames string
	// blockCommits is true if commits must be blocked until the server has become a primary.
	blockCommits bool
	// proveSync is true if synchronous_standby_names must be proven to be in force in all processes.
	proveSync bool
	// detach says that applyState must also remove the upstream.
	detach bool
	// holdsConsumers is set by applyState: see pgconf.Intent.
	holdsConsumers bool
}

// applyState brings files, settings and slots to the desired state.
func (s *Server) applyState(ctx context.Context, i *instance.Session, a desiredState) error {
	if err := s.adoptServer(ctx, i); err != nil {
		return err
	}
	now, err := i.ReadSettings(ctx)
	if err != nil {
		return err
	}
	if a.blockCommits, err = s.mustBlockCommits(ctx, i, now, a.blockCommits); err != nil {
		return err
	}
	a.holdsConsumers = now.SupportsFailoverSlots
	if a.holdsConsumers != (observerSource{s}).Intent().HoldsConsumers {
		s.forgetSyncProof() // the proof includes synchronized_standby_slots
	}
	wanted := pgconf.Intent{SyncNames: a.syncNames, CommitsBlocked: a.blockCommits}
	change := s.beginSyncChange(i.Server, now.SyncNames, wanted.SyncNamesNow())
	slots := slotNames(a.members)
	if err := s.writeDesiredState(i.Config, a, slots); err != nil {
		return err
	}
	if err := s.reloadSyncNames(ctx, i, change, a.proveSync); err != nil {
		return err
	}
	if err := s.updateSlots(ctx, i, slots); err != nil {
		return &slotError{err}
	}
	return nil
}

// writeDesiredState writes the desired state into the files that PostgreSQL reads.
func (s *Server) writeDesiredState(c *config.Config, a desiredState, slots []string) error {
	_, err := s.changeIntent(c, func(in *pgconf.Intent) {
		in.SyncNames, in.CommitsBlocked, in.HoldsConsumers = a.syncNames, a.blockCommits, a.holdsConsumers
		in.Slots = mergeNames(in.Slots, slots)
		if a.detach {
			in.Upstream = nil
		}
	})
	return err
}

// reloadSyncNames reloads PostgreSQL after a change of its files. With prove, it also ensures that
// the new synchronous_standby_names is proven to be in force, and that the proof has a barrier.
func (s *Server) reloadSyncNames(ctx context.Context, i *instance.Session, change syncChange, prove bool) error {
	if prove && !change.isProven {
		return s.proveSyncNames(ctx, i, change)
	}
	if err := i.ReloadIfNeeded(ctx, observerSource{s}.Intent()); err != nil {
		return err
	}
	if prove && change.before.barrier == 0 {
		return s.moveSyncBarrier(ctx, i)
	}
	return nil
}

// slotError says that everything but the replication slots is in the desired state. For example, an
// application uses all slots, or a slot that has the name of a member.
type slotError struct{ error }

// Unwrap returns the error of PostgreSQL.
func (e *slotError) Unwrap() error { return e.error }

func slotNames(members []string) []string {
	var out []string
	for _, m := range members {
		out = append(out, pgconf.SlotName(m))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func mergeNames(a, b []string) []string {
	out := append(slices.Clone(a), b...)
	slices.Sort(out)
	return slices.Compact(out)
}

// updateSlots creates the wanted slots, and drops other slots of pgvigil. A slot that is still in
// use remains, and a later call drops it. A slot that has lost its WAL is dropped and created
// again. If a slot cannot be created, the others are created nevertheless.
func (s *Server) updateSlots(ctx context.Context, i *instance.Session, wanted []string) error {
	sets, err := i.Query(
		ctx,
		"SELECT slot_name, active, coalesce(wal_status, '') FROM pg_replication_slots WHERE slot_type = "+
			"'physical' AND NOT temporary",
	)
	if err != nil {
		return err
	}
	owned := observerSource{s}.Intent().Slots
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
func (s *Server) forgetDroppedSlots(i *instance.Session, wanted []string, have map[string]bool) error {
	in := observerSource{s}.Intent()
	keep := slices.DeleteFunc(
		slices.Clone(in.Slots),
		func(n string) bool { return !slices.Contains(wanted, n) && !have[n] },
	)
	if len(keep) == len(in.Slots) {
		return nil
	}
	_, err := s.changeIntent(i.Config, func(in *pgconf.Intent) { in.Slots = keep })
	return err
}
