// SPDX-License-Identifier: Apache-2.0

package render

import (
	"net"
	"strconv"
)

// Prometheus describes the members of a cluster for Prometheus.
type Prometheus struct {
	Cluster
	// TLS says that the REST interfaces use TLS.
	TLS bool
}

// API returns host:port of the member's REST interface.
func (m Member) API() string { return net.JoinHostPort(m.APIHost, strconv.Itoa(int(m.APIPort))) }

// String returns a file with targets, which Prometheus reads again when it changes.
func (p Prometheus) String() string { return fillTemplate(prometheusText, p) }

const prometheusText = `# /etc/prometheus/pgvigil/{{.Name}}.yml: the members of the cluster "{{.Name}}", for Prometheus.
# When you add or remove a member, print this file again. Prometheus finds the change by itself.
{{range .Members}}
- targets: ["{{.API}}"]
  labels: {scope: "{{$.Name}}", name: "{{.Name}}", __scheme__: {{if $.TLS}}https{{else}}http{{end}}}
{{- end}}
`
