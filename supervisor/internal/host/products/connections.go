// SPDX-License-Identifier: Apache-2.0

package products

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
)

// Connections contains the connection strings for applications.
type Connections struct {
	Writes string `json:"writes"`
	Reads  string `json:"reads"`
	Pooled string `json:"pooled,omitempty"`
}

// Connections returns the connection strings. Without a virtual address on this host, they list the
// members. vip is the virtual address of the cluster, if it is known.
func (r *Host) Connections(ctx context.Context, site provision.Site, vip netip.Addr) (c Connections) {
	hosts := []string{r.cfg.Server.Host}
	if r.cfg.Routing != nil {
		members, _ := r.listMembers(ctx) // with the block, nobody is asked
		hosts = hosts[:0]
		for _, m := range members {
			hosts = append(hosts, m.Host)
		}
	}
	members := hosts
	switch {
	case site.Keepalived != nil:
		hosts = []string{site.Keepalived.Address()}
	case vip.IsValid():
		hosts = []string{vip.String()}
	}
	at := func(hosts []string, port int, options ...string) string {
		var addresses []string
		for _, host := range hosts {
			addresses = append(addresses, net.JoinHostPort(host, strconv.Itoa(port)))
		}
		if len(hosts) > 1 {
			options = append(options, "connect_timeout=2", "keepalives_idle=1", "keepalives_interval=1", "tcp_user_timeout=4000")
		}
		return strings.TrimSuffix("postgresql://USER@"+strings.Join(addresses, ",")+"/DATABASE?"+strings.Join(options, "&"), "?")
	}
	port := int(r.cfg.Server.Port)
	c.Writes, c.Reads = at(hosts, port, "target_session_attrs=read-write"), at(members, port, "target_session_attrs=prefer-standby")
	if h := site.HAProxy; h != nil {
		c.Writes, c.Reads = at(hosts, h.WritePort), at(hosts, h.ReadPort())
	}
	if site.PgBouncer != nil {
		c.Pooled = at(hosts, int(site.PgBouncer.Port))
	}
	return c
}

// Console says where the web console is, and how to log in.
type Console struct {
	URL          string `json:"url"`
	User         string `json:"user,omitempty"`
	PasswordFile string `json:"password_file,omitempty"`
}

// Console returns the console of this host.
func (r *Host) Console() Console {
	settings := r.cfg.API
	c := Console{URL: "http://" + settings.Connect + "/ui/"}
	if settings.TLS != nil {
		c.URL = "https://" + settings.Connect + "/ui/"
	}
	if settings.Auth != nil {
		c.User, c.PasswordFile = settings.Auth.Username, settings.Auth.PasswordFile
	}
	return c
}
