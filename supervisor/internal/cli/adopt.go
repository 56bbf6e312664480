// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// adoptionPlan is the output of adopt --plan as JSON or YAML.
type adoptionPlan struct {
	APIVersion string           `json:"apiVersion"`
	Settings   []plannedSetting `json:"settings"`
	// MissingHBALines are lines that an administrator must add to pg_hba.conf first.
	MissingHBALines []string `json:"missing_hba_lines"`
	// LoginProblem says why pgvigil cannot log in. The settings are not known then.
	LoginProblem string `json:"login_problem,omitempty"`
	// Hindrances are the things that the first restart or switchover would interrupt or lose.
	Hindrances []api.Hindrance `json:"hindrances,omitempty"`
}

// plannedSetting is a setting of PostgreSQL that the adoption changes. Then is empty if the
// parameter returns to PostgreSQL's default.
type plannedSetting struct {
	Name         string `json:"name"`
	Now          string `json:"now"`
	Then         string `json:"then"`
	NeedsRestart bool   `json:"needs_restart"`
}

func (a *App) adoptCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "adopt {--plan | --give-back FILE}",
		Short: "Prepare or undo the takeover of a running PostgreSQL",
		Long: `pgvigil takes over a running PostgreSQL when the supervisor starts. Before you
start the supervisor, this command shows what will change. The command can also
give a cluster back to Patroni.

With --plan, the command lists the settings of PostgreSQL that change at once, and
those that change when PostgreSQL is restarted. It also lists lines that are
missing in pg_hba.conf, and the unlogged tables that every restart will empty.
It changes nothing. The exit code is 6 if pgvigil cannot log in to PostgreSQL.

With --give-back, the command gives a paused cluster back to Patroni, whose
configuration is FILE. Run this command on the host of the primary. PostgreSQL
keeps running. docs/migrate-from-patroni.md has all steps.`,
	}
	f := addOutputFlag(c, "text", "json", "yaml")
	plan := c.Flags().Bool("plan", false, "show what the takeover changes")
	patroni := c.Flags().String("give-back", "", "give the cluster back to the Patroni with this configuration `file`")
	c.RunE = func(c *cobra.Command, _ []string) error {
		switch {
		case *plan && *patroni != "":
			return usageErrorf("use either --plan or --give-back")
		case *plan:
			return a.planAdoption(c.Context(), f)
		case *patroni != "" && f.value != "text":
			return usageErrorf("--output %s works only with --plan", f.value)
		case *patroni != "":
			return a.giveBack(c.Context(), *patroni)
		}
		return usageErrorf(
			"pgvigil takes PostgreSQL over when the supervisor starts: systemctl start pgvigil. " +
				"To see first what will change, add --plan",
		)
	}
	return c
}

func (a *App) planAdoption(ctx context.Context, f *format) error {
	cfg, _, err := a.loadConfig(nil)
	if err != nil {
		return err
	}
	if a.DropPrivileges != nil { // PostgreSQL lets the supervisor's account in
		if err := a.DropPrivileges(cfg.Server.User); err != nil {
			return err
		}
	}
	preview, hindrances, err := previewAdoption(ctx, cfg)
	if err != nil {
		return err
	}
	plan := adoptionPlan{
		APIVersion: api.Version, Settings: []plannedSetting{}, LoginProblem: preview.LoginProblem,
		MissingHBALines: append([]string{}, preview.MissingHBALines...),
	}
	for _, s := range preview.Settings {
		plan.Settings = append(plan.Settings, plannedSetting(s))
	}
	for _, h := range hindrances {
		plan.Hindrances = append(plan.Hindrances, api.Hindrance(h))
	}
	err = f.write(a.Out, plan, a.describeAdoption(plan)+describeLaterLosses(plan.Hindrances))
	if err == nil && plan.LoginProblem != "" {
		err = codedErrorf(ExitRefused, "pgvigil cannot log in to PostgreSQL: %s", plan.LoginProblem)
	}
	return err
}

// previewAdoption asks the PostgreSQL plugin what an adoption changes.
func previewAdoption(
	ctx context.Context,
	cfg *config.Config,
) (preview pluginhost.AdoptionPreview, hindrances []core.Hindrance, err error) {
	ctx, cancel := context.WithTimeout(ctx, 40*time.Second)
	defer cancel()
	diags, err := blocks.Use(ctx, cfg, cfg.Postgres, func(ctx context.Context, p *pluginhost.Probe, body []byte) error {
		found, _, _, err := p.Examine(ctx, body)
		if err == nil && pluginhost.HasErrors(found) {
			err = errors.New("the plugin does not accept its block: run pgvigil config validate")
		}
		if err == nil {
			preview, err = p.PreviewAdoption(ctx)
		}
		if err == nil && preview.LoginProblem == "" {
			hindrances, err = p.Hindrances(ctx)
		}
		return err
	})
	if err == nil && diags.HasErrors() {
		err = failure.Config{Diagnostics: diags}
	}
	return preview, hindrances, err
}

// describeLaterLosses says what the restart after an adoption would interrupt or lose.
func describeLaterLosses(found []api.Hindrance) string {
	if len(found) == 0 {
		return ""
	}
	text := "At the first restart or switchover:\n"
	for _, h := range found {
		text += "  " + makePrintable(h.What) + "\n"
	}
	return text
}

func (a *App) describeAdoption(plan adoptionPlan) string {
	var lines []string
	if len(plan.MissingHBALines) > 0 {
		lines = append(lines, "First add these lines at the top of pg_hba.conf, and reload PostgreSQL:")
	}
	for _, line := range plan.MissingHBALines {
		lines = append(lines, "  "+line)
	}
	if plan.LoginProblem != "" {
		return asLines(lines...)
	}
	if len(plan.Settings) == 0 {
		return asLines(lines...) + "No setting of PostgreSQL changes.\n"
	}
	t := &table{head: []string{"Setting", "Now", "Then", "When"}, colour: a.useColour()}
	for _, s := range plan.Settings {
		when := "at once"
		if s.NeedsRestart {
			when = "at the next restart"
		}
		t.addRow(s.Name, s.Now, s.Then, when)
	}
	return asLines(lines...) + t.String()
}
