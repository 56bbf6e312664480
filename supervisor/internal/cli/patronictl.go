// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// The functions in this file help users of patronictl. The table in package patroni says what to
// use instead of a command or an option that pgvigil does not have.

// patronictlOption lets the options of patronictl work that mean the same as an option of pgvigil.
func patronictlOption(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch name {
	case "force":
		name = "yes"
	case "primary", "master":
		name = "leader"
	case "scheduled":
		name = "at"
	}
	return pflag.NormalizedName(name)
}

// explainFlagError returns the error for a wrong option.
func explainFlagError(c *cobra.Command, err error) error {
	if given := c.Flags().Args(); !c.HasParent() && len(given) > 0 {
		return unknownCommand(c, given[0])
	}
	if row := patroni.FindOption(c.Name(), wrongOption(err)); row != nil && row.Answer != patroni.Yes {
		return usageErrorf("%w. %s", err, row.Hint())
	}
	return usageErrorf("%w (see %s --help)", err, c.CommandPath())
}

// wrongOption returns the option that an error is about, such as "--group" or "-k".
func wrongOption(err error) string {
	var name string
	if unknown := new(pflag.NotExistError); errors.As(err, &unknown) {
		name = unknown.GetSpecifiedName()
	}
	if invalid := new(pflag.InvalidValueError); errors.As(err, &invalid) {
		name = invalid.GetFlag().Name
	}
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}

// explainArguments returns the error for wrong arguments.
func explainArguments(c *cobra.Command, args []string, err error) error {
	if errors.Is(err, failure.Usage) {
		return err
	}
	if len(args) > 0 && patroni.FindCommand(c.Name()) != nil {
		return usageErrorf("%w (usage: %s). %s", err, c.UseLine(), patroni.FindCommand(patroni.ClusterName).Hint())
	}
	return usageErrorf("%w (usage: %s)", err, c.UseLine())
}
