// SPDX-License-Identifier: Apache-2.0

package render

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Firewalld describes the firewall of the cluster's hosts.
type Firewalld struct {
	// The members of Cluster must have addresses instead of host names.
	Cluster
	// Etcd are the ports of etcd on these hosts. It is empty if etcd runs on other hosts.
	Etcd []string
	// WritePort is HAProxy's port for writes, and PoolPort is the port of PgBouncer.
	WritePort, PoolPort int
	// Direct says that applications connect to PostgreSQL without a router.
	Direct bool
	// Console says that clients may reach the REST interface, which serves the web console.
	Console bool
}

// HostsName returns the name of the service for the hosts of the cluster.
func (f Firewalld) HostsName() string { return f.serviceName("pgvigil-hosts") }

// ClientsName returns the name of the service for applications.
func (f Firewalld) ClientsName() string { return f.serviceName("pgvigil-clients") }

func (f Firewalld) serviceName(first string) string {
	return strings.ReplaceAll(f.Instance.Name(first), ".", "_") // firewalld allows no dots
}

// HostsService returns the definition of the service for the hosts of the cluster.
func (f Firewalld) HostsService() string { return fillTemplate(hostsServiceText, f) }

// ClientsService returns the definition of the service for applications.
func (f Firewalld) ClientsService() string { return fillTemplate(clientsServiceText, f) }

// ReadPort returns HAProxy's port for reads.
func (f Firewalld) ReadPort() int { return HAProxy{WritePort: f.WritePort}.ReadPort() }

// Rules returns the rich rules that let the members use the service for the hosts.
func (f Firewalld) Rules() []string {
	var rules []string
	for _, m := range f.Members {
		family := "ipv4"
		if strings.Contains(m.Host, ":") {
			family = "ipv6"
		}
		rules = append(rules, fmt.Sprintf("rule family=%q source address=%q service name=%q accept", family, m.Host, f.HostsName()))
	}
	return rules
}

// String returns a shell script. The script is the same for every host.
func (f Firewalld) String() string { return fillTemplate(firewalldText, f) }

// PostgresPorts returns the ports of PostgreSQL.
func (f Firewalld) PostgresPorts() []uint16 {
	return f.memberPorts(func(m Member) uint16 { return m.Port })
}

// APIPorts returns the ports of the REST interface.
func (f Firewalld) APIPorts() []uint16 {
	return f.memberPorts(func(m Member) uint16 { return m.APIPort })
}

func (f Firewalld) memberPorts(of func(Member) uint16) []uint16 {
	ports := map[uint16]bool{}
	for _, m := range f.Members {
		ports[of(m)] = true
	}
	return slices.Sorted(maps.Keys(ports))
}

const firewalldText = `#!/bin/sh
# This script configures firewalld for the cluster "{{.Name}}". Read the script, then run it as root
# on every host. You can run it again at any time.
set -e

# The service for the hosts of the cluster.
cat > /etc/firewalld/services/{{.HostsName}}.xml << 'XML'
{{.HostsService}}XML

# The service for applications.
cat > /etc/firewalld/services/{{.ClientsName}}.xml << 'XML'
{{.ClientsService}}XML

# firewalld reads the new services. It loses all settings that were made without --permanent.
firewall-cmd --reload

# These commands change the default zone. For another zone, add --zone=ZONE to each command.
firewall-cmd --permanent --add-service={{.ClientsName}}
# Only the hosts of the cluster may use {{.HostsName}}, because everybody who can reach etcd can
# choose the primary.
{{- range .Rules}}
firewall-cmd --permanent --add-rich-rule='{{.}}'
{{- end}}
# The statistics of HAProxy, if it listens for other hosts there. Write the network from which
# people may read them:
#firewall-cmd --permanent --add-rich-rule='rule family="ipv4" source address="192.0.2.0/24" port port="7000" protocol="tcp" accept'

firewall-cmd --reload
`

const hostsServiceText = `<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>pgvigil, hosts</short>
  <description>Ports that the hosts of a pgvigil cluster use among themselves.</description>
  <!-- PostgreSQL: for the other members, and for HAProxy and PgBouncer on other hosts. -->
{{- range .PostgresPorts}}
  <port protocol="tcp" port="{{.}}"/>
{{- end}}
  <!-- REST interface (TCP): for health checks, and for the command pgvigil on other hosts. -->
  <!-- Heartbeats (UDP): for durability = "quorum". -->
{{- range .APIPorts}}
  <port protocol="tcp" port="{{.}}"/>
  <port protocol="udp" port="{{.}}"/>
{{- end}}
{{- if .Etcd}}
  <!-- etcd: for clients, and for the other members of etcd. -->
{{- range .Etcd}}
  <port protocol="tcp" port="{{.}}"/>
{{- end}}
{{- end}}
  <!-- pgvigil-tickle: the connections of the virtual address. -->
  <port protocol="tcp" port="7435"/>
  <!-- VRRP: for Keepalived. -->
  <protocol value="vrrp"/>
</service>
`

const clientsServiceText = `<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>pgvigil, clients</short>
  <description>Ports at which applications reach a pgvigil cluster.</description>
  <!-- HAProxy: {{.WritePort}} for writes, {{.ReadPort}} for reads. -->
  <port protocol="tcp" port="{{.WritePort}}"/>
  <port protocol="tcp" port="{{.ReadPort}}"/>
  <!-- PgBouncer. -->
  <port protocol="tcp" port="{{.PoolPort}}"/>
{{- if .Console}}
  <!-- The web console and the REST interface. -->
{{- range .APIPorts}}
  <port protocol="tcp" port="{{.}}"/>
{{- end}}
{{- end}}
  <!-- PostgreSQL: only if applications connect to PostgreSQL directly.{{if .Direct}} -->{{end}}
{{- range .PostgresPorts}}
  <port protocol="tcp" port="{{.}}"/>
{{- end}}
{{- if not .Direct}}
  -->
{{- end}}
</service>
`
