// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// AddOwnFiles appends the steps that put pgvigil's staged files in place, and create the directory for
// the data. With force, they may replace another configuration.
func (p *Plan) AddOwnFiles(ctx context.Context, site Site, planned *setup.Plan, stage *setup.Stage, owner setup.Owner, force bool) error {
	paths := planned.MissingSecrets(owner)
	if !planned.IsInPlace() {
		if err := checkMayReplace(ctx, site, planned, force); err != nil {
			return err
		}
		paths = append(paths, planned.File(setup.ConfigFile))
	}
	if len(paths) > 0 {
		if err := stage.CheckOtherMembers(ctx); err != nil {
			return failure.Refused.Errorf("nothing was changed: %w", err)
		}
		p.addChange(describeOwnFiles(paths), site.SupervisorUnit(), restart, func(context.Context) (detail string, err error) {
			files, err := stage.PlaceFiles(force)
			if err == nil && files[len(files)-1].Backup != "" {
				detail = "the copy is " + files[len(files)-1].Backup
			}
			return detail, err
		})
	}
	if dir := planned.DirectoryToCreate(owner); dir != "" {
		p.Add("create "+dir+" for the user "+owner.Name, func(context.Context) (string, error) {
			found, err := account.Find(owner.Name)
			if err == nil {
				err = found.MakeDir(dir)
			}
			return "", err
		})
	}
	return nil
}

func describeOwnFiles(paths []string) string {
	var names []string
	for _, path := range paths {
		names = append(names, filepath.Base(path))
	}
	return "write " + phrase.Join(names, "and") + " in " + filepath.Dir(paths[0])
}

// checkMayReplace returns an error if the new configuration must not replace the present one.
func checkMayReplace(ctx context.Context, site Site, planned *setup.Plan, force bool) error {
	if !planned.HasConfig() {
		return nil
	}
	file, wanted := planned.File(setup.ConfigFile), site.Config
	present, _ := config.Load(planned.Dir)
	if present != nil && IsRunning(ctx, site.SupervisorUnit()) {
		switch {
		case present.Cluster.Name != wanted.Cluster.Name:
			return failure.Refused.Errorf("this host runs the cluster %s, so setup changed nothing: for a further cluster, add --port-offset 10",
				present.Cluster.Name)
		case present.Cluster.Member != wanted.Cluster.Member || present.Server != wanted.Server:
			return failure.Refused.Errorf("the flags give the running member another name, address or data directory, so setup "+
				"changed nothing. If you want that, first run: systemctl stop %s", site.SupervisorUnit())
		case !usesSameEtcd(present, wanted) || (present.API.TLS == nil) != (wanted.API.TLS == nil):
			return failure.Refused.Errorf("the flags give the running member another etcd or other certificates, so setup changed nothing. " +
				"Check --etcd and --certificates. docs/etcd.md says how to move to another etcd, and docs/tls.md how to move to TLS")
		}
	}
	if force {
		return nil
	}
	old, _ := os.ReadFile(file) // if it cannot be read, all lines differ
	return failure.Refused.Errorf("%s differs from what these flags stand for, so setup changed nothing:\n%s"+
		"To use the file as it is, run: %s setup --apply\nTo replace the file and keep a copy, add --force",
		file, differingLines(string(old), string(planned.HCL())), site.Instance.Command())
}

// usesSameEtcd reports whether two configurations have a server of etcd in common.
func usesSameEtcd(a, b *config.Config) bool {
	first, firstEmbedded := blocks.Etcd(a)
	second, secondEmbedded := blocks.Etcd(b)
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
