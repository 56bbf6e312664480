// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/doctor"
)

// examination is the output of doctor as JSON or YAML.
type examination struct {
	APIVersion string           `json:"apiVersion"`
	Errors     int              `json:"errors"`
	Warnings   int              `json:"warnings"`
	Findings   []doctor.Finding `json:"findings"`
}

func (a *App) doctorCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check whether this host is ready for pgvigil",
		Long: `Checks whether this host is ready for pgvigil. Use the command before you start
the supervisor for the first time, or while the supervisor runs.

The doctor checks the configuration, the plugins, the programs of PostgreSQL,
directories, secrets, ports, the DCS, the watchdog, the disk, the clock and the
kernel. The plugins of the routers check HAProxy, Keepalived and PgBouncer. For
each problem, the doctor says what to change. The doctor itself changes nothing.

Run the doctor as root, or as the user that the postgres block names. If root
starts the doctor, the doctor continues as this user, and so has the same
permissions as the supervisor.

The exit code is 9 if the doctor finds an error, and 0 otherwise. Warnings do
not change the exit code.`,
	}
	f := addOutputFlag(c, "text", "json", "yaml")
	c.RunE = func(c *cobra.Command, _ []string) error {
		findings, err := a.runDoctor(c.Context())
		if err != nil {
			return err
		}
		e := examination{APIVersion: api.Version, Findings: findings}
		for _, found := range findings {
			switch found.Severity {
			case doctor.Error:
				e.Errors++
			case doctor.Warning:
				e.Warnings++
			}
		}
		err = f.write(a.Out, e, describeFindings(findings, a.useColour()))
		if f.isText() {
			fmt.Fprintf(a.Err, "\nErrors: %d, warnings: %d.\n", e.Errors, e.Warnings)
		}
		if err == nil && e.Errors > 0 {
			err = silentExit(ExitUnfit)
		}
		return err
	}
	return c
}

// runDoctor lets the doctor check this host. If the configuration cannot be used, it returns only
// the reasons for that.
func (a *App) runDoctor(ctx context.Context) ([]doctor.Finding, error) {
	path, _ := a.configPath()
	loader := &config.Loader{DCSOnly: true}
	cfg, diags := loader.Load(path)
	if cfg == nil {
		return doctor.FromDiagnostics(diags), nil
	}
	var dropped error
	if a.DropPrivileges != nil {
		dropped = a.DropPrivileges(cfg.Server.User)
	}
	_, found := cfg.ReadSecrets()
	diags.Merge(found)
	diags.Merge(cfg.CheckCertificates(time.Now()))
	d := &doctor.Doctor{
		Config:       cfg,
		Diagnostics:  diags,
		AccountError: dropped,
		Status: func(ctx context.Context) (*api.Status, error) {
			return rest.HostStatus(ctx, cfg, path, a.connection.tls)
		},
	}
	fmt.Fprintln(a.Err, "Checking this host. This takes some seconds.")
	return append(d.Run(ctx), a.productsOf(cfg, path).Misfits(ctx)...), nil
}

// describeFindings lists the findings, grouped by topic.
func describeFindings(all []doctor.Finding, colour bool) string {
	var text strings.Builder
	for i, f := range all {
		if i == 0 || f.Topic != all[i-1].Topic {
			fmt.Fprintf(&text, "\n%s\n", f.Topic)
		}
		fmt.Fprintf(&text, "  %s %s\n", formatSeverity(f.Severity, colour), makePrintable(f.Found))
		if f.Change != "" {
			fmt.Fprintf(&text, "          ⇒ %s\n", makePrintable(f.Change))
		}
	}
	return text.String()
}

// formatSeverity formats a severity, padded so that the findings are aligned.
func formatSeverity(s doctor.Severity, colour bool) string {
	escape := map[doctor.Severity]string{doctor.OK: green, doctor.Warning: bold, doctor.Error: red}[s]
	if !colour || escape == "" {
		return fmt.Sprintf("%-7s", s)
	}
	return fmt.Sprintf("%s%-7s%s", escape, s, plain)
}
