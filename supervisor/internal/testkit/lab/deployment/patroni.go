// SPDX-License-Identifier: Apache-2.0

package deployment

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// Pace contains the timers of a deployment of Patroni. They determine how quickly its parts notice
// a fault.
type Pace struct {
	// TTL, LoopWait and RetryTimeout are the timers of Patroni, in seconds.
	TTL, LoopWait, RetryTimeout int
	// Heartbeat and Election are the timers of etcd, in milliseconds.
	Heartbeat, Election int
	// Check contains the timers of HAProxy's health checks. VRRP contains lines for the VRRP
	// instance of Keepalived, separated by semicolons. Script is the timer of Keepalived's check of
	// HAProxy.
	Check, VRRP, Script string
	// LoginRetry is how long PgBouncer waits after a failed login, in seconds.
	LoginRetry int
}

// RecommendedPace returns what guides recommend: the defaults of Patroni and etcd, the HAProxy
// configuration of Patroni's own example, and Keepalived with a script.
func RecommendedPace() Pace {
	return Pace{
		TTL: 30, LoopWait: 10, RetryTimeout: 10, Heartbeat: 100, Election: 1000,
		Check: "inter 3s fall 3 rise 2", VRRP: "advert_int 1", Script: "interval 2", LoginRetry: 15,
	}
}

// TightestPace returns the shortest timers that Patroni allows. Everything else is as quick as
// possible without treating a single lost check as a fault.
func TightestPace() Pace {
	return Pace{
		TTL: 20, LoopWait: 1, RetryTimeout: 3, Heartbeat: 50, Election: 500,
		Check: "inter 500ms fastinter 200ms downinter 200ms fall 2 rise 1",
		VRRP:  "advert_int 0.2; garp_master_delay 1; garp_master_refresh 1", Script: "interval 1",
		LoginRetry: 1,
	}
}

func (p Pace) String() string {
	return fmt.Sprintf(
		"Patroni ttl %d, loop_wait %d, retry_timeout %d; etcd heartbeat %d ms, election %d ms; HAProxy %s; "+
			"Keepalived %s, script %s; PgBouncer server_login_retry %d",
		p.TTL,
		p.LoopWait,
		p.RetryTimeout,
		p.Heartbeat,
		p.Election,
		p.Check,
		p.VRRP,
		p.Script,
		p.LoginRetry,
	)
}

// DeployPatroni deploys Patroni instead of pgvigil on the hosts of a cluster that has not been
// started. It adds an etcd, an HAProxy that asks Patroni, a PgBouncer in front of this HAProxy, and
// a Keepalived with a script that checks HAProxy. The launcher is the one that
// contrib/lab/postgres17.sh --patroni installs. The first host has the virtual address as long as
// its HAProxy runs.
func DeployPatroni(c *lab.Cluster, launcher string, pace Pace) (*Deployment, error) {
	config, err := c.ClientConfig(time.Second)
	if err != nil {
		return nil, err
	}
	for i, n := range c.Nodes {
		files := map[string]string{
			"patroni.yml":     patroniYAML(c, n, config.User, config.Password, pace),
			"haproxy.cfg":     patroniHAProxy(c, pace),
			"keepalived.conf": patroniKeepalived(n, 100+len(c.Nodes)-1-i, pace),
			"pgbouncer.ini":   fmt.Sprintf(patroniPgBouncer, PooledPort, nodeFile(n, "users.txt"), pace.LoginRetry, WritePort),
			"users.txt":       fmt.Sprintf("%q %q\n", config.User, config.Password),
		}
		if err := writeFiles(n, files); err != nil {
			return nil, err
		}
	}
	patroni := program{
		name: "patroni",
		path: launcher,
		args: func(n *lab.Node) []string { return []string{nodeFile(n, "patroni.yml")} },
	}
	return newDeployment(c, product{
		programs: []program{
			etcdProgram(c, launcher, pace), patroni, haproxyProgram(), pgbouncerProgram(), keepalivedProgram(),
		},
		startCluster: func(ctx context.Context, d *Deployment) error {
			if err := d.StartPrograms(); err != nil {
				return err
			}
			if err := c.WaitHealthy(ctx); err != nil {
				return err
			}
			return c.CreateLabRole(ctx)
		},
		powerOn:      (*lab.Node).HealNetwork,
		vipHome:      c.Nodes[0],
		waitHealthy:  func(ctx context.Context) error { return c.WaitHealthy(ctx) },
		standbyPorts: map[uint16]bool{WritePort: false, ReadPort: true, PooledPort: false},
	}), nil
}

// patroniPgBouncer is the configuration of a PgBouncer that finds the primary through HAProxy.
const patroniPgBouncer = `[pgbouncer]
listen_addr = *
listen_port = %d
unix_socket_dir =
auth_type = scram-sha-256
auth_file = %s
pool_mode = transaction
ignore_startup_parameters = extra_float_digits
server_login_retry = %d
[databases]
* = host=127.0.0.1 port=%d
`

// RunPatronictl runs patronictl on a node. It is installed together with the launcher of Patroni.
func RunPatronictl(ctx context.Context, n *lab.Node, launcher, command string) error {
	const form = "sed s,bin/patroni,bin/patronictl, %s | sh -s -- -c %s %s"
	return n.Run(ctx, fmt.Sprintf(form, launcher, nodeFile(n, "patroni.yml"), command))
}

// BundledEtcd returns the path of the etcd that was installed together with a launcher of Patroni.
func BundledEtcd(launcher string) string {
	return filepath.Join(filepath.Dir(launcher), "root", "usr", "bin", "etcd")
}

// etcdProgram returns the etcd that was installed together with Patroni. It uses the ports of the
// embedded etcd.
func etcdProgram(c *lab.Cluster, launcher string, pace Pace) program {
	var members []string
	for _, n := range c.Nodes {
		members = append(members, n.Name+"="+n.EtcdPeerURL())
	}
	return program{name: "etcd", path: BundledEtcd(launcher), args: func(n *lab.Node) []string {
		return []string{"--name", n.Name, "--data-dir", nodeFile(n, "etcd"),
			"--listen-client-urls", n.EtcdClientURL(), "--advertise-client-urls", n.EtcdClientURL(),
			"--listen-peer-urls", n.EtcdPeerURL(), "--initial-advertise-peer-urls", n.EtcdPeerURL(),
			"--initial-cluster", strings.Join(members, ","),
			"--heartbeat-interval", strconv.Itoa(pace.Heartbeat), "--election-timeout", strconv.Itoa(pace.Election)}
	}}
}

// patroniYAML configures PostgreSQL in the same way as the lab does for pgvigil. Clients come from
// the lab's subnet.
func patroniYAML(c *lab.Cluster, n *lab.Node, user, password string, pace Pace) string {
	var hosts []string
	for _, peer := range c.Nodes {
		hosts = append(hosts, strings.TrimPrefix(peer.EtcdClientURL(), "http://"))
	}
	return fmt.Sprintf(`scope: lab
namespace: /patroni
name: %[1]s
restapi: {listen: "%[2]s", connect_address: "%[2]s"}
etcd3: {hosts: "%[3]s"}
watchdog: {mode: "off"}
bootstrap:
  dcs:
    ttl: %[4]d
    loop_wait: %[5]d
    retry_timeout: %[6]d
    maximum_lag_on_failover: 16777216
    postgresql: {use_pg_rewind: true, parameters: {max_connections: %[14]s}}
  initdb: [{encoding: UTF8}, {locale: C.UTF-8}, data-checksums]
postgresql:
  listen: "%[7]s"
  connect_address: "%[7]s"
  data_dir: "%[8]s"
  bin_dir: "%[9]s"
  pgpass: "%[10]s"
  pg_hba:
  - local all %[11]s scram-sha-256
  - host all all 10.99.0.0/24 scram-sha-256
  - host replication replicator 10.99.0.0/24 scram-sha-256
  authentication:
    superuser: {username: postgres, password: "%[12]s"}
    replication: {username: replicator, password: "%[12]s"}
  parameters: {unix_socket_directories: "%[13]s", shared_buffers: %[15]s, dynamic_shared_memory_type: mmap, log_checkpoints: "off"}
`, n.Name, n.APIAddress(), strings.Join(hosts, ","), pace.TTL, pace.LoopWait, pace.RetryTimeout,
		n.PostgresAddress(), n.DataDir(), c.PGBin(), nodeFile(n, "pgpass"), user, password, n.SocketDir(),
		n.Parameters()["max_connections"], n.Parameters()["shared_buffers"])
}

func patroniHAProxy(c *lab.Cluster, pace Pace) string {
	return fmt.Sprintf(`global
    maxconn 1000
defaults
    mode tcp
    retries 2
    timeout connect 4s
    timeout client 30m
    timeout server 30m
    timeout check 5s
listen primary
    bind *:5000
    option httpchk OPTIONS /master
    http-check expect status 200
    default-server %[1]s on-marked-down shutdown-sessions
%[2]slisten replica
    bind *:5001
    balance leastconn
    option httpchk OPTIONS /replica
    http-check expect status 200
    default-server %[1]s on-marked-down shutdown-sessions
%[2]s`, pace.Check, haproxyServers(c))
}

func patroniKeepalived(n *lab.Node, priority int, pace Pace) string {
	return fmt.Sprintf(`global_defs {
    vrrp_version 3
    script_user root
}
vrrp_script haproxy {
    script "/usr/bin/pgrep -f %s"
    %s
    weight 2
}
vrrp_instance postgres {
    state BACKUP
    interface eth0
    virtual_router_id 51
    priority %d
    %s
    virtual_ipaddress {
        %s/24
    }
    track_script {
        haproxy
    }
}
`, nodeFile(n, "haproxy.cfg"), pace.Script, priority, strings.ReplaceAll(pace.VRRP, "; ", "\n    "), VIP)
}
