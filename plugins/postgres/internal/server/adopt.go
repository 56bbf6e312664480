// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// adoptServer prepares a server that somebody else started, before its files are changed for the
// first time. It finds out which files the server reads, keeps the settings in them, and creates
// the roles that are missing.
func (s *Server) adoptServer(ctx context.Context, i *instance.Session) error {
	if l, ok := launch.RunningLauncher(i.Config.DaemonRunDir); ok && l.Postmaster() == i.Server.Process() {
		return nil
	}
	row, err := i.QueryRow(ctx, `SELECT current_setting('config_file'), current_setting('hba_file'),
 current_setting('ident_file'), pg_is_in_recovery()`)
	if err != nil {
		return err
	}
	if err := s.settings.Adopt(ctx, i, row[0], row[1], row[2]); err != nil {
		return err
	}
	fresh := s.adoptedPID.Swap(int64(i.Server.PID)) != int64(i.Server.PID)
	if fresh {
		s.log.Warn("postgresql adopted without a launcher: "+
			"there is no deadman until the next start", "pid", i.Server.PID, "config_file", row[0], "unit", process.SystemdUnit(i.Server.PID))
	}
	if row[3] == "t" {
		return nil
	}
	return s.roles.CreateMissing(ctx, i, fresh)
}

// PreviewAdoption implements the service.
func (s *Server) PreviewAdoption(
	ctx context.Context,
	_ *pluginv1.PreviewAdoptionRequest,
) (*pluginv1.PreviewAdoptionResponse, error) {
	c := s.settings.Config()
	i, err := instance.Open(ctx, c)
	if session.IsRefusal(err) {
		return &pluginv1.PreviewAdoptionResponse{
			LoginProblem:    err.Error(),
			MissingHbaLines: []string{"local all " + c.Superuser.Username + " peer"},
		}, nil
	}
	if err != nil {
		return nil, toStatus(err)
	}
	defer i.Close()
	out, err := settings.PreviewAdoption(ctx, i)
	return out, toStatus(err)
}
