// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
)

// importRun is one run of pgvigil import patroni.
type importRun struct {
	app                               *App
	running, force, dryRun, noPlugins bool
	// dir is the directory of the configuration.
	dir   string
	owner setup.Owner
}

func (a *App) importCommand() *cobra.Command {
	c := &cobra.Command{Use: "import", Short: "Convert the configuration of another tool"}
	c.AddCommand(a.importPatroniCommand())
	return c
}

func (a *App) importPatroniCommand() *cobra.Command {
	r := &importRun{app: a}
	c := &cobra.Command{
		Use: "patroni FILE", Args: cobra.ExactArgs(1),
		Short: "Convert the configuration of Patroni",
		Long: `Converts a patroni.yml into the configuration of pgvigil for the same host.

The command writes pgvigil.hcl and the files with secrets into the directory of
the configuration (--config). Only the user who runs pgvigil can read the
secrets. The command then checks the configuration in the same way as pgvigil
config validate. It changes neither Patroni nor PostgreSQL.

Patroni keeps the settings of the cluster in the DCS. With --running, the
command asks the running Patroni and its PostgreSQL for the present settings.

If the environment has variables PATRONI_…, they overrule the file, as in
Patroni.

The exit code is 3 if pgvigil does not have some of the settings. The command
lists them, and pgvigil.hcl has a comment for each of them.`,
	}
	f := c.Flags()
	f.BoolVar(&r.running, "running", false, "ask the running Patroni and PostgreSQL for their settings")
	f.BoolVar(&r.force, "force", false, "replace existing files, and keep the old ones as FILE.~1~")
	f.BoolVar(&r.dryRun, "dry-run", false, "only print the configuration, without the passwords")
	f.BoolVar(&r.noPlugins, "no-plugins", false, "do not start plugins; the blocks of the plugins are not checked")
	c.RunE = func(c *cobra.Command, args []string) error { return r.run(c.Context(), args[0]) }
	return c
}

func (r *importRun) run(ctx context.Context, file string) error {
	source, err := patroni.Load(file, r.app.Environ)
	if err != nil {
		return usageErrorf("configuration of Patroni: %w", err)
	}
	if err := r.findTarget(); err != nil {
		return err
	}
	var running *patroni.Running
	if r.running {
		if running, err = askPatroni(ctx, source); err != nil {
			return err
		}
	}
	host, err := setup.InspectHost(ctx, platform.Detect())
	if err != nil {
		return err
	}
	result := patroni.Convert(source, running, host.SocketDir)
	if r.dryRun {
		return r.printResult(ctx, result)
	}
	return r.writeResult(ctx, result)
}

// findTarget finds out where to write the files, and who will own them.
func (r *importRun) findTarget() (err error) {
	path, _ := r.app.configPath()
	if strings.HasSuffix(path, ".hcl") {
		return usageErrorf("--config %s: name the directory in which import creates %s", path, setup.ConfigFile)
	}
	if r.dir, err = filepath.Abs(path); err != nil {
		return err
	}
	r.owner, err = fileOwner()
	return err
}

// printResult prints the new configuration. It checks the configuration in a temporary directory.
func (r *importRun) printResult(ctx context.Context, result patroni.Result) error {
	if _, err := r.app.Out.Write(result.HCL); err != nil {
		return wrapOutput(err)
	}
	dir, err := os.MkdirTemp("", "pgvigil-import-*")
	if err != nil {
		return err
	}
	err = r.writeFiles(dir, result)
	if err == nil {
		err = r.report(ctx, result, dir)
	}
	return errors.Join(err, os.RemoveAll(dir))
}

// writeResult writes the new configuration, and checks it.
func (r *importRun) writeResult(ctx context.Context, result patroni.Result) error {
	err := r.refuseExisting(result)
	if err == nil {
		err = checkWritable(r.dir)
	}
	if err == nil {
		err = r.writeFiles(r.dir, result)
	}
	if err != nil {
		return err
	}
	return r.report(ctx, result, r.dir)
}

// refuseExisting returns an error if a file exists already, and the user did not allow to replace
// it.
func (r *importRun) refuseExisting(result patroni.Result) error {
	names := []string{setup.ConfigFile}
	for _, s := range result.Secrets {
		names = append(names, s.Name)
	}
	for _, name := range names {
		path := filepath.Join(r.dir, name)
		if _, err := os.Lstat(path); err == nil && !r.force {
			return codedErrorf(
				ExitRefused,
				"%s exists already, so import changed nothing: --force replaces the files and keeps backups, "+
					"--dry-run only prints the new configuration",
				path,
			)
		}
	}
	return nil
}

// writeFiles writes the secrets, and then the configuration that names them.
func (r *importRun) writeFiles(dir string, result patroni.Result) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, s := range result.Secrets {
		if err := r.writeFile(filepath.Join(dir, s.Name), s.Text, 0o600, r.owner.UID); err != nil {
			return err
		}
	}
	return r.writeFile(filepath.Join(dir, setup.ConfigFile), string(result.HCL), 0o640, os.Geteuid())
}

// writeFile writes a file, and keeps the old one under another name.
func (r *importRun) writeFile(path, text string, mode fs.FileMode, uid int) error {
	if _, err := setup.BackUpFile(path); err != nil {
		return err
	}
	return atomicfile.WriteWith(path, []byte(text), atomicfile.Options{
		Perm: mode, Prepare: func(f *os.File) error { return f.Chown(uid, r.owner.GID) },
	})
}

// report prints what became of the settings, and checks the configuration in a directory. It
// returns the error for the exit code.
func (r *importRun) report(ctx context.Context, result patroni.Result, dir string) error {
	w := r.app.Err
	printFindings(w, "pgvigil has nothing for these settings of Patroni:", result.Lost)
	printFindings(w, "Check what became of these settings:", result.Notes)
	if !r.running {
		fmt.Fprintf(w, "%s\n\n", patroni.DynamicWarning)
	}
	paths := []string{dir}
	if dir != r.dir {
		paths = append(paths, (&setup.Plan{Dir: r.dir}).MoreFiles()...)
	}
	diags := blocks.Validate(ctx, !r.noPlugins, paths...)
	var text strings.Builder
	if err := diags.WriteText(&text, r.app.useColour()); err != nil {
		return err
	}
	fmt.Fprint(w, strings.ReplaceAll(text.String(), dir, r.dir))
	if dir == r.dir {
		fmt.Fprintf(w, "\nWritten: %s and %d files with passwords\n", filepath.Join(dir, setup.ConfigFile), len(result.Secrets))
	}
	switch {
	case diags.HasErrors():
		return usageErrorf("the new configuration has errors: correct them before you start pgvigil")
	case len(result.Lost) > 0:
		return codedErrorf(ExitIncomplete, "settings of Patroni that were not converted: %d", len(result.Lost))
	}
	return nil
}

func printFindings(w io.Writer, title string, findings []patroni.Finding) {
	if len(findings) == 0 {
		return
	}
	fmt.Fprintln(w, title)
	for _, f := range findings {
		fmt.Fprintf(w, "  %s\n", makePrintable(f.At+": "+f.Setting+": "+f.Text))
	}
	fmt.Fprintln(w)
}
