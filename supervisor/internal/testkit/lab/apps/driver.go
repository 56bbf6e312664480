// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"context"
	_ "embed"
	"errors"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// Driver is the name of a library with which applications connect to PostgreSQL.
type Driver string

// These are the drivers.
const (
	Libpq Driver = "libpq"
	Pgx   Driver = "pgx"
	JDBC  Driver = "JDBC"
)

// AllDrivers returns the drivers.
func AllDrivers() []Driver { return []Driver{Libpq, Pgx, JDBC} }

// driver opens connections. The calls of a driver and of its connections return when their context
// ends, even if the library still waits.
type driver interface {
	connect(ctx context.Context, connString string) (connection, error)
	stop()
}

type connection interface {
	// transact runs the statements in one transaction, and returns the value that the last one
	// selects. The error is errNotCommitted if the transaction certainly had no effect.
	transact(ctx context.Context, statements []string) (string, error)
	close()
}

var errNotCommitted = errors.New("not committed")

// think is not sent to the server. In its place, the application works for thinkTime while its
// transaction is open.
const (
	think     = "think"
	thinkTime = 10 * time.Millisecond
)

var (
	//go:embed libpq.py
	libpqSource string
	//go:embed Jdbc.java
	jdbcSource string
)

// startDriver uses the distribution's psycopg2 and JDBC driver.
func startDriver(c *lab.Cluster, name Driver) (driver, error) {
	switch name {
	case Libpq:
		return startBridge(c, "libpq.py", libpqSource, "/usr/bin/python3", "-I")
	case JDBC:
		return startBridge(c, "Jdbc.java", jdbcSource, "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
			"-XX:-UsePerfData", "-cp", "/usr/share/java/postgresql.jar:/usr/share/java/postgresql-jdbc.jar")
	}
	return pgxDriver{c}, nil
}
