// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// Conn is one connection. It is not safe for concurrent use.
type Conn struct {
	pg *pgconn.PgConn
	// mustClose is true if the session must not stay open for later use. An open session keeps
	// others from copying or dropping its database.
	mustClose bool
	// Login is how a session of ConnectRemote logged in.
	Login Login
}

// Rows are the rows of one result. NULL becomes the empty string.
type Rows [][]string

// FirstColumn returns the first cell of each row.
func (r Rows) FirstColumn() (cells []string) {
	for _, row := range r {
		cells = append(cells, row[0])
	}
	return cells
}

// Address is where a running server listens for connections from its own host. The configuration
// may already have other values, which come into force with the next start.
type Address struct {
	// SocketDir is the directory of the unix socket.
	SocketDir string
	// Host is the first address on which the server listens for TCP connections. It is "*" for all
	// addresses, and empty if there is none.
	Host string
	// Port is part of the socket's name.
	Port uint16
}

// ConnectReplication connects to another member's server as the replication role. The server starts
// a walsender for the connection.
func ConnectReplication(ctx context.Context, c *config.Config, p pgconf.Peer) (*Conn, error) {
	cfg, err := loginAttempt{role: c.Replication}.connectionConfig(p, securityOptions(c, c.Replication), nil)
	if err != nil {
		return nil, err
	}
	delete(cfg.RuntimeParams, "search_path")
	cfg.RuntimeParams["replication"] = "true"
	ctx, cancel := context.WithTimeout(ctx, loginLimit)
	defer cancel()
	return openConnection(ctx, cfg)
}

// loginLimit is how long a login to another member may take. A lock or a trigger can hold it up.
const loginLimit = 10 * time.Second

// securityOptions returns the options that secure a connection to another member: how the
// connection is encrypted, and which authentication the server may ask for.
func securityOptions(c *config.Config, a config.Account) string {
	out := "sslmode=" + a.SSLMode + " require_auth=" + c.RequireAuth(a)
	for _, o := range []struct{ name, value string }{
		{"sslrootcert", a.SSLRootCert}, {"sslcert", a.SSLCert}, {"sslkey", a.SSLKey},
		{"channel_binding", a.ChannelBinding},
	} {
		if o.value != "" {
			out += " " + o.name + "='" + o.value + "'"
		}
	}
	return out
}

// connectionConfig returns the configuration of a connection to one host. Environment variables do
// not change the connection. With sslmode prefer and allow there is one fallback: the other kind of
// connection, encrypted or not, to the same host.
func (w loginAttempt) connectionConfig(
	p pgconf.Peer,
	options string,
	params map[string]string,
) (*pgconn.Config, error) {
	host := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(p.Host)
	cfg, err := pgconn.ParseConfig(
		fmt.Sprintf("host='%s' port=%d user=nobody passfile=/dev/null %s", host, p.Port, options),
	)
	if err != nil {
		return nil, fmt.Errorf("connection settings: %w", err)
	}
	cfg.User, cfg.Password, cfg.Database = w.role.Username, PreparePassword(w.role.Password), w.database
	cfg.ValidateConnect, cfg.AfterConnect = nil, nil
	cfg.RuntimeParams = map[string]string{"application_name": "pgvigil", "search_path": "pg_catalog"}
	maps.Copy(cfg.RuntimeParams, params)
	return cfg, refuseRevoked(cfg, w.role.SSLCRL)
}

func openConnection(ctx context.Context, cfg *pgconn.Config) (*Conn, error) {
	pg, err := pgconn.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &Conn{pg: pg}, nil
}

// Query runs statements in one round trip and returns the rows of each.
func (c *Conn) Query(ctx context.Context, sql string) ([]Rows, error) {
	results, err := c.pg.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, err
	}
	out := make([]Rows, 0, len(results))
	for _, r := range results {
		rows := make(Rows, 0, len(r.Rows))
		for _, cells := range r.Rows {
			row := make([]string, len(cells))
			for i, cell := range cells {
				row[i] = string(cell)
			}
			rows = append(rows, row)
		}
		out = append(out, rows)
	}
	return out, nil
}

// QueryEach runs statements and calls each for every row as soon as the row arrives. The cells are
// valid during that call only.
func (c *Conn) QueryEach(ctx context.Context, sql string, each func(cells [][]byte)) error {
	results := c.pg.Exec(ctx, sql)
	for results.NextResult() {
		rows := results.ResultReader()
		for rows.NextRow() {
			each(rows.Values())
		}
		_, _ = rows.Close() // results.Close returns the same error
	}
	return results.Close()
}

// QueryRow runs one statement that returns exactly one row.
func (c *Conn) QueryRow(ctx context.Context, sql string) ([]string, error) {
	out, err := c.Query(ctx, sql)
	if err != nil {
		return nil, err
	}
	if len(out) == 0 || len(out[0]) != 1 {
		return nil, fmt.Errorf("answer without a row")
	}
	return out[0][0], nil
}

// ServerVersion returns the version that the server reported when the connection was opened.
func (c *Conn) ServerVersion() string { return c.pg.ParameterStatus("server_version") }

// IsClosed reports whether the connection is closed and cannot be used any more.
func (c *Conn) IsClosed() bool { return c.pg.IsClosed() }

// IsReusable reports whether the session can be kept for later: no statement is running, no
// transaction is open, and the session does not keep others from copying or dropping its database.
func (c *Conn) IsReusable() bool {
	return !c.mustClose && !c.pg.IsClosed() && !c.pg.IsBusy() && c.pg.TxStatus() == 'I'
}

// IsStillUsable reports whether a session that was kept still works and still has the rights of a
// superuser.
func (c *Conn) IsStillUsable(ctx context.Context) bool {
	_, err := c.Query(ctx, "SET session_replication_role = origin")
	return err == nil
}

// Close ends the connection without waiting for the server.
func (c *Conn) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	_ = c.pg.Close(ctx)
}

// LacksWAL asks for the WAL from a position on a timeline, and reports whether the server no longer
// has the file. The connection must be one of ConnectReplication, and cannot be used afterwards. An
// error means that the answer is not known.
func (c *Conn) LacksWAL(ctx context.Context, from string, timeline uint32) (bool, error) {
	// A server that has nothing to send yet does not answer. So silence until the deadline means
	// that no WAL is missing.
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	f := c.pg.Frontend()
	f.Send(&pgproto3.Query{String: fmt.Sprintf("START_REPLICATION PHYSICAL %s TIMELINE %d", from, timeline)})
	if err := f.Flush(); err != nil {
		return false, err
	}
	accepted := false
	for {
		message, err := c.pg.ReceiveMessage(ctx)
		if err != nil {
			if accepted && ctx.Err() != nil {
				return false, nil
			}
			return false, err
		}
		switch m := message.(type) {
		case *pgproto3.CopyBothResponse:
			accepted = true
		case *pgproto3.CopyData, *pgproto3.CopyDone:
			return false, nil
		case *pgproto3.ErrorResponse:
			const undefinedFile = "58P01"
			if m.Code == undefinedFile {
				return true, nil
			}
			return false, errors.New(m.Message)
		}
	}
}

// IsRecovering reports whether the server is a standby.
func (c *Conn) IsRecovering(ctx context.Context) (bool, error) {
	row, err := c.QueryRow(ctx, "SELECT pg_is_in_recovery()")
	return err == nil && row[0] == "t", err
}
