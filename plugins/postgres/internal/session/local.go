// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// ConnectLocal connects to the server of this host over its unix socket, as a superuser. The server
// cancels statements that take longer than limit; 0 means no limit.
//
// The operator may have taken the login from the configured superuser, or closed the database
// postgres. Then pgvigil's own role or another database is used. If no login works, the error is
// what the server answered to the configured superuser.
func ConnectLocal(ctx context.Context, c *config.Config, a Address, limit time.Duration) (*Conn, error) {
	role, places, readCatalog := c.Superuser, standardDatabases(), false
	var first error
	for {
		conn, err := loginAttempt{role, places[0]}.connectLocal(ctx, c, a, limit)
		if err == nil {
			return conn, nil
		}
		if first == nil {
			first = err
		}
		code, _, _ := ServerError(err)
		switch code {
		case invalidAuthorization, invalidPassword, insufficientPrivilege, tooManyConnections:
			if role.Username == config.OwnRole {
				return nil, first
			}
			role = config.Account{Username: config.OwnRole}
		case undefinedDatabase, notInPrerequisiteState:
			if places = places[1:]; len(places) == 0 && !readCatalog {
				places, readCatalog = siteDatabases(c), true
			}
			if len(places) == 0 {
				return nil, &pgconn.PgError{Severity: "FATAL", Code: code, Message: allDatabasesClosed}
			}
		default:
			return nil, first
		}
	}
}

// ConnectDatabase connects to one database of the server of this host, as ConnectLocal does.
func ConnectDatabase(ctx context.Context, c *config.Config, a Address, database string) (*Conn, error) {
	conn, err := loginAttempt{c.Superuser, database}.connectLocal(ctx, c, a, 0)
	if IsRefusal(err) {
		return loginAttempt{config.Account{Username: config.OwnRole}, database}.connectLocal(ctx, c, a, 0)
	}
	return conn, err
}

const allDatabasesClosed = "no database accepts connections: open one in single-user mode (docs/troubleshoot.md, pgvigil works with another login)"

func (w loginAttempt) connectLocal(
	ctx context.Context,
	c *config.Config,
	a Address,
	limit time.Duration,
) (*Conn, error) {
	if a.SocketDir == "" {
		a = Address{SocketDir: c.SocketDir, Port: c.Port}
	}
	cfg, err := w.connectionConfig(
		pgconf.Peer{Host: a.SocketDir, Port: a.Port},
		"sslmode=disable",
		knownParameters(c, true),
	)
	if err != nil {
		return nil, err
	}
	cfg.RuntimeParams["statement_timeout"] = fmt.Sprint(limit.Milliseconds())
	cfg.DialFunc = dialServerOf(c.OS.UID)
	conn, err := openConnection(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if conn.pg.ParameterStatus("is_superuser") != "on" {
		conn.Close()
		return nil, &pgconn.PgError{
			Severity: "FATAL",
			Code:     insufficientPrivilege,
			Message:  fmt.Sprintf("role %q is no superuser", w.role.Username),
		}
	}
	conn.mustClose = w.database != usualDatabase
	return conn, nil
}
