// SPDX-License-Identifier: Apache-2.0

// Package render writes the configurations of the products around a cluster, such as HAProxy and
// etcd. It uses neither files nor the network, so equal values give equal text. The values must not
// contain blanks, quotes or line ends: the package does not check them.
package render

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
)

// Cluster contains the values that all configurations need.
type Cluster struct {
	Name string
	// User is the user that pgvigil runs as. The user's group has the same name.
	User string
	// Members are sorted by name.
	Members []Member
	// Platform contains the paths and accounts of the host's distribution.
	Platform platform.Platform
	Instance platform.Instance
	// Allowed are the networks from which the routers accept connections. Empty means all.
	Allowed []netip.Prefix
}

// Member is a member of the cluster.
type Member struct {
	Name string
	// Host and Port are the address of the member's PostgreSQL. APIHost and APIPort are the address
	// of its REST interface.
	Host    string
	Port    uint16
	APIHost string
	APIPort uint16
}

// Address returns host:port of the member's PostgreSQL.
func (m Member) Address() string { return net.JoinHostPort(m.Host, strconv.Itoa(int(m.Port))) }

// IPv6 reports whether the address of any member is an IPv6 address.
func (c Cluster) IPv6() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return strings.Contains(m.Host, ":") })
}

// membersExcept returns all members except the member with this name.
func (c Cluster) membersExcept(name string) []Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return m.Name == name })
}

// allInFamily reports whether all members have an address instead of a host name, and whether all
// addresses are of one family: IPv4 if is4 is true, otherwise IPv6.
func (c Cluster) allInFamily(is4 bool) bool {
	return !slices.ContainsFunc(c.Members, func(m Member) bool {
		addr, err := netip.ParseAddr(m.Host)
		return err != nil || addr.Is4() != is4
	})
}

// fillTemplate executes a template. An error means that the template has a mistake, so fillTemplate
// panics.
func fillTemplate(text string, data any) string {
	var b strings.Builder
	if err := template.Must(template.New("").Parse(text)).Execute(&b, data); err != nil {
		panic(err)
	}
	return b.String()
}
