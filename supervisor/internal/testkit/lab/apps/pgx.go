// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// pgxDriver runs pgx in this process, with its own dialer, in the network of the clients.
type pgxDriver struct{ cluster *lab.Cluster }

func (d pgxDriver) connect(ctx context.Context, connString string) (connection, error) {
	config, err := pgx.ParseConfig(connString)
	if err != nil {
		return nil, err
	}
	dial := config.DialFunc
	config.DialFunc = func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = d.cluster.AsClient(func() (err error) {
			conn, err = dial(ctx, network, address)
			return err
		})
		return conn, err
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	return pgxConnection{conn}, err
}

func (pgxDriver) stop() {}

type pgxConnection struct{ conn *pgx.Conn }

func (c pgxConnection) transact(ctx context.Context, statements []string) (value string, err error) {
	tx, err := c.conn.Begin(ctx)
	for i := 0; err == nil && i < len(statements); i++ {
		switch {
		case statements[i] == think:
			sleep.WithContext(ctx, thinkTime)
		case i < len(statements)-1:
			_, err = tx.Exec(ctx, statements[i])
		default:
			err = tx.QueryRow(ctx, statements[i]).Scan(&value)
		}
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w", errNotCommitted, err)
	}
	return value, tx.Commit(ctx)
}

func (c pgxConnection) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.conn.Close(ctx) // the server may be gone
}
