// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
)

// renderer contains what the subcommands of render share.
type renderer struct {
	app *App
	cfg *config.Config
	// platform has the paths for instance.
	platform platform.Platform
	instance platform.Instance
	// givenMembers contains the members given with --member. host is the member or host for which
	// the configuration is printed. If host is empty, it is this host.
	givenMembers []string
	targetHost   string
	// givenVIP and givenInterface are the flags for Keepalived.
	givenVIP, givenInterface string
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

The members of the cluster come from the routing block, or else from the
supervisor. With --member you name further members.`,
	}
	c.AddCommand(
		r.withMembers(r.newCommand("haproxy", "Print haproxy.cfg, the same for all hosts", asText(r.describeHAProxy))),
		r.withMembers(r.keepalivedCommand()),
		r.newCommand("pgbouncer", "Print pgbouncer.ini, the same for all hosts", asText(r.describePgBouncer)),
		r.etcdCommand(),
		r.withMembers(
			r.newCommand(
				"firewalld",
				"Print a script that configures firewalld, the same for all hosts",
				asText(r.describeFirewalld),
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
		cfg, path, err := r.app.loadHostConfig()
		if err != nil {
			return err
		}
		r.use(cfg, path)
		out, err := text(c.Context())
		if err != nil {
			return err
		}
		for _, misfit := range r.findMisfits(c.Context()) {
			if misfit.ID == "routers.platform_"+name {
				fmt.Fprintf(r.app.Err, "pgvigil: %s: %s\n", misfit.Found, misfit.Change)
			}
		}
		_, err = io.WriteString(r.app.Out, out)
		return wrapOutput(err)
	}}
}

// use makes the renderer work for a configuration that was read from path.
func (r *renderer) use(cfg *config.Config, path string) {
	r.cfg = cfg
	r.instance, _ = platform.InstanceOf(filepath.Clean(strings.TrimSuffix(path, "/pgvigil.hcl")))
	r.platform = r.app.platform().For(r.instance)
}

// asText turns a function that describes a configuration into one that prints it.
func asText[T fmt.Stringer](describe func(context.Context) (T, error)) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		described, err := describe(ctx)
		if err != nil {
			return "", err
		}
		return described.String(), nil
	}
}

func (r *renderer) keepalivedCommand() *cobra.Command {
	c := r.newCommand("keepalived", "Print keepalived.conf for one host", asText(r.describeKeepalived))
	c.Flags().StringVar(&r.givenVIP, "vip", "",
		"virtual address, with or without a prefix length (default: vip in router \"keepalived\")")
	c.Flags().StringVar(&r.givenInterface, "interface", "",
		"network interface for the virtual address (default: the interface that has this host's address)")
	c.Flags().StringVar(&r.targetHost, "for", "",
		"member for whose host to print the file (default: the member of this host)")
	r.app.completeMembers(c, "for")
	return c
}

func (r *renderer) etcdCommand() *cobra.Command {
	c := r.newCommand("etcd", "Print etcd's configuration file for one host", asText(r.describeEtcd))
	c.Flags().
		StringVar(&r.targetHost, "for", "",
			"host for which to print the file, as in endpoints of dcs \"etcd\" (default: this host)")
	return c
}

func (r *renderer) renderSysctl(context.Context) (string, error) { return render.Sysctl, nil }

func (r *renderer) renderPrometheus(ctx context.Context) (string, error) {
	p := render.Prometheus{Cluster: r.clusterSettings(), TLS: r.cfg.API.TLS != nil}
	var err error
	p.Members, err = r.listMembers(ctx)
	return p.String(), err
}
