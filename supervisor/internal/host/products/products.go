// SPDX-License-Identifier: Apache-2.0

// Package products derives from a configuration how HAProxy, Keepalived, PgBouncer, etcd and firewalld
// must be configured. Package render turns the result into text, and package provision installs it.
package products

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// Host describes the products that one host runs for one cluster.
type Host struct {
	Choices
	// Connect returns a client for the supervisor. It is needed only without a routing block.
	Connect func() (*client.Client, error)
	// Warnings gets a message if the members are incomplete.
	Warnings io.Writer

	cfg *config.Config
	// platform has the paths for instance.
	platform platform.Platform
	instance platform.Instance
}

// Choices are what the operator says in addition to the configuration.
type Choices struct {
	// Members has the form NAME=HOST or NAME=HOST:PORT.
	Members []string
	// For is the member or host to describe. If it is empty, it is this host.
	For string
	// VIP and Interface are for Keepalived.
	VIP, Interface string
}

// New returns the host of a configuration that was read from path.
func New(cfg *config.Config, path string, on platform.Platform) *Host {
	instance, _ := platform.InstanceOf(filepath.Clean(strings.TrimSuffix(path, "/pgvigil.hcl")))
	return &Host{cfg: cfg, platform: on.For(instance), instance: instance}
}

// clusterSettings returns the description of the cluster without its members.
func (r *Host) clusterSettings() render.Cluster {
	return render.Cluster{
		Name: r.cfg.Cluster.Name, User: r.cfg.Server.User, Platform: r.platform, Instance: r.instance, Allowed: r.allowedNetworks(),
	}
}

// allowedNetworks returns the networks of the clients, and the addresses from which the members test
// the routers. It is empty if everybody may connect.
func (r *Host) allowedNetworks() []netip.Prefix {
	routing := r.cfg.Routing
	if routing == nil || len(routing.ClientsFrom) == 0 {
		return nil
	}
	vip, _ := r.keepalivedBlock() // the commands for Keepalived report its errors
	texts := slices.Concat([]string{"127.0.0.0/8", "::1"}, routing.ClientsFrom, []string{vip.VIP})
	for _, text := range r.routingMembers() {
		m, _ := r.parseMember(text)
		texts = append(texts, m.Host)
	}
	var allowed []netip.Prefix
	for _, text := range texts {
		network, err := config.ParseNetwork(text)
		covers := func(p netip.Prefix) bool { return p.Contains(network.Addr()) && p.Bits() <= network.Bits() }
		if err == nil && !slices.ContainsFunc(allowed, covers) {
			allowed = append(allowed, network)
		}
	}
	return allowed
}

// HAProxy describes the configuration of HAProxy.
func (r *Host) HAProxy(ctx context.Context) (render.HAProxy, error) {
	h, err := r.describeHAProxyAlone(ctx)
	if err == nil && h.ManagedFile == "" {
		h.Members, err = r.listMembers(ctx)
	}
	return h, err
}

// describeHAProxyAlone leaves the members out.
func (r *Host) describeHAProxyAlone(ctx context.Context) (render.HAProxy, error) {
	b, err := r.haproxyBlock()
	if err != nil {
		return render.HAProxy{}, err
	}
	h := render.HAProxy{
		Cluster: r.clusterSettings(), Suggest: r.lacksRouter("haproxy"), ManagedFile: b.File.Path,
		Socket: b.Sockets[0], MasterSocket: append(b.MasterSockets, r.platform.HAProxyMaster)[0],
		Old: r.platform.HasOldHAProxy(ctx), WritePort: b.writePort(), DynamicServers: b.NewServer != "",
		Primary: render.Section{Name: b.Primary, Check: "/primary", Cut: b.CutPrimary, Pushed: !r.lacksRouter("haproxy")},
		Replica: render.Section{Name: b.replicaSection(), Check: b.replicaCheck(), Cut: b.CutReplica, Pushed: b.Replica != ""},
		TLS:     r.checkTLS(), TTLSeconds: int(r.cfg.Timing.TTL.Seconds()),
	}
	if h.Suggest {
		h.Socket, h.Replica.Check = r.platform.HAProxySocket, "/replica?lag=16MB" // as in the printed block
	}
	if h.ManagedFile != "" {
		h.Replica.Name = b.Replica
	}
	return h, nil
}

// checkTLS returns how health checks connect to the REST interfaces. It assumes that all members
// have the same settings as this one.
func (r *Host) checkTLS() *render.CheckTLS {
	tls := r.cfg.API.TLS
	if tls == nil {
		return nil
	}
	check := &render.CheckTLS{CAFile: tls.CAFile}
	if r.platform.SELinux && strings.Contains(tls.CAFile, "/pgvigil/") {
		check.CASource, check.CAFile = tls.CAFile, r.instance.Name(render.AuthorityCopy)
	}
	if tls.VerifyClient == "required" {
		check.ClientCert = "/etc/haproxy/pgvigil-client.pem"
	}
	return check
}

// Keepalived describes the configuration of Keepalived.
func (r *Host) Keepalived(ctx context.Context) (k render.Keepalived, err error) {
	b, err := r.keepalivedBlock()
	if err != nil {
		return k, err
	}
	k = render.Keepalived{
		Cluster: r.clusterSettings(), Suggest: r.lacksRouter("keepalived"), Backend: b.followedBackend(), TrackFile: b.TrackFile,
		IsShared: r.belongsToOthers,
	}
	if k.Suggest {
		k.TrackFile = r.platform.TrackFile
	}
	if k.VIP, err = b.chooseVIP(r.VIP); err != nil {
		return k, err
	}
	if k.Members, err = r.listMembers(ctx); err != nil {
		return k, err
	}
	if k.Self, err = r.findSelf(k.Members); err != nil {
		return k, err
	}
	if routing := r.cfg.Routing; routing != nil && len(routing.VIPMembers) > 0 {
		if !slices.Contains(routing.VIPMembers, k.Self.Name) {
			return k, failure.Usage.Errorf("%s is not in vip_members of the routing block, so its host needs no Keepalived", k.Self.Name)
		}
		k.Members = slices.DeleteFunc(k.Members, func(m render.Member) bool { return !slices.Contains(routing.VIPMembers, m.Name) })
	}
	if k.Interface = cmp.Or(r.Interface, interfaceWith(k.Self.Host)); k.Interface == "" {
		return k, failure.Usage.Errorf("no network interface of this host has the address of %s (%s): give --interface NAME",
			k.Self.Name, k.Self.Host)
	}
	return k, nil
}

// belongsToOthers reports whether a path exists, and does not belong to the supervisor's user.
func (r *Host) belongsToOthers(path string) bool {
	var st unix.Stat_t
	owner, err := account.Find(r.cfg.Server.User)
	return unix.Stat(path, &st) == nil && (err != nil || int(st.Uid) != owner.UID)
}

// interfaceWith returns the network interface of this host that has an address. It returns an empty
// string if there is none.
func interfaceWith(address string) string {
	interfaces, err := net.Interfaces()
	if err != nil {
		return ""
	}
	for _, i := range interfaces {
		addrs, err := i.Addrs()
		if err != nil {
			continue
		}
		for _, a := range addrs {
			if n, ok := a.(*net.IPNet); ok && n.IP.String() == address {
				return i.Name
			}
		}
	}
	return ""
}

// PgBouncer describes the configuration of PgBouncer.
func (r *Host) PgBouncer(context.Context) (p render.PgBouncer, err error) {
	b, err := r.pgbouncerBlock()
	if err != nil {
		return p, err
	}
	p = render.PgBouncer{
		Cluster: r.clusterSettings(), Suggest: r.lacksRouter("pgbouncer"), Include: b.File.Path, Console: b.Consoles[0],
	}
	p.SocketDir, p.Port, p.Admin = b.findConsole(r.platform.PgBouncerRunDir)
	pooler, err := r.poolerBlock()
	if err != nil {
		return p, err
	}
	p.AuthUser, p.TLS = pooler.Username, r.cfg.Routing != nil && r.cfg.Certificates != nil
	switch {
	case p.Include != "":
	case r.lacksRouter("haproxy") && !r.lacksRouter("keepalived"):
		k, err := r.keepalivedBlock()
		p.Host, p.HostPort = k.VIP, strconv.Itoa(int(r.cfg.Server.Port))
		return p, err
	case r.lacksRouter("haproxy") && p.Suggest:
		p.Include = "/var/lib/pgbouncer/databases.ini"
	default:
		h, err := r.haproxyBlock()
		p.Host, p.HostPort, p.BehindHAProxy = "127.0.0.1", strconv.Itoa(h.writePort()), true
		return p, err
	}
	return p, nil
}

// Etcd describes the configuration of etcd.
func (r *Host) Etcd(context.Context) (e render.Etcd, err error) {
	embedded, diags := r.cfg.DecodeEmbedded()
	switch {
	case diags.HasErrors():
		return e, failure.Config{Diagnostics: diags}
	case embedded != nil:
		return e, failure.Usage.Errorf("dcs %q has an embedded block, so pgvigil runs etcd, and etcd needs no configuration file",
			r.cfg.DCS.Name)
	}
	e.Cluster = r.clusterSettings()
	if e.Peers, e.Scheme, err = r.etcdPeers(); err != nil {
		return e, err
	}
	own := cmp.Or(r.For, r.cfg.Server.Host)
	var hosts []string
	for _, p := range e.Peers {
		if hosts = append(hosts, p.Host); p.Host == own {
			e.Self = p
			return e, nil
		}
	}
	return e, failure.Usage.Errorf("%q is not in the endpoints of dcs %q: give --for with one of %s",
		own, r.cfg.DCS.Name, strings.Join(hosts, ", "))
}

// Firewalld describes the configuration of firewalld.
func (r *Host) Firewalld(ctx context.Context) (f render.Firewalld, err error) {
	f.Cluster = r.clusterSettings()
	if f.Members, err = r.listMembers(ctx); err != nil {
		return f, err
	}
	for _, m := range f.Members {
		if _, err := netip.ParseAddr(m.Host); err != nil {
			return f, failure.Usage.Errorf("firewalld needs the IP address of %s, but pgvigil only knows the name %s: give --member %s=ADDRESS",
				m.Name, m.Host, m.Name)
		}
	}
	haproxy, err := r.haproxyBlock()
	if err != nil {
		return f, err
	}
	pgbouncer, err := r.pgbouncerBlock()
	if err != nil {
		return f, err
	}
	_, poolPort, _ := pgbouncer.findConsole("")
	f.WritePort, f.PoolPort = haproxy.writePort(), int(poolPort)
	f.Direct = r.cfg.Routing != nil && r.lacksRouter("haproxy")
	f.Console = r.cfg.Routing != nil && r.cfg.API.TLS != nil && r.cfg.API.Auth != nil
	f.Etcd, err = r.etcdPorts(f.Members)
	return f, err
}

// Prometheus describes the members as targets of Prometheus.
func (r *Host) Prometheus(ctx context.Context) (p render.Prometheus, err error) {
	p = render.Prometheus{Cluster: r.clusterSettings(), TLS: r.cfg.API.TLS != nil}
	p.Members, err = r.listMembers(ctx)
	return p, err
}
