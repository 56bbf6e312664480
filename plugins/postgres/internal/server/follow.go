// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"context"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Follow implements the service.
func (s *Server) Follow(ctx context.Context, req *pluginv1.FollowRequest) (*pluginv1.FollowResponse, error) {
	upstream, err := parsePeer(req.GetUpstream())
	if err != nil {
		return nil, err
	}
	if err := s.epochs.Admit(req.GetEpoch()); err != nil {
		return nil, err
	}
	if err := s.setUpstream(ctx, s.settings.Config(), &upstream); err != nil {
		return nil, toStatus(err)
	}
	return &pluginv1.FollowResponse{DoneAtBoottimeNs: s.observer.NoteWorkDone()}, nil
}

// setUpstream makes a running standby stream from upstream, or from nobody if upstream is nil.
func (s *Server) setUpstream(ctx context.Context, c *config.Config, upstream *pgconf.Peer) error {
	i, err := s.spare.Connect(ctx, c)
	if err != nil {
		return err
	}
	defer i.Close()
	if standby, err := i.IsRecovering(ctx); err != nil || !standby {
		return cmp.Or(err, refusedErrorf("PostgreSQL is a primary"))
	}
	if err := s.adoptServer(ctx, i); err != nil {
		return err
	}
	if err := settings.SetStandby(c, c.DataDir); err != nil {
		return err
	}
	if _, err := s.settings.Change(c, func(in *pgconf.Intent) {
		useUpstream(c, in, upstream)
		in.StartedToLead = in.StartedToLead && upstream == nil
	}); err != nil {
		return err
	}
	return i.ReloadAndWait(ctx, s.settings.Intent())
}
