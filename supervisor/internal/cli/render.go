// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/products"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/render"
)

// renderer contains what the subcommands of render share.
type renderer struct {
	app *App
	products.Choices
}

// productText returns the text of a product's configuration.
type productText func(*products.Host, context.Context) (string, error)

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
		r.withMembers(r.newCommand("haproxy", "Print haproxy.cfg, the same for all hosts", asText((*products.Host).HAProxy))),
		r.withMembers(r.keepalivedCommand()),
		r.newCommand("pgbouncer", "Print pgbouncer.ini, the same for all hosts", asText((*products.Host).PgBouncer)),
		r.etcdCommand(),
		r.withMembers(
			r.newCommand(
				"firewalld",
				"Print a script that configures firewalld, the same for all hosts",
				asText((*products.Host).Firewalld),
			),
		),
		r.newCommand("sysctl", "Print kernel settings, the same for all hosts", sysctlText),
		r.withMembers(r.newCommand("prometheus", "Print the members of the cluster for Prometheus", asText((*products.Host).Prometheus))),
	)
	return c
}

func (r *renderer) withMembers(c *cobra.Command) *cobra.Command {
	c.Flags().StringArrayVar(&r.Members, "member", nil,
		"member as NAME=HOST or NAME=HOST:PORT; repeat the flag for several members")
	return c
}

// newCommand returns a subcommand that reads the configuration, and then prints the result of text.
func (r *renderer) newCommand(name, short string, text productText) *cobra.Command {
	return &cobra.Command{Use: name, Short: short, RunE: func(c *cobra.Command, _ []string) error {
		cfg, path, err := r.app.loadHostConfig()
		if err != nil {
			return err
		}
		host := r.app.productsOf(cfg, path)
		host.Choices = r.Choices
		out, err := text(host, c.Context())
		if err != nil {
			return err
		}
		for _, misfit := range host.Misfits(c.Context()) {
			if misfit.ID == "routers.platform_"+name {
				fmt.Fprintf(r.app.Err, "pgvigil: %s: %s\n", misfit.Found, misfit.Change)
			}
		}
		return printf(r.app.Out, "%s", out)
	}}
}

// asText turns a function that describes a configuration into one that prints it.
func asText[T fmt.Stringer](describe func(*products.Host, context.Context) (T, error)) productText {
	return func(host *products.Host, ctx context.Context) (string, error) {
		described, err := describe(host, ctx)
		if err != nil {
			return "", err
		}
		return described.String(), nil
	}
}

func (r *renderer) keepalivedCommand() *cobra.Command {
	c := r.newCommand("keepalived", "Print keepalived.conf for one host", asText((*products.Host).Keepalived))
	c.Flags().StringVar(&r.VIP, "vip", "",
		"virtual address, with or without a prefix length (default: vip in router \"keepalived\")")
	c.Flags().StringVar(&r.Interface, "interface", "",
		"network interface for the virtual address (default: the interface that has this host's address)")
	c.Flags().StringVar(&r.For, "for", "",
		"member for whose host to print the file (default: the member of this host)")
	r.app.completeMembers(c, "for")
	return c
}

func (r *renderer) etcdCommand() *cobra.Command {
	c := r.newCommand("etcd", "Print etcd's configuration file for one host", asText((*products.Host).Etcd))
	c.Flags().
		StringVar(&r.For, "for", "",
			"host for which to print the file, as in endpoints of dcs \"etcd\" (default: this host)")
	return c
}

// platform returns the facts of this host's distribution.
func (a *App) platform() platform.Platform {
	if a.Platform != nil {
		return *a.Platform
	}
	return platform.Detect()
}

func sysctlText(*products.Host, context.Context) (string, error) { return render.Sysctl, nil }

// productsOf returns the products of a configuration that was read from path.
func (a *App) productsOf(cfg *config.Config, path string) *products.Host {
	host := products.New(cfg, path, a.platform())
	host.Connect, host.Warnings = a.supervisorClient, a.Err
	return host
}
