// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/portguard"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
)

func (a *App) portsCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "ports", Short: "Keep ordinary accounts of this host from the ports of the cluster",
		Long: `Ordinary accounts are those that people log in with. By default, such an account
can take the port of PostgreSQL, etcd or the supervisor while this service is
down. The service then cannot start. Such an account can also send so many
requests to etcd that no member can take over, or so many datagrams to the
supervisors that heartbeats get lost.

pgvigil-ports.service prevents this from the boot on. pgvigil setup
--other-accounts restricted enables this service. The service calls these
commands, so you need not call them yourself.`,
	}
	c.AddCommand(&cobra.Command{
		Use:   "protect",
		Short: "Protect the ports until the next boot",
		Long: `Protects the ports that the configuration names until the next boot. Accounts of
services, root and the user of the supervisor can use the ports as before.

Only root can run this command. It needs Linux 4.18 or later.`,
		RunE: func(*cobra.Command, []string) error {
			cfg, _, err := a.loadHostConfig()
			if err != nil {
				return err
			}
			rules, err := portguard.RulesFor(cfg)
			if err == nil {
				err = rules.Protect()
			}
			if err != nil {
				return codedErrorf(ExitError, "the ports are not protected: %w", err)
			}
			fmt.Fprintf(a.Err, "Ordinary accounts of this host cannot %s.\n", rules)
			return nil
		},
	}, &cobra.Command{
		Use:   "release",
		Short: "Let all accounts use the ports again",
		RunE: func(*cobra.Command, []string) error {
			if err := portguard.Release(); err != nil {
				return codedErrorf(ExitError, "the ports are still protected: %w", err)
			}
			return nil
		},
	})
	return c
}

const portsUnit = "pgvigil-ports.service"

// protectPorts starts the service that protects the ports, now and at every boot, if asked. If
// this is not possible, protectPorts says why, and what the administrator can do. If the
// administrator trusts all accounts, protectPorts stops the service.
func (r *setupRun) protectPorts(ctx context.Context) {
	// A protection that runs already must follow the new configuration.
	if !r.isForUnits() || r.plan.OtherAccounts == "" && systemctl(ctx, "is-enabled", "--quiet", portsUnit) != nil {
		return
	}
	if r.plan.OtherAccounts == setup.Trusted {
		_ = systemctl(ctx, "disable", "--quiet", "--now", portsUnit) // fails if there is no such unit
		return
	}
	cfg, _ := config.Load(r.plan.Dir)
	if cfg == nil {
		return // setup has reported this
	}
	rules, err := portguard.RulesFor(cfg)
	if err == nil {
		err = systemctl(ctx, "reload-or-restart", portsUnit)
	}
	if err == nil {
		err = systemctl(ctx, "enable", "--quiet", portsUnit)
	}
	if err == nil {
		fmt.Fprintf(r.app.Err, "Ordinary accounts of this host can no longer %s.\n", rules)
		return
	}
	if state, reason := rules.State(); state == portguard.Impossible {
		err = fmt.Errorf("%s", reason)
		_ = systemctl(ctx, "reset-failed", portsUnit)
	}
	fmt.Fprintf(r.app.Err, "Ordinary accounts of this host can still %s: %s\n"+
		"The section \"Ordinary accounts\" in docs/hardening.md says what you can do.\n", rules, makeLinesPrintable(err.Error()))
}

// isForUnits reports whether the units of the package use the new configuration, and setup may
// start them.
func (r *setupRun) isForUnits() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil && os.Geteuid() == 0 && r.plan.Dir == defaultConfig
}

func systemctl(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
