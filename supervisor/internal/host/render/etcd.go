// SPDX-License-Identifier: Apache-2.0

package render

import (
	"net"
	"net/netip"
	"strings"
)

// Etcd describes the etcd member of one host. The service of etcd runs this member, not pgvigil.
type Etcd struct {
	Cluster
	// Self is the etcd member on this host. It is one of Peers.
	Self  EtcdMember
	Peers []EtcdMember
	// Scheme is "http" or "https", for clients and between members.
	Scheme string
}

// EtcdMember is a member of etcd.
type EtcdMember struct {
	// Name is the unique name of the member. Host is the address at which the other members reach
	// it.
	Name, Host string
	// Port is the port for clients.
	Port string
}

// EtcdPeerPort is the port for traffic between the members of etcd.
const EtcdPeerPort = "2380"

// String returns the configuration file of etcd.
func (e Etcd) String() string { return fillTemplate(etcdText, e) }

// Path returns the path of the configuration file.
func (e Etcd) Path() string { return e.Platform.EtcdDir + "/etcd.yml" }

// TLS reports whether etcd uses certificates.
func (e Etcd) TLS() bool { return e.Scheme == "https" }

// Client returns the URL at which clients reach the member.
func (e Etcd) Client() string { return e.memberURL(e.Self.Host, e.Self.Port) }

// Peer returns the URL at which the other members reach the member.
func (e Etcd) Peer() string { return e.memberURL(e.Self.Host, EtcdPeerPort) }

// ListenClient returns the URLs to listen on for clients. They include the loopback interface.
func (e Etcd) ListenClient() string {
	listen := e.memberURL(e.listenHost(), e.Self.Port)
	if e.listenHost() == anyHost {
		return listen
	}
	return listen + "," + e.memberURL("127.0.0.1", e.Self.Port)
}

// ListenPeer returns the URL to listen on for the other members.
func (e Etcd) ListenPeer() string { return e.memberURL(e.listenHost(), EtcdPeerPort) }

// Initial returns all members with their URLs, as etcd's initial-cluster needs them.
func (e Etcd) Initial() string {
	var all []string
	for _, p := range e.Peers {
		all = append(all, p.Name+"="+e.memberURL(p.Host, EtcdPeerPort))
	}
	return strings.Join(all, ",")
}

const anyHost = "0.0.0.0"

// listenHost returns the address to listen on. If Host is a name, it returns the address for all
// interfaces, because etcd does not listen on names.
func (e Etcd) listenHost() string {
	if _, err := netip.ParseAddr(e.Self.Host); err != nil {
		return anyHost
	}
	return e.Self.Host
}

func (e Etcd) memberURL(host, port string) string {
	return e.Scheme + "://" + net.JoinHostPort(host, port)
}

const etcdText = `# {{.Path}} for the cluster "{{.Name}}", on {{.Self.Name}}.
# Each host has its own name and addresses.
# Start etcd with --config-file {{.Path}}, or set {{.Platform.EtcdConfig.Name}}={{.Path}}
# in {{.Platform.EtcdConfig.File}}. etcd then ignores all other options and variables.

name: {{.Self.Name}}
# Every write to etcd waits for this disk. Use another disk than for PostgreSQL's WAL, if possible.
data-dir: /var/lib/etcd/{{.Name}}

# URLs for clients: pgvigil on all hosts, and etcdctl on this host.
listen-client-urls: {{.ListenClient}}
advertise-client-urls: {{.Client}}
# URLs for the other members of etcd.
listen-peer-urls: {{.ListenPeer}}
initial-advertise-peer-urls: {{.Peer}}

# etcd reads these settings only while data-dir is empty. For a member that you add later with
# etcdctl member add, write the state "existing".
initial-cluster: {{.Initial}}
initial-cluster-token: pgvigil-{{.Name}}
initial-cluster-state: new

# Times in milliseconds, the same on all members. The defaults of etcd are 100 and 1000. While etcd
# has no leader, no member of the PostgreSQL cluster can take over or renew its lease. A ttl below
# 3s needs these shorter times. If a round trip between the hosts takes longer than
# heartbeat-interval, set heartbeat-interval to the round trip, and election-timeout to ten times
# this value.
heartbeat-interval: 50
election-timeout: 500

# etcd removes old revisions. Otherwise its database would grow until etcd accepts no more writes.
auto-compaction-mode: periodic
auto-compaction-retention: 1h
# Largest size of the database in bytes.
quota-backend-bytes: 536870912
{{if .TLS}}
# Certificates for the connections of clients, and for the connections between the members. Clients
# need a certificate of the same authority. This command writes the certificates that pgvigil makes:
#   pgvigil certificates export {{.Platform.EtcdDir}} --user etcd
client-transport-security:
  cert-file: {{.Platform.EtcdDir}}/host.pem
  key-file: {{.Platform.EtcdDir}}/host.pem
  trusted-ca-file: {{.Platform.EtcdDir}}/ca.pem
  client-cert-auth: true
peer-transport-security:
  cert-file: {{.Platform.EtcdDir}}/host.pem
  key-file: {{.Platform.EtcdDir}}/host.pem
  trusted-ca-file: {{.Platform.EtcdDir}}/ca.pem
  client-cert-auth: true
{{- else}}
# Everybody who can reach etcd can choose the primary. So allow only the hosts of the cluster in the
# firewall. Or use certificates: write https in endpoints of dcs "etcd", and print this file again.
{{- end}}
`
