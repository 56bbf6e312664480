// SPDX-License-Identifier: Apache-2.0

package roles

import (
	"context"
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// CreateMissing creates missing roles and passwords. It does not change what a role already
// has. If tell is true, it logs where a role differs from the configuration. The transaction does
// not wait for standbys, because they may need these roles to stream.
func (s *Keeper) CreateMissing(ctx context.Context, i *instance.Session, tell bool) error {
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
		if tell && has[a.Username] && a.Password != "" && !matchesPassword(row[1], a) {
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
	sql, err := roleStatements(i.Config, has)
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
