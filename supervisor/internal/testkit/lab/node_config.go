// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// DefaultConfig returns the text of the configuration that the lab writes for the node.
func (n *Node) DefaultConfig() string {
	c := n.cluster
	text := fmt.Sprintf(`run_dir    = %q
state_dir  = %q
plugin_dir = %q

cluster %q {
  member                  = %q
  ttl                     = "%dms"
  durability              = %q
  maximum_lag_on_failover = "16MB"
%s}

api {
  listen  = %q
  connect = %q
%s  auth {
    username = %q
    password = %q
  }
}

`, n.path("run"), n.path("state"), n.programPath("plugins"), c.options.Name, n.Name, c.options.TTL.Milliseconds(),
		c.options.Durability, c.options.Cluster, n.APIAddress(), n.APIAddress(), n.tlsBlock("tls"), labRole, c.password)
	return text + n.certificatesConfig() + n.etcdConfig() + n.postgresConfig() +
		"watchdog {\n  mode = \"off\"\n}\n" + c.options.Extra
}

func (n *Node) etcdConfig() string {
	var members strings.Builder
	for _, peer := range n.cluster.Nodes {
		fmt.Fprintf(&members, "      %s = %q\n", peer.Name, peer.EtcdPeerURL())
	}
	return fmt.Sprintf(`dcs "etcd" {
%s%s  embedded {
    name          = %q
    data_dir      = %q
    listen_client = %q
    listen_peer   = %q
    members = {
%s    }
%s%s  }
}

`, n.tlsBlock("tls"), n.cluster.proxyEndpoints(), n.Name, n.path("etcd"), n.EtcdClientURL(), n.EtcdPeerURL(),
		members.String(), n.cluster.options.Embedded, n.tlsBlock("peer_tls"))
}

// proxyEndpoints returns the line that makes the supervisors use the proxies. It is empty if there
// are no proxies.
func (c *Cluster) proxyEndpoints() string {
	if !c.options.Proxy {
		return ""
	}
	var urls []string
	for _, n := range c.Nodes {
		urls = append(urls, strconv.Quote(n.httpURL(n.proxyPort())))
	}
	return "  endpoints = [" + strings.Join(urls, ", ") + "]\n"
}

func (n *Node) httpURL(port int) string {
	if n.cluster.hasCertificates() {
		return "https://" + n.hostPort(port)
	}
	return "http://" + n.hostPort(port)
}

func (n *Node) postgresConfig() string {
	c := n.cluster
	return fmt.Sprintf(`postgres {
  listen     = %q
  connect    = %q
  data_dir   = %q
  bin_dir    = %q
  socket_dir = %q
  log_dir    = %q

  superuser {
    username = "postgres"
    password = %q
  }
  replication {
    username = "replicator"
    password = %q
%s  }
  hba = [
%s    "local all %s scram-sha-256",
    "host all all %s scram-sha-256",
    "host replication all %s scram-sha-256",
  ]
  initdb {
    options = ["--wal-segsize=%d"]
  }
  parameters = {
%s  }
}

`, n.PostgresAddress(), n.PostgresAddress(), n.DataDir(), c.pgBin, n.SocketDir(), n.path("log"), c.password, c.password,
		n.replicationTLS(), c.siteHBA(), labRole, c.network.subnet(), c.network.subnet(),
		cmp.Or(c.options.SegmentMB, 16),
		n.postgresParameters())
}

// siteHBA returns the site's own lines of pg_hba.conf.
func (c *Cluster) siteHBA() string {
	var text strings.Builder
	for _, line := range c.options.HBA {
		fmt.Fprintf(&text, "    %s,\n", strconv.Quote(line))
	}
	return text.String()
}

// Parameters returns the PostgreSQL settings. Those of the lab keep the servers small. Shared memory
// is in files of the data directory. So a server that is killed leaves nothing in /dev/shm.
func (n *Node) Parameters() map[string]string {
	all := map[string]string{
		"shared_buffers":             "16MB",
		"max_connections":            "50",
		"dynamic_shared_memory_type": "mmap",
		"log_checkpoints":            "off",
	}
	if n.cluster.hasCertificates() {
		all["ssl"], all["ssl_cert_file"], all["ssl_key_file"] = "on", n.certificateFile(), n.certificateFile()
	}
	maps.Copy(all, n.cluster.options.Parameters)
	return all
}

func (n *Node) postgresParameters() string {
	all := n.Parameters()
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(&text, "    %s = %s\n", name, strconv.Quote(all[name]))
	}
	return text.String()
}
