// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/render"
)

// renderer contains what the subcommands of render share.
type renderer struct {
	app *App
	cfg *config.Config
	// givenMembers contains the members given with --member. host is the member or host for which
	// the configuration is printed. If host is empty, it is this host.
	givenMembers []string
	targetHost   string
}

func (a *App) renderCommand() *cobra.Command {
	r := &renderer{app: a}
	c := &cobra.Command{
		Use:   "render",
		Short: "Print configurations for HAProxy, Keepalived, PgBouncer, etcd, firewalld, the kernel and Prometheus",
		Long: `Prints complete configurations for this cluster, with comments. The command
changes nothing.

The configurations match the router blocks and the dcs block of pgvigil's
configuration. If a router block is missing, the output shows the block that you
have to add.

The command asks the supervisor for the members of the cluster. With --member
you name further members.`,
	}
	c.AddCommand(
		r.withMembers(r.newCommand("haproxy", "Print haproxy.cfg, the same for all hosts", r.renderHAProxy)),
		r.withMembers(r.keepalivedCommand()),
		r.newCommand("pgbouncer", "Print pgbouncer.ini, the same for all hosts", r.renderPgBouncer),
		r.etcdCommand(),
		r.withMembers(
			r.newCommand(
				"firewalld",
				"Print a script that configures firewalld, the same for all hosts",
				r.renderFirewalld,
			),
		),
		r.newCommand("sysctl", "Print kernel settings, the same for all hosts", r.renderSysctl),
		r.withMembers(r.newCommand("prometheus", "Print the members of the cluster for Prometheus", r.renderPrometheus)),
	)
	return c
}

func (r *renderer) withMembers(c *cobra.Command) *cobra.Command {
	c.Flags().StringArrayVar(&r.givenMembers, "member", nil,
		"member as NAME=HOST or NAME=HOST:PORT; repeat the flag for several members")
	return c
}

// newCommand returns a subcommand that reads the configuration, and then prints the result of text.
func (r *renderer) newCommand(name, short string, text func(context.Context) (string, error)) *cobra.Command {
	return &cobra.Command{Use: name, Short: short, RunE: func(c *cobra.Command, _ []string) error {
		cfg, _, err := r.app.loadHostConfig()
		if err != nil {
			return err
		}
		r.cfg = cfg
		out, err := text(c.Context())
		if err != nil {
			return err
		}
		_, err = io.WriteString(r.app.Out, out)
		return wrapOutput(err)
	}}
}

// clusterSettings returns the description of the cluster without its members.
func (r *renderer) clusterSettings() render.Cluster {
	return render.Cluster{Name: r.cfg.Cluster.Name, User: r.cfg.Server.User}
}

func (r *renderer) renderHAProxy(ctx context.Context) (string, error) {
	b, err := r.haproxyBlock()
	if err != nil {
		return "", err
	}
	h := render.HAProxy{
		Cluster: r.clusterSettings(), Suggest: r.lacksRouter("haproxy"), Socket: b.Sockets[0], ManagedFile: b.File.Path,
		Primary: render.Section{Name: b.Primary, Check: "/primary", Cut: b.CutPrimary, Pushed: !r.lacksRouter("haproxy")},
		Replica: render.Section{
			Name:   b.replicaSection(),
			Check:  b.replicaCheck(),
			Cut:    b.CutReplica,
			Pushed: b.Replica != "",
		},
		TLS: checkTLS(r.cfg.API.TLS), TTLSeconds: int(r.cfg.Timing.TTL.Seconds()),
	}
	var dynamic struct {
		NewServer string `json:"new_server"`
	}
	if err := r.decodeRouter("haproxy", &dynamic); err != nil {
		return "", err
	}
	h.DynamicServers = dynamic.NewServer != ""
	if h.Suggest {
		h.Replica.Check = "/replica?lag=16MB" // as in the printed block
	}
	if h.ManagedFile != "" {
		h.Replica.Name = b.Replica
		return h.String(), nil
	}
	h.Members, err = r.listMembers(ctx)
	return h.String(), err
}

// checkTLS returns how health checks connect to the REST interfaces. It assumes that all members
// have the same settings as this one.
func checkTLS(tls *config.APITLS) *render.CheckTLS {
	if tls == nil {
		return nil
	}
	check := &render.CheckTLS{CAFile: tls.CAFile}
	if tls.VerifyClient == "required" {
		check.ClientCert = "/etc/haproxy/pgvigil-client.pem"
	}
	return check
}

func (r *renderer) keepalivedCommand() *cobra.Command {
	var vip, device string
	c := r.newCommand("keepalived", "Print keepalived.conf for one host", func(ctx context.Context) (string, error) {
		return r.renderKeepalived(ctx, vip, device)
	})
	c.Flags().
		StringVar(&vip, "vip", "",
			"virtual address, with or without a prefix length (default: vip in router \"keepalived\")")
	c.Flags().
		StringVar(&device, "interface", "", "network interface for the virtual address (default: the interface that has this host's address)")
	c.Flags().StringVar(&r.targetHost, "for", "",
		"member for whose host to print the file (default: the member of this host)")
	r.app.completeMembers(c, "for")
	return c
}

func (r *renderer) renderKeepalived(ctx context.Context, vip, device string) (string, error) {
	b, err := r.keepalivedBlock()
	if err != nil {
		return "", err
	}
	k := render.Keepalived{
		Cluster: r.clusterSettings(), Suggest: r.lacksRouter("keepalived"),
		Backend: b.followedBackend(), TrackFile: b.TrackFile, Interface: device,
	}
	if k.VIP, err = b.chooseVIP(vip); err != nil {
		return "", err
	}
	if k.Members, err = r.listMembers(ctx); err != nil {
		return "", err
	}
	if k.Self, err = r.findSelf(k.Members); err != nil {
		return "", err
	}
	if k.Interface == "" {
		k.Interface = interfaceWith(k.Self.Host)
	}
	if k.Interface == "" {
		return "", usageErrorf(
			"no network interface of this host has the address of %s (%s): give --interface NAME",
			k.Self.Name,
			k.Self.Host,
		)
	}
	return k.String(), nil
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

func (r *renderer) renderPgBouncer(context.Context) (string, error) {
	b, err := r.pgbouncerBlock()
	if err != nil {
		return "", err
	}
	p := render.PgBouncer{Cluster: r.clusterSettings(), Suggest: r.lacksRouter("pgbouncer"), Include: b.File.Path}
	p.SocketDir, p.Port, p.Admin = b.findConsole()
	switch {
	case p.Include != "":
	case r.lacksRouter("haproxy") && !r.lacksRouter("keepalived"):
		k, err := r.keepalivedBlock()
		if err != nil {
			return "", err
		}
		p.Host, p.HostPort = k.VIP, strconv.Itoa(int(r.cfg.Server.Port))
	case r.lacksRouter("haproxy") && p.Suggest:
		p.Include = "/var/lib/pgbouncer/databases.ini"
	default:
		h, err := r.haproxyBlock()
		if err != nil {
			return "", err
		}
		p.Host, p.HostPort, p.BehindHAProxy = "127.0.0.1", h.writePort(), true
	}
	return p.String(), nil
}

func (r *renderer) etcdCommand() *cobra.Command {
	c := r.newCommand("etcd", "Print etcd's configuration file for one host", r.renderEtcd)
	c.Flags().
		StringVar(&r.targetHost, "for", "",
			"host for which to print the file, as in endpoints of dcs \"etcd\" (default: this host)")
	return c
}

func (r *renderer) renderEtcd(context.Context) (string, error) {
	embedded, diags := r.cfg.DecodeEmbedded()
	switch {
	case diags.HasErrors():
		return "", r.app.reportUnusableConfig(diags)
	case embedded != nil:
		return "", usageErrorf(
			"dcs %q has an embedded block, so pgvigil runs etcd, and etcd needs no configuration file",
			r.cfg.DCS.Name,
		)
	}
	e := render.Etcd{Cluster: r.clusterSettings()}
	var err error
	if e.Peers, e.Scheme, err = r.etcdPeers(); err != nil {
		return "", err
	}
	own := r.targetHost
	if own == "" {
		own = r.cfg.Server.Host
	}
	var hosts []string
	for _, p := range e.Peers {
		if hosts = append(hosts, p.Host); p.Host == own {
			e.Self = p
			return e.String(), nil
		}
	}
	return "", usageErrorf(
		"%q is not in the endpoints of dcs %q: give --for with one of %s",
		own,
		r.cfg.DCS.Name,
		strings.Join(hosts, ", "),
	)
}

func (r *renderer) renderFirewalld(ctx context.Context) (string, error) {
	f := render.Firewalld{Cluster: r.clusterSettings()}
	var err error
	if f.Members, err = r.listMembers(ctx); err != nil {
		return "", err
	}
	for _, m := range f.Members {
		if _, err := netip.ParseAddr(m.Host); err != nil {
			return "", usageErrorf(
				"firewalld needs the IP address of %s, but pgvigil only knows the name %s: give --member %s=ADDRESS",
				m.Name,
				m.Host,
				m.Name,
			)
		}
	}
	if f.Etcd, err = r.etcdPorts(f.Members); err != nil {
		return "", err
	}
	return f.String(), nil
}

func (r *renderer) renderSysctl(context.Context) (string, error) { return render.Sysctl, nil }

func (r *renderer) renderPrometheus(ctx context.Context) (string, error) {
	p := render.Prometheus{Cluster: r.clusterSettings(), TLS: r.cfg.API.TLS != nil}
	var err error
	p.Members, err = r.listMembers(ctx)
	return p.String(), err
}
