// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/initdb"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// roleTaskInterval is how often a primary repeats a roleTask.
const roleTaskInterval = 10 * time.Second

// beginRoleChangeSQL begins a transaction that waits neither for standbys nor for locks. Its
// statements stay out of PostgreSQL's log, because they may contain the verifier of a password. They
// use no function or operator that a user has created.
const beginRoleChangeSQL = `BEGIN; SET LOCAL synchronous_commit = local; SET LOCAL lock_timeout = '100ms';
SET LOCAL log_statement = none; SET LOCAL log_min_duration_statement = -1; SET LOCAL log_min_error_statement = panic;
SET LOCAL search_path = pg_catalog, pg_temp; `

// roleTask times work on a role that follows the configuration.
type roleTask struct {
	config  *config.Config // the configuration of the last run
	next    time.Time
	failure string // the error of the last run
}

// runWhenDue runs work at once for a new configuration, and then at intervals. After a new failure
// it tries again soon, because a lock is the usual cause. It logs a lasting failure once.
func (t *roleTask) runWhenDue(ctx context.Context, s *Server, block string, work func(context.Context, *config.Config) error) {
	c := s.settings.Config()
	if c == t.config && time.Now().Before(t.next) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	err := work(ctx, c)
	t.config, t.next = c, time.Now().Add(roleTaskInterval)
	switch {
	case err == nil:
		t.failure = ""
	case err.Error() != t.failure:
		t.failure, t.next = err.Error(), time.Now().Add(time.Second)
		s.log.Warn("role is not as configured, and pgvigil tries again", "block", block, "error", err)
	}
}

// setPassword gives a role its configured password, and reports whether that was necessary. It does
// not create a missing role. The session must have run beginRoleChangeSQL.
func setPassword(ctx context.Context, conn *session.Conn, c *config.Config, role config.Account) (bool, error) {
	sets, err := conn.Query(ctx, "SELECT rolpassword FROM pg_authid WHERE rolname = "+session.QuoteLiteral(role.Username))
	if err != nil || len(sets[0]) == 0 {
		return false, err
	}
	sql, err := initdb.PasswordStatements(c, role, sets[0][0][0])
	if err != nil || len(sql) == 0 {
		return false, err
	}
	_, err = conn.Query(ctx, sql[0])
	return true, err
}
