// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/initdb"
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
	return s.createMissingRoles(ctx, i, fresh)
}

// createMissingRoles creates missing roles and passwords. It does not change what a role already
// has. If tell is true, it logs where a role differs from the configuration. The transaction does
// not wait for standbys, because they may need these roles to stream.
func (s *Server) createMissingRoles(ctx context.Context, i *instance.Session, tell bool) error {
	accounts := map[string]config.Account{}
	var names []string
	for _, a := range []config.Account{i.Config.Rewind, i.Config.Replication, i.Config.Superuser} {
		accounts[a.Username] = a
		names = append(names, session.QuoteLiteral(a.Username))
	}
	sets, err := i.Query(ctx, `SELECT rolname, coalesce(rolpassword, ''), rolcanlogin, rolreplication
 FROM pg_authid WHERE rolname IN (`+strings.Join(names, ", ")+")")
	if err != nil {
		return err
	}
	has := map[string]bool{}
	for _, row := range sets[0] {
		a := accounts[row[0]]
		has[a.Username] = row[1] != ""
		if tell && has[a.Username] && a.Password != "" && !initdb.MatchesPassword(row[1], a) {
			s.log.Warn("password of a role differs from the configuration: other members cannot log in",
				"role", a.Username)
		}
		if tell && (row[2] != "t" || a.Username == i.Config.Replication.Username && row[3] != "t") {
			s.log.Warn("role lacks LOGIN or REPLICATION: other members cannot log in", "role", a.Username)
		}
	}
	if _, there := has[i.Config.Superuser.Username]; !there {
		// This session did not need the role, so the operator has removed the role. Do not create
		// it again.
		has[i.Config.Superuser.Username] = true
	}
	sql, err := initdb.RoleStatements(i.Config, has)
	if err != nil || len(sql) == 0 {
		return err
	}
	_, err = i.Query(ctx, "BEGIN; SET LOCAL synchronous_commit = local; SET LOCAL log_statement = none; "+
		"SET LOCAL log_min_duration_statement = -1; "+strings.Join(sql, "; ")+"; COMMIT")
	if err != nil {
		return fmt.Errorf("roles: %w", err)
	}
	s.log.Info("missing roles and passwords created", "statements", len(sql))
	return nil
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
