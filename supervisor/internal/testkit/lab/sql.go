// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
)

// labRole is the PostgreSQL role of the lab's own clients.
const labRole = "lab"

// Connect connects to the node's PostgreSQL as the lab's role. It uses the Unix socket, which no
// network fault affects. It reaches a virtual machine over the network.
func (n *Node) Connect(ctx context.Context) (*pgx.Conn, error) {
	if n.isVirtual() {
		return n.connectOverNetwork(ctx, labRole)
	}
	config, err := n.LocalConfig()
	if err != nil {
		return nil, err
	}
	return pgx.ConnectConfig(ctx, config)
}

// LocalConfig returns how an application on the node's own host connects, whatever the role of the
// server is.
func (n *Node) LocalConfig() (*pgx.ConnConfig, error) {
	config, err := n.cluster.connConfig(labRole, n.SocketDir())
	if err != nil {
		return nil, err
	}
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		var dialer net.Dialer
		return dialer.DialContext(ctx, network, address)
	}
	return config, nil
}

// ConnectAs connects to the node's PostgreSQL over the network as a role that has the lab's
// password.
func (n *Node) ConnectAs(ctx context.Context, role string) (*pgx.Conn, error) {
	return n.connectOverNetwork(ctx, role)
}

// ConnectSuperuser connects to the node's PostgreSQL as its superuser, over the network, as a
// client outside does.
func (n *Node) ConnectSuperuser(ctx context.Context) (*pgx.Conn, error) {
	return n.connectOverNetwork(ctx, "postgres")
}

func (n *Node) connectOverNetwork(ctx context.Context, role string) (*pgx.Conn, error) {
	config, err := n.cluster.connConfig(role, n.Address)
	if err != nil {
		return nil, err
	}
	return pgx.ConnectConfig(ctx, config)
}

// ClientConfig returns how an application that wants to write connects. It lists all nodes, and the
// client uses the one that is the primary. The client spends at most the timeout on a node that
// does not answer.
func (c *Cluster) ClientConfig(timeout time.Duration) (*pgx.ConnConfig, error) {
	hosts := ""
	for i, n := range c.Nodes {
		if i > 0 {
			hosts += ","
		}
		hosts += n.Address
	}
	config, err := c.connConfig(labRole, hosts+" target_session_attrs=read-write")
	if err != nil {
		return nil, err
	}
	config.ConnectTimeout = timeout
	return config, nil
}

// ClientConfigTo is like ClientConfig, but for one address that forwards to some node, such as the
// address of a load balancer.
func (c *Cluster) ClientConfigTo(host string, port uint16, timeout time.Duration) (*pgx.ConnConfig, error) {
	config, err := c.connConfig(labRole, host)
	if err != nil {
		return nil, err
	}
	config.Port, config.ConnectTimeout = port, timeout
	return config, nil
}

// CreateLabRole creates the lab's role and schema on the primary and waits until the role can log
// in to all nodes. It may be called again.
func (c *Cluster) CreateLabRole(ctx context.Context) error {
	primary, err := c.WaitPrimary(ctx)
	if err != nil {
		return err
	}
	conn, err := primary.ConnectSuperuser(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, fmt.Sprintf(`
		do $$ begin
			if not exists (select from pg_roles where rolname = '%s') then
				create role %s login password '%s';
			end if;
		end $$;
		grant pg_monitor to %s;
		create schema if not exists lab authorization %s;`, labRole, labRole, c.password, labRole, labRole))
	if err != nil {
		return fmt.Errorf("prepare the cluster: %w", err)
	}
	for _, n := range c.Nodes {
		if err := n.waitForRole(ctx); err != nil {
			return err
		}
	}
	return nil
}

// waitForRole waits until the lab's role can log in to the node.
func (n *Node) waitForRole(ctx context.Context) error {
	return n.cluster.pollUntilOK(ctx, "wait for the lab's role on "+n.Name, func(ctx context.Context) error {
		conn, err := n.Connect(ctx)
		if err != nil {
			return err
		}
		return conn.Close(ctx)
	})
}

func (c *Cluster) connConfig(role, host string) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig("host=" + host + " port=" + strconv.Itoa(c.ports.postgres) + " user=" + role +
		" password=" + c.password + " dbname=postgres application_name=lab " + c.sslMode())
	if err != nil {
		return nil, err
	}
	config.DialFunc = c.dial
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	return config, nil
}
