// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"os"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// checkMayApply returns an error if setup cannot start the units for the configuration.
func (r *setupRun) checkMayApply() error {
	_, forUnits := platform.InstanceOf(r.plan.Dir)
	switch {
	case os.Geteuid() != 0:
		return codedErrorf(ExitPermission, "--apply changes files in /etc and starts units: run the command as root")
	case !forUnits:
		return usageErrorf("--apply starts the units of the package, which do not read %s: leave --config out", r.plan.Dir)
	case !provision.HasSystemd():
		return usageErrorf("--apply starts units, but systemd does not run on this host")
	case !r.isInteractive() && !r.yes && !r.dryRun:
		return errNoTerminal
	}
	return nil
}

// applyPresent applies the configuration that is there.
func (r *setupRun) applyPresent(ctx context.Context) error {
	if diags := blocks.Validate(ctx, !r.noPlugins, r.plan.Dir); diags.HasErrors() {
		return failure.Config{Diagnostics: diags}
	}
	cfg, diags := config.Load(r.plan.Dir)
	if cfg == nil {
		return failure.Config{Diagnostics: diags}
	}
	site, err := r.app.productsOf(cfg, r.plan.Dir).Site(ctx)
	if err != nil {
		return err
	}
	var plan provision.Plan
	plan.AddReloadIfEdited(ctx, site)
	return r.apply(ctx, &plan, site, nil)
}

// applyNew applies the configuration that the interview has led to.
func (r *setupRun) applyNew(ctx context.Context, stage *setup.Stage) error {
	if r.plan.Dir != r.plan.Instance().ConfigDir() {
		return usageErrorf("the units of this cluster read %s: leave --config out", r.plan.Instance().ConfigDir())
	}
	if !r.plan.HasConfig() {
		if err := r.interview.CheckHostIsFree(ctx); err != nil {
			return codedErrorf(ExitRefused, "nothing was changed: %w", err)
		}
	}
	cfg, err := r.plan.Load()
	if err != nil {
		return err
	}
	site, err := r.app.productsOf(cfg, r.plan.Dir).Site(ctx)
	if err != nil {
		return err
	}
	var plan provision.Plan
	if err := plan.AddOwnFiles(ctx, site, &r.plan, stage, r.owner, r.force); err != nil {
		return err
	}
	plan.AddRestrictions(ctx, &r.plan, r.app.say)
	var next []setup.Step
	if len(r.plan.Members) > 1 && r.interview.Secrets == setup.NewSecrets {
		next = append(next, r.plan.OtherHostsStep())
	}
	return r.apply(ctx, &plan, site, next)
}
