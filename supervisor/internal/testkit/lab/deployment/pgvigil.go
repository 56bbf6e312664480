// SPDX-License-Identifier: Apache-2.0

package deployment

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// DeployPgvigil deploys HAProxy, PgBouncer, Keepalived and pgvigil-tickle on every host of a cluster
// that has not been started yet. The configuration of the routers is what pgvigil render prints. The
// supervisors control them through the router plugins.
func DeployPgvigil(c *lab.Cluster) (*Deployment, error) {
	client, err := c.ClientConfig(time.Second)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		blocks := fmt.Sprintf(
			routerBlocks,
			nodeFile(n, "haproxy.sock"),
			VIP,
			nodeFile(n, "vrrp"),
			nodeFile(n, "haproxy.sock"),
			n.SocketDir(),
			client.User,
			client.Password,
		)
		if err := n.WriteConfig(n.DefaultConfig() + blocks); err != nil {
			return nil, err
		}
		if err := n.CreateCertificates(); err != nil {
			return nil, err
		}
		files, err := renderFiles(c, n)
		if err != nil {
			return nil, err
		}
		users := nodeFile(n, "users.txt")
		files["users.txt"] = fmt.Sprintf("%q %q\n", client.User, client.Password)
		files["pgbouncer.ini"] = strings.Replace(files["pgbouncer.ini"], "/etc/pgbouncer/userlist.txt", users, 1)
		files["tickle.secret"] = c.JoinSecrets[0]
		if err := writeFiles(n, files); err != nil {
			return nil, err
		}
	}
	proxy := haproxyProgram()
	proxy.asRoot = true // HAProxy switches to another user itself
	return newDeployment(c, product{
		programs:  []program{proxy, pgbouncerProgram(), tickleProgram(c), keepalivedProgram()},
		checkHost: checkTickle,
		startCluster: func(ctx context.Context, d *Deployment) error {
			if err := c.BringUp(ctx); err != nil {
				return err
			}
			return d.StartPrograms()
		},
		powerOn: (*lab.Node).StartHost,
		waitHealthy: func(ctx context.Context) error {
			if err := c.WaitHealthy(ctx); err != nil || c.Durability() != "quorum" {
				return err
			}
			return c.WaitCohort(ctx, 1, c.Nodes...)
		},
		standbyPorts: map[uint16]bool{WritePort: false, ReadPort: true, PooledPort: false},
	}), nil
}

const routerBlocks = `
router "haproxy" {
  sockets         = [%q]
  replica_backend = "replica"
  max_lag         = "16MB"
  write_address   = "127.0.0.2:5000"
}

router "keepalived" {
  vip             = %q
  follow          = "haproxy"
  track_file      = %q
  haproxy_socket  = %q
  haproxy_backend = "primary"

  pgbouncer_address = "127.0.0.1:6432"
}

router "pgbouncer" {
  consoles = ["host=%s user=%s"]
  password = %q
}
`

// renderFiles returns the files that pgvigil render creates from a node's configuration.
func renderFiles(c *lab.Cluster, n *lab.Node) (map[string]string, error) {
	var members []string
	for _, m := range c.Nodes {
		members = append(members, "--member="+m.Name+"="+m.Address)
	}
	files := map[string]string{}
	for name, args := range map[string][]string{
		"haproxy.cfg":     append([]string{"haproxy"}, members...),
		"keepalived.conf": append([]string{"keepalived", "--vip=" + VIP + "/24", "--interface=eth0"}, members...),
		"pgbouncer.ini":   {"pgbouncer"},
	} {
		text, err := n.RunPgvigil(append([]string{"render"}, args...)...)
		if err != nil {
			return nil, err
		}
		files[name] = text
	}
	return files, nil
}
