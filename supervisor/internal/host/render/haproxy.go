// SPDX-License-Identifier: Apache-2.0

package render

import (
	"path/filepath"
	"strings"
)

// HAProxy describes an HAProxy that routes clients to the primary and to the replicas.
type HAProxy struct {
	Cluster
	// Suggest is true if pgvigil's configuration has no block for HAProxy yet. Then the text shows
	// such a block.
	Suggest bool
	// Socket is the path of HAProxy's admin socket, and MasterSocket that of its master socket.
	Socket, MasterSocket string
	// Old says that HAProxy is older than platform.CurrentHAProxy.
	Old bool
	// WritePort is the port for writes. The other ports follow from it.
	WritePort int
	// ManagedFile is the file in which pgvigil's plugin writes the sections for the primary and the
	// replicas. If it is empty, these sections are part of the main configuration.
	ManagedFile      string
	Primary, Replica Section
	// DynamicServers is true if pgvigil's plugin adds servers at run time. No server can track such
	// a server, so connections cannot wait for the primary.
	DynamicServers bool
	// TTLSeconds is how long a leadership lasts without a renewal.
	TTLSeconds int
	// TLS is nil if the REST interface uses plain HTTP.
	TLS *CheckTLS
}

// Section describes a listen section.
type Section struct {
	Name string
	// Check is the path and query of the health check.
	Check string
	// Cut closes the sessions of a server when the server is marked down.
	Cut bool
	// Pushed is true if pgvigil's plugin also changes the servers of this section.
	Pushed bool
}

// DownInterval returns the time between two health checks of a server that is down. Most servers are
// down, and each check costs a TLS handshake. If the plugin brings servers up, nobody waits for a check.
func (s Section) DownInterval() string {
	if s.Pushed {
		return "2s"
	}
	return "500ms"
}

// CheckTLS describes how health checks use HTTPS.
type CheckTLS struct {
	// CAFile contains the certificates of the authorities that sign the certificates of the REST
	// interfaces. If it is empty, HAProxy does not verify these certificates.
	CAFile string
	// CASource is the file of which CAFile is a copy. It is empty if HAProxy reads the original.
	CASource string
	// ClientCert is the file with the client certificate and its key. If it is empty, HAProxy shows
	// no certificate.
	ClientCert string
}

// AuthorityCopy is the copy of ca.pem for an HAProxy that SELinux confines.
const AuthorityCopy = "/etc/haproxy/pgvigil-ca.pem"

// WritePort is the usual port for writes.
const WritePort = 5000

// Path returns the path of the configuration file.
func (h HAProxy) Path() string { return h.Instance.Name("/etc/haproxy/haproxy.cfg") }

// ReadPort returns the port for reads.
func (h HAProxy) ReadPort() int { return h.WritePort + 1 }

// StatisticsPort returns the port of the page with statistics.
func (h HAProxy) StatisticsPort() int { return h.WritePort + 2000 }

// MasterOption returns the option with which HAProxy opens its master socket.
func (h HAProxy) MasterOption() string {
	option := "-S " + h.MasterSocket + ",mode,660,group," + h.User
	if h.Platform.HAProxyChecksAlone {
		return "-W " + option // HAProxy refuses -S without it
	}
	return option
}

// MissingDir returns the directory of the admin socket if it is gone after each boot.
func (h HAProxy) MissingDir() string {
	if dir := filepath.Dir(h.Socket); dir == "/run/haproxy" && !h.Platform.HAProxyRunDir {
		return dir
	}
	return ""
}

// String returns the text of haproxy.cfg.
func (h HAProxy) String() string { return fillTemplate(haproxyText, h) }

// Any returns the bind address that stands for all addresses of the host.
func (h HAProxy) Any() string {
	if h.IPv6() {
		return "[::]"
	}
	return "*"
}

// Fall returns how many health checks of the primary may fail in a row. The first begins within 2 s,
// and each takes 2.2 s with its pause. They end before the leadership of a silent supervisor, which
// lasts three quarters of the TTL at least. Each one also delays the reaction to a 503, so there are
// at most ten. Without the plugin, only these checks find a lost host, so there are three.
func (h HAProxy) Fall() int {
	if !h.Primary.Pushed {
		return 3
	}
	return min(max((h.TTLSeconds*750-2000)/2200, 3), 10)
}

// ManagedFileDir returns the directory of ManagedFile.
func (h HAProxy) ManagedFileDir() string { return filepath.Dir(h.ManagedFile) }

// CheckAddress returns the address of a member's REST interface. It is empty if this is also the
// address of the member's PostgreSQL.
func (m Member) CheckAddress() string {
	switch {
	case m.APIHost == m.Host:
		return ""
	case strings.Contains(m.APIHost, ":"):
		return "[" + m.APIHost + "]"
	}
	return m.APIHost
}

const haproxyText = `# {{.Path}} for the cluster "{{.Name}}".
# The file is the same on every host with HAProxy.
# Check the file with: haproxy -c -f {{.Path}}
{{- if .Old}}
# This file is for HAProxy before 2.4. Such an HAProxy ends the sessions of lost clients only after the
# keepalive time of the kernel. Sessions from before a reload can hang when a host is lost.
{{- else}}
# After a reload, pgvigil reaches the old sessions only through the master socket (master_sockets).
# Write this line into {{.Platform.HAProxyOptions.File}} and restart HAProxy:
#   {{.Platform.HAProxyOptions.Name}}="{{.MasterOption}}"
{{- end}}
{{- with .MissingDir}}
# HAProxy does not start without the directory of its socket. Run this once:
#   echo 'd {{.}} 0755 root root -' > /etc/tmpfiles.d/pgvigil-haproxy.conf && systemd-tmpfiles --create pgvigil-haproxy.conf
{{- end}}
{{- if and .TLS .TLS.CASource}}
# SELinux keeps HAProxy from the directories of pgvigil. Run this now, and after a change of the secret:
#   runuser -u {{.User}} -- cat {{.TLS.CASource}} > {{.TLS.CAFile}}
{{- end}}
# If SELinux is enforcing, allow HAProxy to use these ports: setsebool -P haproxy_connect_any on
{{- if .Suggest}}
#
# Add this block to the configuration of pgvigil. Clients then reach a new primary within
# milliseconds. Without the block, they must wait for the next health checks.
#
#   router "haproxy" {
{{- if ne .Socket "/run/haproxy/admin.sock"}}
#     sockets         = ["{{.Socket}}"]
{{- end}}
#     replica_backend = "{{.Replica.Name}}"
#     max_lag         = "16MB"
#     write_address   = "127.0.0.2:5000"
{{- if not .Old}}
#     master_sockets  = ["{{.MasterSocket}}"]
{{- end}}
#   }
{{- end}}

global
{{- if .Old}}
    # There is no chroot, because it would hide this socket.
    log /dev/log daemon
{{- else}}
    # systemd sends the standard output to the journal. This also works inside the chroot.
    log stdout format short daemon
    chroot /var/lib/haproxy
{{- end}}
    user haproxy
    group haproxy
    # pgvigil's plugin changes the servers through this socket. The plugin must belong to this
    # group, and needs the level admin.
    stats socket {{.Socket}} mode 660 group {{.User}} level admin

defaults
    log global
    mode tcp
    option tcplog
    # Do not log connections without data, such as port scans.
    option dontlognull
    timeout connect 4s
    # Connections of pools can be idle for a long time. TCP keepalive finds a lost host{{if not .Old}} after 20 s{{end}}.
    timeout client 1d
    timeout server 1d
    option clitcpka
    option srvtcpka
{{- if not .Old}}
    clitcpka-idle 10s
    clitcpka-intvl 2s
    clitcpka-cnt 5
    srvtcpka-idle 10s
    srvtcpka-intvl 2s
    srvtcpka-cnt 5
{{- end}}
    # Do not add timeout check. A health check may take as long as inter without it. With it,
    # timeout connect also limits the TLS handshake, and a busy host would lose its clients.
{{- if .ManagedFile}}

# Writes{{with .Replica.Name}} and reads{{end}}: see {{.ManagedFile}}.
# pgvigil's plugin writes that file. HAProxy must load its directory too. Add this to the options
# above: -f {{.ManagedFileDir}}
{{- else}}

# Writes. Only the primary is up here.
listen {{.Primary.Name}}
    bind {{.Any}}:{{.WritePort}}{{template "clients" .}}
{{- if not .Old}}
{{- if .Primary.Cut}}{{template "filter"}}{{end}}
    # pgvigil's plugin tries a connection to this address every few seconds. Do not log it.
.if version_atleast(2.5)
    tcp-request content set-log-level silent if { dst 127.0.0.2 }
.endif
{{- end}}
{{- if not .DynamicServers}}
    use_backend {{.Primary.Name}}_waiting if { nbsrv({{.Primary.Name}}) eq 0 }
{{- end}}
    # pgvigil answers 200 on the host of the leader, and 503 on the other hosts.
    option httpchk OPTIONS {{.Primary.Check}}
    http-check expect status 200
    # A client may connect just before HAProxy learns that the primary is lost. Short attempts keep
    # it from waiting for this host. The timeout must be longer than a round trip to every member.
    timeout connect 200ms
    retries 10
    option redispatch 1
    # Time between two health checks: normally inter, while a server changes its state fastinter,
    # and for servers that are down downinter.
{{- if .Primary.Pushed}}
    # fall: a supervisor that restarts answers late. So many checks are shorter than its leadership.
    # On a host without pgvigil, only the checks find a new primary: write downinter 500ms fall 3.
{{- end}}
{{- if .TLS}}
    # check-ssl: the REST interface uses HTTPS.
{{- if .TLS.ClientCert}}
    # crt: the REST interface requires a client certificate. The file has the certificate and its
    # key.
{{- end}}
{{- end}}
{{- if .Primary.Cut}}
    # on-marked-down: HAProxy ends the sessions on an old primary at once, because their writes
    # would be lost.
{{- end}}
    default-server inter 2s fastinter 200ms downinter {{.Primary.DownInterval}} fall {{.Fall}} rise 2
{{- if .Primary.Cut}} on-marked-down shutdown-sessions{{end}}{{template "tls" .}}
    # The servers must have the same names as the members in pgvigil list.
{{- range .Members}}{{template "server" .}}{{end}}
{{- if not .DynamicServers}}

# While there is no primary, new connections wait here for 10 s at most. The server no-primary
# refuses them, and HAProxy tries again every 25 ms until another server is up.
backend {{.Primary.Name}}_waiting
    # This must be longer than a round trip to every member. If you raise it, lower retries.
    timeout connect 25ms
    retries 400
    option redispatch 1
    option abortonclose
{{- if .Primary.Cut}}
    default-server on-marked-down shutdown-sessions
{{- end}}
{{- range .Members}}
    server {{.Name}} {{.Address}} track {{$.Primary.Name}}/{{.Name}}
{{- end}}
    # Nothing may listen at this port.
    server no-primary 127.0.0.1:1 backup
{{- end}}

# Reads. Running standbys that pass the health check are up here. With OPTIONS /read-only, the
# primary serves reads too.
{{- if not (or .Replica.Pushed .Suggest)}}
# Only the health checks change these servers. If you want pgvigil's plugin to change them too,
# write replica_backend = "{{.Replica.Name}}" in router "haproxy".
{{- end}}
listen {{.Replica.Name}}
    bind {{.Any}}:{{.ReadPort}}{{template "clients" .}}
{{- if and .Replica.Cut (not .Old)}}{{template "filter"}}{{end}}
    balance leastconn
    option httpchk OPTIONS {{.Replica.Check}}
    http-check expect status 200
{{- if not .Replica.Cut}}
    # There is no on-marked-down shutdown-sessions here, so a query can finish on a standby that has
    # fallen behind.
{{- end}}
    default-server inter 2s fastinter 200ms downinter {{.Replica.DownInterval}} fall 3 rise 2
{{- if .Replica.Cut}} on-marked-down shutdown-sessions{{end}}{{template "tls" .}}
    # tcp-ut ends a session whose query does not arrive, because the standby's host is lost. It has no
    # effect in default-server.
{{- range .Members}}{{template "server" .}} tcp-ut 20s{{end}}
{{- end}}

# Statistics for people and for Prometheus on this host. For other hosts, write {{.Any}}:{{.StatisticsPort}}, and
# protect the port with the firewall.
listen statistics
    bind {{if .IPv6}}[::1]{{else}}127.0.0.1{{end}}:{{.StatisticsPort}}
    mode http
    option httplog
    # Log only errors.
    option dontlog-normal
    timeout client 30s
    timeout server 30s
    # If HAProxy was built with the Prometheus exporter:
    # http-request use-service prometheus-exporter if { path /metrics }
    stats enable
    stats uri /
    stats refresh 5s
    # stats auth USER:PASSWORD
{{define "server"}}
    server {{.Name}} {{.Address}} check {{with .CheckAddress}}addr {{.}} {{end}}port {{.APIPort}}
{{- end}}
{{- define "clients"}}
{{- with .Allowed}}
    # PostgreSQL sees only the address of this host, so pg_hba.conf cannot keep other clients out.
{{- range .}}
    acl allowed src {{.}}
{{- end}}
    tcp-request connection reject unless allowed
{{- end}}
{{- end}}
{{- define "filter"}}
    # Without a filter, HAProxy 3.0 never closes a session that it cuts while the session still connects
    # to its server. This filter limits nothing in practice.
.if version_atleast(2.7)
    filter bwlim-in unlimited default-limit 1g default-period 10ms
    tcp-request content set-bandwidth-limit unlimited
.endif
{{- end}}
{{- define "tls"}}
{{- with .TLS}} check-ssl {{if .CAFile}}verify required ca-file {{.CAFile}}{{else}}verify none{{end}}{{with .ClientCert}} crt {{.}}{{end}}{{end}}
{{- end}}`
