// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/pluginhost/blocks"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

func (a *App) configCommand() *cobra.Command {
	c := &cobra.Command{Use: "config", Short: "Check and show configurations"}
	c.AddCommand(a.configValidateCommand(), a.configShowCommand(), a.configTimingCommand())
	return c
}

func (a *App) configValidateCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "validate [PATH…]", Args: cobra.ArbitraryArgs,
		Short: "Check configuration files",
		Long: `Checks configuration files in the same way as the supervisor does when it
starts. The command starts each plugin for a moment, and each plugin checks its
own block. The command changes nothing.

The exit code is 0 if the supervisor can use the configuration, and 2 otherwise.`,
	}
	f := addOutputFlag(c, "text", "line", "json")
	noPlugins := c.Flags().
		Bool("no-plugins", false,
			"do not start plugins, and do not read secret files; the blocks of the plugins are not checked")
	c.RunE = func(c *cobra.Command, paths []string) error {
		if len(paths) == 0 {
			path, _ := a.configPath()
			paths = []string{path}
		}
		diags := blocks.Validate(c.Context(), !*noPlugins, paths...)
		if err := writeDiagnostics(a.Out, diags, f.value, a.useColour()); err != nil {
			return err
		}
		if diags.HasErrors() {
			return silentExit(ExitUsage)
		}
		if f.value == "text" {
			fmt.Fprintln(a.Err, "The configuration is valid.")
		}
		return nil
	}
	return c
}

func writeDiagnostics(w io.Writer, diags *config.Diagnostics, format string, colour bool) error {
	switch format {
	case "json":
		return diags.WriteJSON(w)
	case "line":
		return diags.WriteLines(w)
	}
	return diags.WriteText(w, colour)
}

func (a *App) configShowCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "show [PATH…]", Args: cobra.ArbitraryArgs,
		Short: "Show the configuration with all defaults, without secrets",
		Long: `Shows the settings that the supervisor reads from the configuration files. For a
setting that is not in the files, the command shows the default. For the block
of a plugin, the command shows only which program serves the block. The command
shows no passwords.`,
	}
	f := addOutputFlag(c, "yaml", "json")
	c.RunE = func(_ *cobra.Command, paths []string) error {
		cfg, _, err := a.loadConfig(paths)
		if err != nil {
			return err
		}
		return f.write(a.Out, describeConfig(cfg), "")
	}
	return c
}

// loadConfig loads the given configuration files. Without paths, it loads the configuration of this
// host. It also returns the paths.
func (a *App) loadConfig(paths []string) (*config.Config, []string, error) {
	if len(paths) == 0 {
		path, _ := a.configPath()
		paths = []string{path}
	}
	cfg, diags := config.Load(paths...)
	if cfg == nil {
		return nil, paths, failure.Config{Diagnostics: diags}
	}
	return cfg, paths, nil
}

// loadHostConfig loads the configuration of this host for a command that needs no postgres block.
// It also returns the path.
func (a *App) loadHostConfig() (*config.Config, string, error) {
	path, _ := a.configPath()
	cfg, diags := (&config.Loader{DCSOnly: true}).Load(path)
	if cfg == nil {
		return nil, path, failure.Config{Diagnostics: diags}
	}
	return cfg, path, nil
}
