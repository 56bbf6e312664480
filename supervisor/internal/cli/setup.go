// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
)

// setupRun is one run of pgvigil setup.
type setupRun struct {
	app                           *App
	yes, force, dryRun, noPlugins bool
	format                        *format
	owner                         setup.Owner
	plan                          setup.Plan
	interview                     setup.Interview
}

func (a *App) setupCommand() *cobra.Command {
	r := &setupRun{app: a}
	c := &cobra.Command{
		Use:   "setup",
		Short: "Write the configuration of this host, and with --apply start everything",
		Long: `Creates the first configuration of this host.

Setup asks for everything that it cannot find out on this host. You can give the
answers with flags instead. With --yes, setup asks nothing.

Setup checks the new configuration in the same way as pgvigil config validate.
Then setup writes pgvigil.hcl and the files with secrets into the directory of
the configuration. If there is any error, setup writes no file at all. Setup
never changes existing files with secrets.

With --apply, setup also writes the files of etcd, HAProxy, Keepalived,
PgBouncer, firewalld and softdog, and starts the units. It first shows its plan,
and keeps a copy of each file that it replaces. You can repeat the command: it
only changes what differs. With --apply and no flags that answer questions,
setup uses the pgvigil.hcl that is there.`,
	}
	r.format = addOutputFlag(c, "text", "json")
	c.Flags().
		BoolVarP(&r.yes, "yes", "y", false, "ask nothing; where a flag is missing, use what setup finds on this host")
	c.Flags().BoolVar(&r.plan.Apply, "apply", false, "also configure the products around the cluster, and start the units")
	c.Flags().BoolVar(&r.force, "force", false,
		"replace an existing pgvigil.hcl, and keep the old file as pgvigil.hcl.~1~")
	c.Flags().
		BoolVar(&r.dryRun, "dry-run", false, "only print the configuration, also for another host; with --apply, only print the plan")
	c.Flags().BoolVar(&r.noPlugins, "no-plugins", false,
		"do not start plugins; the blocks of the plugins are not checked")
	for _, f := range setup.AnswerFlags() {
		c.Flags().String(f.Name, "", f.Usage)
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		answers := map[string]string{}
		for _, f := range setup.AnswerFlags() {
			if given := c.Flags().Lookup(f.Name); given.Changed {
				answers[f.Name] = given.Value.String()
			}
		}
		return r.run(c.Context(), answers)
	}
	return c
}

func (r *setupRun) run(ctx context.Context, answers map[string]string) error {
	if err := r.prepareTarget(answers); err != nil {
		return err
	}
	r.interview = setup.Interview{
		Plan: &r.plan, Answers: answers, Out: r.app.Err, OtherHost: r.dryRun && !r.plan.Apply, HasSecret: r.hasSecret,
	}
	if r.isInteractive() {
		r.interview.In = r.app.In
	}
	if r.plan.Apply && r.plan.HasConfig() {
		if len(answers) == 0 {
			return r.applyPresent(ctx)
		}
		// The data directory is no longer empty, and a newer PostgreSQL may be installed.
		if cfg, _ := config.Load(r.plan.Dir); cfg != nil {
			r.interview.PresentPGBin, r.interview.PresentDataDir = blocks.Postgres(cfg).BinDir, cfg.Server.DataDir
		}
	}
	host, err := setup.InspectHost(ctx, r.app.platform())
	if err != nil {
		return err
	}
	r.interview.Host, r.plan.SocketDir = host, host.SocketDir
	if err := r.interview.Run(ctx); err != nil {
		return err
	}
	return r.writeFiles(ctx)
}

func (r *setupRun) isInteractive() bool { return r.app.InTerminal && !r.yes }

// prepareTarget finds out where to write the files, and who will own them. It returns an error
// before any question is asked.
func (r *setupRun) prepareTarget(answers map[string]string) (err error) {
	path, asked := r.app.configPath()
	if _, further := answers["port-offset"]; further && !asked {
		if !cluster.ValidName(answers["cluster"]) {
			return usageErrorf("--port-offset needs --cluster with a valid name, because the directory of the configuration has this name")
		}
		path = platform.Instance(answers["cluster"]).ConfigDir()
	}
	if r.plan.Dir, err = filepath.Abs(path); err != nil {
		return err
	}
	if r.owner, err = fileOwner(); err != nil {
		return err
	}
	r.plan.User = r.owner.Name
	switch {
	case strings.HasSuffix(path, ".hcl"):
		return usageErrorf("--config %s: name the directory in which setup creates %s", path, setup.ConfigFile)
	case r.plan.Apply:
		return r.checkMayApply()
	case r.dryRun:
		return nil
	case !r.isInteractive() && !r.yes:
		return errNoTerminal
	}
	if r.plan.HasConfig() && !r.force {
		return codedErrorf(
			ExitRefused,
			"%s exists already, so setup changed nothing: --force replaces the file and keeps a backup, "+
				"--dry-run only prints the new configuration",
			r.plan.File(setup.ConfigFile),
		)
	}
	return checkWritable(r.plan.Dir)
}

var errNoTerminal = usageErrorf("setup cannot ask questions, because there is no terminal: add --yes, or first look at the result with --dry-run")

// checkWritable returns an error if files cannot be created in a directory. The directory may not
// exist yet.
func checkWritable(dir string) error {
	for at := dir; ; at = filepath.Dir(at) {
		switch err := unix.Access(at, unix.W_OK|unix.X_OK); {
		case errors.Is(err, fs.ErrNotExist) && at != "/":
		case err != nil:
			return codedErrorf(
				ExitPermission,
				"pgvigil cannot create files in %s: %w; run the command as root, or name another directory with --config",
				at,
				err,
			)
		default:
			return nil
		}
	}
}

// fileOwner returns the user postgres, or the user who runs setup if that is not root.
func fileOwner() (setup.Owner, error) {
	name := "postgres"
	if os.Geteuid() != 0 {
		me, err := user.Current()
		if err != nil {
			return setup.Owner{}, err
		}
		name = me.Username
	}
	found, err := account.Find(name)
	return setup.Owner{Name: name, UID: found.UID, GID: found.GID}, err
}

// hasSecret reports whether a file with a secret exists. With --dry-run it always returns true,
// because no secret is needed.
func (r *setupRun) hasSecret(name string) bool {
	_, err := os.Lstat(r.plan.File(name))
	return r.dryRun || err == nil
}

// writeFiles checks the plan. If the plan is valid and the user agrees, writeFiles puts the files
// in place.
func (r *setupRun) writeFiles(ctx context.Context) (err error) {
	stage, err := setup.NewStage(&r.plan, r.owner, r.interview.Secrets, r.dryRun)
	if err != nil {
		return codedErrorf(ExitError, "nothing was written: %w", err)
	}
	defer func() { err = errors.Join(err, stage.Close()) }()
	if err := r.checkPlan(ctx, stage); err != nil {
		return err
	}
	if r.plan.Apply {
		return r.applyNew(ctx, stage)
	}
	if r.dryRun {
		return printf(r.app.Out, "%s", r.plan.HCL())
	}
	if err := r.confirmWrite(ctx); err != nil {
		return err
	}
	files, err := stage.PlaceFiles(r.force)
	if err != nil {
		return codedErrorf(ExitError, "nothing was written: %w", err)
	}
	if err := provision.MakeCertificatesIn(r.plan.Dir); err != nil {
		return err
	}
	provision.RestrictAccounts(ctx, &r.plan, r.app.say)
	return r.reportFiles(files)
}

// checkPlan validates the new configuration together with the existing files in conf.d.
func (r *setupRun) checkPlan(ctx context.Context, stage *setup.Stage) error {
	diags := blocks.Validate(ctx, !r.noPlugins, append([]string{stage.ConfigPath()}, r.plan.MoreFiles()...)...)
	var text strings.Builder
	if err := diags.WriteText(&text, r.app.useColour()); err != nil {
		return err
	}
	fmt.Fprint(r.app.Err, stage.WithFinalPaths(text.String()))
	if diags.HasErrors() {
		return usageErrorf("the new configuration has errors, so nothing was written")
	}
	return nil
}

// confirmWrite shows the new configuration and asks the user for confirmation.
func (r *setupRun) confirmWrite(ctx context.Context) error {
	if !r.isInteractive() {
		return nil
	}
	fmt.Fprintf(r.app.Err, "\n%s\n", r.plan.HCL())
	ok, err := r.interview.Confirm(ctx, "Write "+r.plan.File(setup.ConfigFile)+" and the files with secrets?")
	if err == nil && !ok {
		err = codedErrorf(ExitError, "not confirmed, so nothing was written")
	}
	return err
}

// reportFiles prints which files were written and what to do next.
func (r *setupRun) reportFiles(files []setup.File) error {
	next := r.plan.NextSteps(r.owner)
	report := struct {
		Files []setup.File `json:"files"`
		Next  []setup.Step `json:"next"`
	}{files, next}
	t := &table{head: []string{"File", "Mode", "Owner", "State"}}
	for _, f := range files {
		state := "written"
		switch {
		case f.Kept:
			state = "kept"
		case f.Backup != "":
			state = "replaced, the old file is " + f.Backup
		}
		t.addRow(f.Path, f.Mode, f.Owner, state)
	}
	return r.format.write(r.app.Out, report, t.String()+describeSteps(next))
}

func describeSteps(steps []setup.Step) (text string) {
	for _, s := range steps {
		text += fmt.Sprintf("\n%s:\n  %s\n", s.What, strings.Join(s.Commands, "\n  "))
	}
	return text
}
