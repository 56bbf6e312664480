// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/slots"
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
		Slots: slots.Names(req.GetMembers()), SyncNames: req.GetSynchronousStandbyNames(), ProveSync: req.GetSettle(),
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
	if err := s.slots.Update(ctx, i, a.Slots); err != nil {
		return &slotError{err}
	}
	return nil
}

// slotError says that everything but the replication slots is in the desired state. For example, an
// application uses all slots, or a slot that has the name of a member.
type slotError struct{ error }

// Unwrap returns the error of PostgreSQL.
func (e *slotError) Unwrap() error { return e.error }
