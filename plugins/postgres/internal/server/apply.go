// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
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
	i, err := s.spare.Connect(ctx, s.settings.Config())
	if err != nil {
		return nil, toStatus(err)
	}
	defer i.Close()
	err = s.applyState(ctx, i, settings.Desired{
		Slots: slotNames(req.GetMembers()), SyncNames: req.GetSynchronousStandbyNames(), ProveSync: req.GetSettle(),
	})
	if err != nil {
		return nil, toStatus(err)
	}
	s.observer.RecheckSettings()
	return &pluginv1.ApplyResponse{DoneAtBoottimeNs: s.observer.NoteWorkDone()}, nil
}

// applyState brings files, settings and slots to the desired state.
func (s *Server) applyState(ctx context.Context, i *instance.Session, a settings.Desired) error {
	if err := s.adoptServer(ctx, i); err != nil {
		return err
	}
	now, err := i.ReadSettings(ctx)
	if err != nil {
		return err
	}
	if a.BlockCommits, err = s.mustBlockCommits(ctx, i, now, a.BlockCommits); err != nil {
		return err
	}
	if err := s.settings.Apply(ctx, i, now, a); err != nil {
		return err
	}
	if err := s.updateSlots(ctx, i, a.Slots); err != nil {
		return &slotError{err}
	}
	return nil
}

// slotError says that everything but the replication slots is in the desired state. For example, an
// application uses all slots, or a slot that has the name of a member.
type slotError struct{ error }

// Unwrap returns the error of PostgreSQL.
func (e *slotError) Unwrap() error { return e.error }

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
func (s *Server) forgetDroppedSlots(i *instance.Session, wanted []string, have map[string]bool) error {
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

// slotNames returns the sorted names of the slots of members.
func slotNames(members []string) []string {
	var out []string
	for _, m := range members {
		out = append(out, pgconf.SlotName(m))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
