// SPDX-License-Identifier: Apache-2.0

// Package cli implements the command pgvigil for operators. It is a client of the supervisors' REST
// interface. It also runs the parts that need no supervisor: the check of configurations, the
// embedded DCS and the demo.
//
// Data goes to standard output, messages to standard error.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/platform"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// App is the environment in which a command line runs.
type App struct {
	In       io.Reader
	Out, Err io.Writer
	// Getenv reads a variable of the environment. Environ has all variables.
	Getenv  func(string) string
	Environ []string
	// InTerminal and OutTerminal say whether In and Out are terminals.
	InTerminal, OutTerminal bool
	// Version is the version of this binary.
	Version string
	// ServeDCS runs a member of the embedded DCS until the context ends. It is nil if this binary
	// cannot do that.
	ServeDCS func(context.Context, *config.Embedded, *slog.Logger) error
	// DropPrivileges creates the directories. If the caller is root, it then continues as another
	// user. If DropPrivileges is nil, the user does not change.
	DropPrivileges func(user string, dirs ...string) error
	// Platform is the distribution of this host. If it is nil, pgvigil finds it out.
	Platform *platform.Platform

	connection connection
}

// Run runs one command line and returns its exit code; see the Exit constants.
func (a *App) Run(ctx context.Context, args []string) int {
	root := a.rootCommand()
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	err := executeUntilInterrupted(ctx, root, args)
	if err == nil {
		return ExitOK
	}
	if unusable := new(failure.Config); errors.As(err, unusable) {
		_ = unusable.Diagnostics.WriteText(a.Err, a.useColour()) // there is no other place for messages
	}
	if text := err.Error(); text != "" {
		fmt.Fprintln(a.Err, "pgvigil: "+makeLinesPrintable(text))
	}
	return codeOf(err)
}

func (a *App) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "pgvigil",
		Short: "Operate a highly available PostgreSQL cluster",
		Long: `pgvigil operates a PostgreSQL cluster that supervisors keep highly available.

Most commands ask a supervisor through its REST interface. By default pgvigil
asks the supervisor of this host, and finds the address in the configuration.
--endpoint names another supervisor.`,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	a.connection.addFlags(root.PersistentFlags())
	root.SetFlagErrorFunc(explainFlagError)
	root.AddCommand(
		a.listCommand(),
		a.topCommand(),
		a.watchCommand(),
		a.switchoverCommand(),
		a.failoverCommand(),
		a.cancelCommand(),
		a.operationsCommand(),
		a.forgetCommand(),
		a.dismantleCommand(),
		a.pauseCommand(),
		a.resumeCommand(),
		a.reinitCommand(),
		a.restartCommand(),
		a.setCommand(),
		a.settingsCommand(),
		a.historyCommand(),
		a.explainCommand(),
		a.whyCommand(),
		a.rulesCommand(),
		a.setupCommand(),
		a.configCommand(),
		a.importCommand(),
		a.adoptCommand(),
		a.renderCommand(),
		a.doctorCommand(),
		a.supportCommand(),
		a.certificatesCommand(), a.secretCommand(),
		a.portsCommand(),
		a.dcsCommand(),
		a.tickleCommand(),
		a.demoCommand(),
		a.versionCommand(),
		a.genCommand(),
	)
	a.rejectUnknownCommands(root)
	acceptPostgresDurations(root)
	return root
}

// rejectUnknownCommands returns an error for unknown names after commands that only have
// subcommands.
func (a *App) rejectUnknownCommands(c *cobra.Command) {
	for _, sub := range c.Commands() {
		a.rejectUnknownCommands(sub)
	}
	if c.RunE != nil || c.Run != nil {
		wrapArgs(c)
		return
	}
	c.Args = cobra.ArbitraryArgs
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return c.Help()
		}
		return unknownCommand(c, args[0])
	}
}

// wrapArgs turns wrong arguments into a usage error. A command without Args accepts no arguments.
func wrapArgs(c *cobra.Command) {
	check := c.Args
	if check == nil {
		check = rejectArguments
	}
	c.Args = func(c *cobra.Command, args []string) error {
		if err := check(c, args); err != nil {
			return explainArguments(c, args, err)
		}
		return nil
	}
}

// rejectArguments returns an error if there are arguments. It replaces cobra.NoArgs, which calls
// every argument an unknown command.
func rejectArguments(c *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case c.HasSubCommands():
		return unknownCommand(c, args[0])
	}
	return fmt.Errorf("unexpected argument %q", args[0])
}

func unknownCommand(c *cobra.Command, name string) error {
	if row := patroni.FindCommand(name); row != nil && !c.HasParent() {
		return usageErrorf("pgvigil has no command %q. %s", name, row.Hint())
	}
	c.SuggestionsMinimumDistance = 2
	if near := c.SuggestionsFor(name); len(near) > 0 {
		return usageErrorf("unknown command %q for %s (did you mean %q?)", name, c.CommandPath(), near[0])
	}
	return usageErrorf("unknown command %q for %s (see %s --help)", name, c.CommandPath(), c.CommandPath())
}
