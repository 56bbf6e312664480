// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// checkMayApply returns an error if setup cannot start the units for the configuration.
func (r *setupRun) checkMayApply() error {
	_, forUnits := platform.InstanceOf(r.plan.Dir)
	_, noSystemd := os.Stat("/run/systemd/system")
	switch {
	case os.Geteuid() != 0:
		return codedErrorf(ExitPermission, "--apply changes files in /etc and starts units: run the command as root")
	case !forUnits:
		return usageErrorf("--apply starts the units of the package, which do not read %s: leave --config out", r.plan.Dir)
	case noSystemd != nil:
		return usageErrorf("--apply starts units, but systemd does not run on this host")
	case !r.isInteractive() && !r.yes && !r.dryRun:
		return errNoTerminal
	}
	return nil
}

// keepPresentPaths makes a repeated setup propose the paths of the first one. The data directory is
// no longer empty, and a newer PostgreSQL may be installed.
func (r *setupRun) keepPresentPaths() {
	cfg, _ := config.Load(r.plan.Dir)
	if cfg == nil {
		return
	}
	var b struct {
		BinDir string `json:"bin_dir"`
	}
	cfg.DecodePart(cfg.Postgres, config.PluginSchema("postgres"), &b)
	r.interview.PresentPGBin, r.interview.PresentDataDir = b.BinDir, cfg.Server.DataDir
}

// applyPresent applies the configuration that is there.
func (r *setupRun) applyPresent(ctx context.Context) error {
	if diags := blocks.Validate(ctx, !r.noPlugins, r.plan.Dir); diags.HasErrors() {
		return r.app.reportUnusableConfig(diags)
	}
	cfg, diags := config.Load(r.plan.Dir)
	if cfg == nil {
		return r.app.reportUnusableConfig(diags)
	}
	site, err := r.app.describeSite(ctx, cfg, r.plan.Dir)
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
	if !r.hasConfig() {
		if err := r.interview.CheckHostIsFree(ctx); err != nil {
			return codedErrorf(ExitRefused, "nothing was changed: %w", err)
		}
	}
	cfg, err := r.loadPlanned()
	if err != nil {
		return err
	}
	site, err := r.app.describeSite(ctx, cfg, r.plan.Dir)
	if err != nil {
		return err
	}
	var plan provision.Plan
	paths := r.plan.MissingSecrets(r.owner)
	if !r.plan.IsInPlace() {
		if err := r.checkMayReplace(ctx, site); err != nil {
			return err
		}
		paths = append(paths, r.plan.File(setup.ConfigFile))
	}
	if len(paths) > 0 {
		if err := stage.CheckOtherMembers(ctx); err != nil {
			return codedErrorf(ExitRefused, "nothing was changed: %w", err)
		}
		plan.AddConfiguration(site, describeOwnFiles(paths), func(context.Context) (string, error) { return r.placeFiles(stage) })
	}
	if dir := r.plan.DirectoryToCreate(r.owner); dir != "" {
		plan.Add("create "+dir+" for the user "+r.owner.Name, func(context.Context) (string, error) {
			found, err := account.Find(r.owner.Name)
			if err == nil {
				err = found.MakeDir(dir)
			}
			return "", err
		})
	}
	r.planRestrictions(ctx, &plan)
	var next []setup.Step
	if len(r.plan.Members) > 1 && r.interview.Secrets == setup.NewSecrets {
		next = append(next, r.plan.OtherHostsStep())
	}
	return r.apply(ctx, &plan, site, next)
}

func describeOwnFiles(paths []string) string {
	var names []string
	for _, path := range paths {
		names = append(names, filepath.Base(path))
	}
	return "write " + phrase.Join(names, "and") + " in " + filepath.Dir(paths[0])
}

func (r *setupRun) placeFiles(stage *setup.Stage) (detail string, err error) {
	files, err := stage.PlaceFiles(r.force)
	if err == nil && files[len(files)-1].Backup != "" {
		detail = "the copy is " + files[len(files)-1].Backup
	}
	return detail, err
}

// planRestrictions adds a step if the restrictions of ordinary accounts must change.
func (r *setupRun) planRestrictions(ctx context.Context, plan *provision.Plan) {
	restricted := r.isForUnits() && systemctl(ctx, "is-enabled", "--quiet", portsUnit) == nil
	what := "restrict the ordinary accounts of this host"
	switch r.plan.OtherAccounts {
	case setup.Trusted:
		what = "lift the restrictions of ordinary accounts"
		if !restricted {
			return
		}
	case setup.Restricted:
		if restricted && r.plan.IsInPlace() {
			return
		}
	default:
		if !restricted || r.plan.IsInPlace() {
			return
		}
	}
	plan.Add(what, func(ctx context.Context) (string, error) {
		r.protectPorts(ctx)
		r.limitAccounts(ctx)
		return "", nil
	})
}

// loadPlanned loads the configuration as it will be when it is in place.
func (r *setupRun) loadPlanned() (*config.Config, error) {
	dir, err := os.MkdirTemp("", "pgvigil-setup-*")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	paths := []string{filepath.Join(dir, setup.ConfigFile)}
	if err := os.WriteFile(paths[0], r.plan.HCL(), 0o600); err != nil {
		return nil, err
	}
	cfg, diags := config.Load(append(paths, r.moreFiles()...)...)
	if cfg == nil {
		return nil, r.app.reportUnusableConfig(diags)
	}
	return cfg, nil
}

// checkMayReplace returns an error if the new configuration must not replace the present one.
func (r *setupRun) checkMayReplace(ctx context.Context, site provision.Site) error {
	if !r.hasConfig() {
		return nil
	}
	file, wanted := r.plan.File(setup.ConfigFile), site.Config
	present, _ := config.Load(r.plan.Dir)
	if present != nil && provision.IsRunning(ctx, site.SupervisorUnit()) {
		switch {
		case present.Cluster.Name != wanted.Cluster.Name:
			return codedErrorf(ExitRefused, "this host runs the cluster %s, so setup changed nothing: for a further cluster, add --port-offset 10",
				present.Cluster.Name)
		case present.Cluster.Member != wanted.Cluster.Member || present.Server != wanted.Server:
			return codedErrorf(ExitRefused, "the flags give the running member another name, address or data directory, so setup "+
				"changed nothing. If you want that, first run: systemctl stop %s", site.SupervisorUnit())
		case !usesSameEtcd(present, wanted) || (present.API.TLS == nil) != (wanted.API.TLS == nil):
			return codedErrorf(ExitRefused, "the flags give the running member another etcd or other certificates, so setup changed nothing. "+
				"Check --etcd and --certificates. docs/etcd.md says how to move to another etcd, and docs/tls.md how to move to TLS")
		}
	}
	if r.force {
		return nil
	}
	old, _ := os.ReadFile(file) // if it cannot be read, all lines differ
	return codedErrorf(ExitRefused, "%s differs from what these flags stand for, so setup changed nothing:\n%s"+
		"To use the file as it is, run: %s setup --apply\nTo replace the file and keep a copy, add --force",
		file, differingLines(string(old), string(r.plan.HCL())), site.Instance.Command())
}

// usesSameEtcd reports whether two configurations have a server of etcd in common.
func usesSameEtcd(a, b *config.Config) bool {
	first, firstEmbedded := etcdOf(a)
	second, secondEmbedded := etcdOf(b)
	return firstEmbedded == secondEmbedded &&
		slices.ContainsFunc(first.Endpoints, func(endpoint string) bool { return slices.Contains(second.Endpoints, endpoint) })
}

// differingLines lists the lines that only one of two texts has, without comments. It leaves out the
// values that setup would not write, because they could be secrets.
func differingLines(old, wanted string) string {
	oldLines, wantedLines := settingLines(old), settingLines(wanted)
	var out strings.Builder
	for _, line := range oldLines {
		name, _, hasValue := strings.Cut(line, "=")
		isKnown := slices.ContainsFunc(wantedLines, func(w string) bool { return strings.HasPrefix(w, name+"=") })
		switch {
		case slices.Contains(wantedLines, line):
		case hasValue && (!isKnown || strings.Contains(line, "{")):
			fmt.Fprintf(&out, "  - %s= …\n", name)
		default:
			fmt.Fprintf(&out, "  - %s\n", line)
		}
	}
	for _, line := range wantedLines {
		if !slices.Contains(oldLines, line) {
			fmt.Fprintf(&out, "  + %s\n", line)
		}
	}
	return out.String()
}

func settingLines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if line = strings.Join(strings.Fields(line), " "); !strings.HasPrefix(line, "#") && len(line) > 1 {
			lines = append(lines, line)
		}
	}
	return lines
}
