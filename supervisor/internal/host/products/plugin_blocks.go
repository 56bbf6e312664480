// SPDX-License-Identifier: Apache-2.0

package products

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// The parts of the plugins' blocks that render needs. The defaults are those of the plugins'
// schemas.

// decodeRouter decodes the needed part of a router's block. If the block is missing, the defaults
// apply.
func (r *Host) decodeRouter(name string, into any) error {
	block, _ := r.cfg.Router(name)
	return r.decodeBlock(block, name, into)
}

func (r *Host) decodeBlock(block config.PluginBlock, plugin string, into any) error {
	if diags := r.cfg.DecodePart(block, config.PluginSchema(plugin), into); diags.HasErrors() {
		return failure.Config{Diagnostics: diags}
	}
	return nil
}

// lacksRouter reports whether the configuration has no block for a router.
func (r *Host) lacksRouter(name string) bool {
	_, there := r.cfg.Router(name)
	return !there
}

// haproxyBlock contains the needed settings of the block router "haproxy".
type haproxyBlock struct {
	Sockets       []string          `json:"sockets"`
	MasterSockets []string          `json:"master_sockets"`
	WriteAddress  string            `json:"write_address"`
	NewServer     string            `json:"new_server"`
	Primary       string            `json:"primary_backend"`
	Replica       string            `json:"replica_backend"`
	MaxLag        *int64            `json:"max_lag"`
	Tags          map[string]string `json:"tags"`
	CutPrimary    bool              `json:"cut_primary_sessions"`
	CutReplica    bool              `json:"cut_replica_sessions"`
	File          struct {
		Path string `json:"path"`
		Bind string `json:"primary_bind"`
	} `json:"config_file"`
}

func (r *Host) haproxyBlock() (haproxyBlock, error) {
	var b haproxyBlock
	err := r.decodeRouter("haproxy", &b)
	if err == nil && len(b.Sockets) == 0 {
		err = failure.Usage.Errorf("router \"haproxy\" has no sockets: write the path of HAProxy's admin socket there")
	}
	return b, err
}

// replicaSection returns the name of the HAProxy section for reads.
func (b haproxyBlock) replicaSection() string {
	if b.Replica == "" {
		return "replica"
	}
	return b.Replica
}

// writePort returns the port on which HAProxy accepts connections for the primary.
func (b haproxyBlock) writePort() int {
	_, text, _ := net.SplitHostPort(cmp.Or(b.File.Bind, b.WriteAddress))
	port, _ := strconv.Atoi(text)
	return cmp.Or(port, render.WritePort)
}

// replicaCheck returns the path of the health check. The check requires the same of a replica as
// the plugin does.
func (b haproxyBlock) replicaCheck() string {
	filter := url.Values{}
	if b.MaxLag != nil {
		filter.Set("lag", config.FormatSize(*b.MaxLag))
	}
	for tag, value := range b.Tags {
		filter.Set("tag_"+tag, value)
	}
	return (&url.URL{Path: "/replica", RawQuery: filter.Encode()}).String()
}

// keepalivedBlock contains the needed settings of the block router "keepalived". If the block is
// missing, its values follow from the rest of the configuration.
type keepalivedBlock struct {
	VIP       string `json:"vip"`
	Follow    string `json:"follow"`
	TrackFile string `json:"track_file"`
	Backend   string `json:"haproxy_backend"`
}

const followHAProxy = "haproxy"

func (r *Host) keepalivedBlock() (keepalivedBlock, error) {
	var b keepalivedBlock
	err := r.decodeRouter("keepalived", &b)
	switch {
	case err != nil:
	case r.lacksRouter("keepalived") && !r.lacksRouter("haproxy"):
		var h haproxyBlock
		h, err = r.haproxyBlock()
		b.Follow, b.Backend = followHAProxy, h.Primary
	case b.Follow == followHAProxy && b.Backend == "":
		err = failure.Usage.Errorf(
			"router \"keepalived\" has follow = \"haproxy\", so it also needs haproxy_backend, " +
				"the name of the HAProxy section that leads to the primary",
		)
	}
	return b, err
}

// followedBackend returns the HAProxy section that the virtual address follows. It is empty if the
// address follows the primary.
func (b keepalivedBlock) followedBackend() string {
	if b.Follow == followHAProxy {
		return b.Backend
	}
	return ""
}

// chooseVIP returns the virtual address from the command line, which may have a prefix length. If
// none is given, it returns the address of the block.
func (b keepalivedBlock) chooseVIP(given string) (string, error) {
	if given == "" {
		given = b.VIP
	}
	if given == "" {
		return "", failure.Usage.Errorf(
			"there is no virtual address: give --vip ADDRESS, or write vip = \"ADDRESS\" in router \"keepalived\"",
		)
	}
	address, err := netip.ParseAddr(given)
	if prefix, bad := netip.ParsePrefix(given); bad == nil {
		address, err = prefix.Addr(), nil
	}
	if err != nil {
		return "", failure.Usage.Errorf("virtual address %q must be an IP address, such as 10.0.0.100 or 10.0.0.100/24", given)
	}
	if own, bad := netip.ParseAddr(b.VIP); bad == nil && own != address {
		return "", failure.Usage.Errorf(
			"--vip is %s, but router \"keepalived\" has vip = %q: both must be the same address",
			given,
			b.VIP,
		)
	}
	return given, nil
}

// pgbouncerBlock contains the needed settings of the block router "pgbouncer".
type pgbouncerBlock struct {
	Consoles     []string `json:"consoles"`
	Password     string   `json:"password"`
	PasswordFile string   `json:"password_file"`
	File         struct {
		Path string `json:"path"`
	} `json:"databases_file"`
}

func (r *Host) pgbouncerBlock() (pgbouncerBlock, error) {
	var b pgbouncerBlock
	err := r.decodeRouter("pgbouncer", &b)
	if b.Consoles == nil { // the plugin has no default
		b.Consoles = []string{r.platform.PgBouncerConsole(6432)}
	}
	if err == nil && len(b.Consoles) == 0 {
		err = failure.Usage.Errorf(
			"router \"pgbouncer\" has no consoles: write there how to connect to each PgBouncer, such as " +
				"\"host=/run/postgresql user=pgvigil\"",
		)
	}
	return b, err
}

// findConsole returns how to connect to the console of a PgBouncer. It prefers one with a Unix
// socket. Without one, dir is usualDir.
func (b pgbouncerBlock) findConsole(usualDir string) (dir string, port uint16, user string) {
	dir, port, user = usualDir, 6432, "pgbouncer"
	at := max(0, slices.IndexFunc(b.Consoles, func(c string) bool { return strings.Contains(c, "host=/") }))
	for _, setting := range strings.Fields(b.Consoles[at]) {
		name, value, _ := strings.Cut(setting, "=")
		switch name {
		case "host":
			if strings.HasPrefix(value, "/") {
				dir = value
			}
		case "port":
			if n, err := strconv.ParseUint(value, 10, 16); err == nil {
				port = uint16(n)
			}
		case "user":
			user = value
		}
	}
	return dir, port, user
}

// poolerBlock is the block pooler in postgres. Username is empty if the block is missing.
type poolerBlock struct {
	Username     string `json:"username"`
	Password     string `json:"password"`
	PasswordFile string `json:"password_file"`
}

func (r *Host) poolerBlock() (poolerBlock, error) {
	var b struct {
		Pooler poolerBlock `json:"pooler"`
	}
	err := r.decodeBlock(r.cfg.Postgres, "postgres", &b)
	return b.Pooler, err
}

// etcdPeers returns the members of etcd and their URL scheme, taken from the endpoints in dcs
// "etcd". Each member is named after its host. So the names are the same on all hosts, even before
// pgvigil runs.
func (r *Host) etcdPeers() ([]render.EtcdMember, string, error) {
	if r.cfg.DCS.Name != "etcd" {
		return nil, "", failure.Usage.Errorf("this cluster uses dcs %q, not etcd", r.cfg.DCS.Name)
	}
	var b struct {
		Endpoints []string `json:"endpoints"`
	}
	if err := r.decodeBlock(r.cfg.DCS, "etcd", &b); err != nil {
		return nil, "", err
	}
	var peers []render.EtcdMember
	scheme := ""
	for _, text := range b.Endpoints {
		u, err := url.Parse(text)
		if err != nil || !safeWord.MatchString(u.Hostname()) || u.Port() == "" || scheme != "" && u.Scheme != scheme {
			return nil, "", failure.Usage.Errorf(
				"endpoint %q of dcs \"etcd\" must have a scheme, a host and a port, and all endpoints must have the same scheme",
				text,
			)
		}
		scheme = u.Scheme
		peers = append(peers, render.EtcdMember{Name: u.Hostname(), Host: u.Hostname(), Port: u.Port()})
	}
	if peers == nil {
		return nil, "", failure.Usage.Errorf("dcs \"etcd\" has no endpoints: write the client URL of each etcd member there")
	}
	return peers, scheme, nil
}

// etcdPorts returns the ports of etcd on the members' hosts. It returns none if etcd runs on other
// hosts.
func (r *Host) etcdPorts(members []render.Member) ([]string, error) {
	embedded, diags := r.cfg.DecodeEmbedded()
	switch {
	case diags.HasErrors():
		return nil, failure.Config{Diagnostics: diags}
	case embedded != nil:
		return []string{portOf(embedded.ListenClient), portOf(embedded.ListenPeer)}, nil
	case r.cfg.DCS.Name != "etcd":
		return nil, nil
	}
	peers, _, err := r.etcdPeers()
	for _, p := range peers {
		if slices.ContainsFunc(members, func(m render.Member) bool { return m.Host == p.Host }) {
			return []string{p.Port, render.EtcdPeerPort}, err
		}
	}
	return nil, err
}

// portOf returns the port of a URL that is known to be valid.
func portOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Port()
}
