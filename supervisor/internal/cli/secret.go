// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/rotation"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

func (a *App) secretCommand() *cobra.Command {
	c := &cobra.Command{Use: "secret", Short: "Replace the secret of the cluster, and the passwords that follow from it"}
	c.AddCommand(a.secretRotateCommand(), a.secretStatusCommand())
	return c
}

func (a *App) secretRotateCommand() *cobra.Command {
	var fresh, wait, foreground bool
	var from string
	c := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the secret while the cluster runs; once on every host",
		Long: `Replaces the secret of the cluster, the certificates, and the passwords that
setup has derived from the secret. PostgreSQL and the leadership go on.

Run the command as root on every host: with --new on one, and with --from on the
others. The command returns at once. When all hosts have the new secret, they
take turns by themselves, in the background, also after a reboot.`,
		Example: `  pgvigil secret rotate --new
  ssh node1 cat /etc/pgvigil/cluster.secret.new | pgvigil secret rotate --from -`,
	}
	c.Flags().BoolVar(&fresh, "new", false, "create the new secret; on one host only")
	c.Flags().StringVar(&from, "from", "", `file with the new secret, or "-" for the standard input`)
	c.Flags().BoolVar(&wait, "wait", false, "wait for the end, which needs the command on all other hosts, too")
	c.Flags().BoolVar(&foreground, "foreground", false, "do the work in this process")
	c.Flags().Lookup("foreground").Hidden = true
	c.MarkFlagsMutuallyExclusive("new", "from")
	c.RunE = func(c *cobra.Command, _ []string) error {
		ctx := c.Context()
		h, cfg, err := a.rotatingHost()
		if err != nil {
			return err
		}
		if foreground {
			return h.Run(ctx)
		}
		secret := ""
		if c.Flags().Changed("from") {
			if secret, err = a.readNewSecret(from); err != nil {
				return usageErrorf("--from %s: %w", from, err)
			}
		}
		kept, err := h.Begin(ctx, secret, fresh)
		if err != nil {
			return err
		}
		for _, path := range kept {
			fmt.Fprintf(a.Err, "%s does not follow from the secret, so it stays. A new host needs a copy.\n", path)
		}
		if err := h.StartInBackground(ctx); err != nil {
			return err
		}
		if routing := cfg.Routing; fresh && (routing == nil || len(routing.Members) > 1) {
			fmt.Fprintf(a.Out, "Run this on every other host:\n  ssh root@%s cat %s | %s secret rotate --from -\n",
				cfg.Server.Host, phrase.Command(h.Files.NewSecret()), h.Instance.Command())
		}
		if wait {
			return a.awaitRotation(ctx, h)
		}
		fmt.Fprintf(a.Out, "The hosts take turns as soon as all have the new secret. To see how far they are: %s secret status\n",
			h.Instance.Command())
		return nil
	}
	return c
}

func (a *App) readNewSecret(path string) (text string, err error) {
	if path == "-" {
		piped, failed := io.ReadAll(io.LimitReader(a.In, secretfile.MaxBytes))
		text, err = string(piped), failed
	} else {
		text, err = secretfile.Read(path)
	}
	if err != nil {
		return "", err
	}
	lines := secretfile.Lines(text)
	if len(lines) != 1 {
		return "", fmt.Errorf("has %d lines instead of one: use cluster.secret.new of the host that ran --new", len(lines))
	}
	return secretfile.Clean(lines[0]), nil
}

func (a *App) secretStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show which secrets the members use",
		Long: `Shows a fingerprint of each secret that a supervisor uses. It signs with the
first one. The exit code is 3 while a rotation has not ended.`,
		RunE: func(c *cobra.Command, _ []string) error {
			h, _, err := a.rotatingHost()
			if err != nil {
				return err
			}
			all, err := h.Secrets(c.Context())
			if err != nil {
				return err
			}
			pending, err := h.Files.Pending()
			if err != nil {
				return err
			}
			phases, mismatch := rotation.Phases(all, pending)
			t, ended := &table{head: []string{"Member", "Secrets", "State"}}, pending == ""
			for _, name := range slices.Sorted(maps.Keys(all)) {
				state := ""
				switch {
				case pending != "" && mismatch == nil && all[name].Next != "":
					state = phases[name].String()
				case all[name].Next != "":
					state = "has begun a rotation"
				case pending != "" && phases[name] == rotation.OldOnly:
					state = "lacks the new secret"
				}
				t.addRow(name, strings.Join(all[name].Fingerprints, " "), state)
				ended = ended && len(all[name].Fingerprints) == 1 && all[name].Next == ""
			}
			switch err := printf(a.Out, "%s", t.String()); {
			case err != nil || ended:
				return err
			case pending == "":
				return codedErrorf(ExitDegraded, "other members have not ended their rotation. If this host has not taken part, "+
					"run %s secret rotate --from", h.Instance.Command())
			case mismatch != nil:
				return codedErrorf(ExitDegraded, "%w", mismatch)
			case provision.Systemctl(c.Context(), "is-active", "--quiet", h.Unit()) != nil:
				return codedErrorf(ExitDegraded, "the rotation on this host stands still: see journalctl -u %s, and run %s secret rotate",
					h.Unit(), h.Instance.Command())
			}
			return codedErrorf(ExitDegraded, "the rotation has not ended. It goes on when every member has the new secret; "+
				"journalctl -u %s says what this host waits for", h.Unit())
		},
	}
}

func (a *App) rotatingHost() (*rotation.LocalHost, *config.Config, error) {
	if os.Geteuid() != 0 {
		return nil, nil, codedErrorf(ExitPermission, "this command reads the secret and restarts units: run it as root")
	}
	cfg, path, err := a.loadHostConfig()
	if err != nil {
		return nil, nil, err
	}
	h, err := rotation.NewLocalHost(cfg, path, a.productsOf(cfg, path), a.connection.tls, a.Out)
	return h, cfg, err
}

func (a *App) awaitRotation(ctx context.Context, h *rotation.LocalHost) error {
	fmt.Fprintf(a.Err, "Waiting for all hosts. journalctl -u %s shows the steps. Ctrl-C only ends the waiting.\n", h.Unit())
	for {
		if pending, err := h.Files.Pending(); pending == "" {
			if err == nil {
				fmt.Fprintln(a.Out, "All members use only the new secret.")
			}
			return err
		}
		if !sleep.WithContext(ctx, 200*time.Millisecond) {
			return codedErrorf(ExitTimeout, "the rotation goes on")
		}
	}
}
