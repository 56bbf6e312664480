// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// Target is a way to the primary.
type Target struct {
	Name string
	// ConnStrings has a connection string for each driver, without user and password. Those of libpq
	// and pgx consist of keywords and values.
	ConnStrings map[Driver]string
	// Pooled says that sessions belong to a pooler, and outlive the connections of clients.
	Pooled bool
	// PgxDeadline limits each transaction of pgx, whose connection string has no such setting. 0
	// means no limit.
	PgxDeadline time.Duration
}

// Address returns the target for one address that leads to the primary.
func Address(name, host string, port uint16) Target {
	keywords := fmt.Sprintf("host=%s port=%d dbname=postgres", host, port)
	return Target{Name: name, ConnStrings: map[Driver]string{
		Libpq: keywords, Pgx: keywords, JDBC: fmt.Sprintf("jdbc:postgresql://%s:%d/postgres", host, port),
	}}
}

// Pooler returns the target for a PgBouncer in transaction mode. The drivers use no named prepared
// statements there, because PgBouncer before 1.21 does not support them.
func Pooler(name, host string, port uint16) Target {
	t := Address(name, host, port)
	t.Pooled = true
	t.ConnStrings[Pgx] += " default_query_exec_mode=exec"
	t.ConnStrings[JDBC] += "?prepareThreshold=0"
	return t
}

// HostList returns the target for clients that know all nodes, and look for the primary themselves.
func HostList(c *lab.Cluster) Target {
	var hosts, addresses []string
	for _, n := range c.Nodes {
		hosts, addresses = append(hosts, n.Address), append(addresses, n.PostgresAddress())
	}
	_, port, _ := net.SplitHostPort(addresses[0])
	keywords := "host=" + strings.Join(hosts, ",") + " port=" + port + " dbname=postgres target_session_attrs=read-write"
	return Target{Name: "host list", ConnStrings: map[Driver]string{
		Libpq: keywords, Pgx: keywords,
		JDBC: "jdbc:postgresql://" + strings.Join(addresses, ",") + "/postgres?targetServerType=primary",
	}}
}

// HostListWithTimeouts is like HostList, with the settings that docs/clients.md recommends.
func HostListWithTimeouts(c *lab.Cluster) Target {
	t := HostList(c)
	t.Name += " with timeouts"
	t.ConnStrings[Libpq] += " connect_timeout=2 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=4000"
	t.ConnStrings[Pgx] += " connect_timeout=2"
	t.ConnStrings[JDBC] += "&connectTimeout=2&socketTimeout=4"
	t.PgxDeadline = 4 * time.Second
	return t
}

// login is the role of the clients. Its name and its password need no quotes.
type login struct{ user, password string }

func labLogin(c *lab.Cluster) (login, error) {
	config, err := c.ClientConfig(0)
	if err != nil {
		return login{}, err
	}
	return login{config.User, config.Password}, nil
}

// connString returns the whole connection string. name becomes the application_name.
func (t Target) connString(d Driver, l login, name string) string {
	text := t.ConnStrings[d]
	if d != JDBC {
		return fmt.Sprintf("%s user=%s password=%s application_name=%s", text, l.user, l.password, name)
	}
	separator := "?"
	if strings.Contains(text, "?") {
		separator = "&"
	}
	return fmt.Sprintf("%s%suser=%s&password=%s&ApplicationName=%s", text, separator, l.user, l.password, name)
}
