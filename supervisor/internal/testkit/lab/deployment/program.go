// SPDX-License-Identifier: Apache-2.0

package deployment

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// haproxyProgram returns the program HAProxy, which uses the configuration in the node's directory.
func haproxyProgram() program {
	return program{name: "haproxy", path: "haproxy", args: func(n *lab.Node) []string {
		return []string{"-db", "-f", nodeFile(n, "haproxy.cfg")}
	}}
}

func pgbouncerProgram() program {
	return program{name: "pgbouncer", path: "pgbouncer", args: func(n *lab.Node) []string {
		return []string{nodeFile(n, "pgbouncer.ini")}
	}}
}

func keepalivedProgram() program {
	pids := []string{"keepalived.pid", "vrrp.pid"}
	return program{
		name:     "keepalived",
		path:     "keepalived",
		asRoot:   true,
		pidFiles: pids,
		args: func(n *lab.Node) []string {
			return []string{"--dont-fork", "--log-console", "--vrrp", "--use-file", nodeFile(n, "keepalived.conf"),
				"--pid", nodeFile(n, "keepalived.pid"), "--vrrp_pid", nodeFile(n, "vrrp.pid")}
		},
	}
}

// haproxyServers returns the lines of HAProxy's configuration for the servers. HAProxy sends
// connections to PostgreSQL, and health checks to the REST interface.
func haproxyServers(c *lab.Cluster) string {
	var lines strings.Builder
	for _, n := range c.Nodes {
		_, port, _ := net.SplitHostPort(n.APIAddress())
		fmt.Fprintf(&lines, "    server %s %s check port %s\n", n.Name, n.PostgresAddress(), port)
	}
	return lines.String()
}

func writeFiles(n *lab.Node, files map[string]string) error {
	var errs []error
	for name, text := range files {
		errs = append(errs, n.WriteFile(nodeFile(n, name), text))
	}
	return errors.Join(errs...)
}
