// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/portguard"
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
