// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/rotation"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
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
		h, err := a.newRotatingHost()
		if err != nil {
			return err
		}
		if foreground {
			report := func(text string) { fmt.Fprintln(a.Out, text) }
			if err := (rotation.Rotation{Member: h.cfg.Cluster.Member, Files: h.files, Host: h, Report: report}).Run(ctx); err != nil {
				return err
			}
			return errors.Join(systemctl(ctx, "disable", "--quiet", h.unit()), os.Remove(h.unitFile()))
		}
		secret := ""
		if c.Flags().Changed("from") {
			if secret, err = a.readNewSecret(from); err != nil {
				return usageErrorf("--from %s: %w", from, err)
			}
		}
		if begun, err := h.begin(ctx, secret, fresh); !begun {
			return err
		}
		if err := h.startInBackground(ctx); err != nil {
			return err
		}
		if routing := h.cfg.Routing; fresh && (routing == nil || len(routing.Members) > 1) {
			fmt.Fprintf(a.Out, "Run this on every other host:\n  ssh root@%s cat %s | %s secret rotate --from -\n",
				h.cfg.Server.Host, phrase.Command(h.files.NewSecret()), h.instance.Command())
		}
		if wait {
			return h.awaitEnd(ctx)
		}
		fmt.Fprintf(a.Out, "The hosts take turns as soon as all have the new secret. To see how far they are: %s secret status\n",
			h.instance.Command())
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

// begin stores the new secret, unless it is there. It returns false if there is nothing to do.
func (h *rotatingHost) begin(ctx context.Context, secret string, fresh bool) (bool, error) {
	pending, err := h.files.Pending()
	if err != nil {
		return false, err
	}
	present, err := h.files.Present()
	switch {
	case err != nil:
		return false, err
	case pending != "" && (secret == "" || secret == pending):
		return true, nil
	case secret == "" && !fresh:
		return false, usageErrorf("no rotation has begun on this host: give --new on one host, and --from on the others")
	case len(present) == 1 && secretfile.Clean(present[0]) == secret:
		return false, usageErrorf("this is the secret that this host uses already: use cluster.secret.new of the host that ran --new")
	case fresh:
		secret = setup.GenerateSecret()
	}
	if err := h.checkMayBegin(ctx, secret); err != nil {
		return false, codedErrorf(ExitRefused, "nothing was changed: %w", err)
	}
	_ = systemctl(ctx, "stop", h.unit()) // it may wait with a wrong secret
	kept, err := h.files.Begin(secret)
	if err != nil {
		return false, codedErrorf(ExitRefused, "%w", err)
	}
	for _, path := range kept {
		fmt.Fprintf(h.app.Err, "%s does not follow from the secret, so it stays. A new host needs a copy.\n", path)
	}
	return true, nil
}

func (h *rotatingHost) unit() string { return h.instance.Name("pgvigil-rotate") + ".service" }

func (h *rotatingHost) unitFile() string { return "/etc/systemd/system/" + h.unit() }

// rotationUnit outlasts the login session and a reboot. Through env, SELinux does not confine the
// command as it does a supervisor.
const rotationUnit = `# Written by pgvigil secret rotate, which removes this file at its end.
[Unit]
Description=Rotation of the secret of pgvigil
After=%s.service
StartLimitIntervalSec=0

[Service]
ExecStart=/usr/bin/env %q --config %s secret rotate --foreground
Restart=on-failure
RestartSec=5s

[Install]
WantedBy=multi-user.target
`

func (h *rotatingHost) startInBackground(ctx context.Context) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	text := fmt.Sprintf(rotationUnit, h.instance.Unit("pgvigil"), program, h.instance.ConfigDir())
	if err := atomicfile.Write(h.unitFile(), []byte(text), 0o644); err != nil {
		return err
	}
	return systemctl(ctx, "enable", "--quiet", "--now", h.unit())
}

func (h *rotatingHost) awaitEnd(ctx context.Context) error {
	fmt.Fprintf(h.app.Err, "Waiting for all hosts. journalctl -u %s shows the steps. Ctrl-C only ends the waiting.\n", h.unit())
	for {
		if pending, err := h.files.Pending(); pending == "" {
			if err == nil {
				fmt.Fprintln(h.app.Out, "All members use only the new secret.")
			}
			return err
		}
		select {
		case <-ctx.Done():
			return codedErrorf(ExitTimeout, "the rotation goes on")
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func (a *App) secretStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show which secrets the members use",
		Long: `Shows a fingerprint of each secret that a supervisor uses. It signs with the
first one. The exit code is 3 while a rotation has not ended.`,
		RunE: func(c *cobra.Command, _ []string) error {
			h, err := a.newRotatingHost()
			if err != nil {
				return err
			}
			all, err := h.Secrets(c.Context())
			if err != nil {
				return err
			}
			pending, err := h.files.Pending()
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
			switch err := t.write(a.Out); {
			case err != nil || ended:
				return err
			case pending == "":
				return codedErrorf(ExitDegraded, "other members have not ended their rotation. If this host has not taken part, "+
					"run %s secret rotate --from", h.instance.Command())
			case mismatch != nil:
				return codedErrorf(ExitDegraded, "%w", mismatch)
			case systemctl(c.Context(), "is-active", "--quiet", h.unit()) != nil:
				return codedErrorf(ExitDegraded, "the rotation on this host stands still: see journalctl -u %s, and run %s secret rotate",
					h.unit(), h.instance.Command())
			}
			return codedErrorf(ExitDegraded, "the rotation has not ended. It goes on when every member has the new secret; "+
				"journalctl -u %s says what this host waits for", h.unit())
		},
	}
}
