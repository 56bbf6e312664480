// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

func (a *App) settingsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "settings",
		Short: "Show and change PostgreSQL parameters for the whole cluster",
		Long: `Shows the PostgreSQL parameters that are set for the whole cluster. The
subcommands change them.

A value in postgres.parameters of a host's configuration file wins over the value
for the whole cluster. A value in postgres.default_parameters does not.`,
	}
	f := addOutputFlag(c, "table", "json", "yaml")
	c.RunE = func(c *cobra.Command, _ []string) error {
		_, s, err := a.fetchSettings(c.Context())
		if err != nil {
			return err
		}
		return f.write(a.Out, s, a.describeParameters(s))
	}
	c.AddCommand(
		a.setCommand(),
		a.editSettingsCommand(),
		a.settingsHistoryCommand(),
		a.diffSettingsCommand(),
		a.rollbackCommand(),
	)
	return c
}

func (a *App) fetchSettings(ctx context.Context) (*rest.Client, *api.Settings, error) {
	return fetch[api.Settings](ctx, a.supervisorClient, "/v1/settings")
}

// describeParameters lists the parameters in force, and which members use others.
func (a *App) describeParameters(s *api.Settings) string {
	if len(s.Parameters) == 0 {
		return "no parameters are set for the whole cluster\n"
	}
	t := &table{head: []string{"Parameter", "Value"}, colour: a.useColour()}
	for _, name := range slices.Sorted(maps.Keys(s.Parameters)) {
		t.addRow(name, s.Parameters[name])
	}
	return t.String() + describeExceptions(s)
}

// describeExceptions says which members do not use the parameters in force.
func describeExceptions(s *api.Settings) string {
	var lines []string
	for _, m := range s.Members {
		switch {
		case m.Revision != s.Revision:
			lines = append(lines, fmt.Sprintf("%s does not use revision %d yet", m.Name, s.Revision))
		case len(m.Own) > 0:
			lines = append(lines, m.Name+": "+ownParametersText(m.Own))
		}
	}
	return asLines(lines...)
}

// ownParametersText says that a member uses its own values of parameters.
func ownParametersText(names []string) string {
	return "its configuration file also sets " + shortList(names) + ", and wins over the value for the whole cluster"
}

// shortList joins names with commas. It leaves out the last names of a long list.
func shortList(names []string) string {
	const most = 8
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d others", strings.Join(names[:most], ", "), len(names)-most)
}

// settingsChange is the body of a change of the parameters. A parameter without a value is removed.
// Replace also removes the parameters that Parameters does not name.
type settingsChange struct {
	Parameters map[string]*string `json:"parameters"`
	Replace    bool               `json:"replace,omitempty"`
	Base       *uint64            `json:"base,omitempty"`
	Reason     string             `json:"reason,omitempty"`
	DryRun     bool               `json:"dry_run,omitempty"`

	format *format
	yes    bool
	shown  bool // the question for confirmation has already shown the difference
}

func (s *settingsChange) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&s.Reason, "reason", "", "why you change the settings; the history shows it")
	c.Flags().BoolVar(&s.DryRun, "dry-run", false, "only show the difference, and check it with PostgreSQL of one member")
	s.format = addOutputFlag(c, "text", "json", "yaml")
}

// addConfirmationFlag adds the flag of the commands that ask for confirmation.
func (s *settingsChange) addConfirmationFlag(c *cobra.Command) {
	c.Flags().BoolVarP(&s.yes, "yes", "y", false, "do not ask for confirmation")
}

func (a *App) setCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "set NAME=VALUE…",
		Short: "Set PostgreSQL parameters for the whole cluster",
		Long: `Sets PostgreSQL parameters for the whole cluster, for example:

  pgvigil set postgres.parameters.work_mem=64MB --reason "large reports"

Without a value, as in postgres.parameters.work_mem=, the command removes the
parameter.

Every member checks the new values with its own PostgreSQL. If one member refuses
a value, nothing changes. Some parameters need a restart of PostgreSQL: pgvigil
list then shows "restart pending".`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: a.settingNames,
	}
	var change settingsChange
	change.addFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		change.Parameters = map[string]*string{}
		for _, arg := range args {
			name, value, err := parseSetting(arg)
			if err != nil {
				return err
			}
			change.Parameters[name] = value
		}
		client, s, err := a.fetchSettings(c.Context())
		if err != nil {
			return err
		}
		return a.changeSettings(c.Context(), client, s, change)
	}
	return c
}

// settingNames completes the parameters that are set for the whole cluster.
func (a *App) settingNames(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	const unfinished = cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	_, s, err := a.fetchSettings(c.Context())
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	names := []string{parameterPath}
	for _, name := range slices.Sorted(maps.Keys(s.Parameters)) {
		names = append(names, parameterPath+makePrintable(name)+"=\t"+makePrintable(s.Parameters[name]))
	}
	return names, unfinished
}

// revisionNumbers completes the revisions of the settings for the whole cluster.
func (a *App) revisionNumbers(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	_, s, err := a.fetchSettings(c.Context())
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	var numbers []string
	for _, r := range slices.Backward(s.Revisions) {
		numbers = append(numbers, strconv.FormatUint(r.Number, 10)+"\t"+makePrintable(r.Reason))
	}
	return numbers, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
}

// parameterPath begins the path of a PostgreSQL parameter in the configuration.
const parameterPath = "postgres.parameters."

// parseSetting reads an argument such as postgres.parameters.work_mem=64MB. Without a value, it
// returns nil for the value.
func parseSetting(arg string) (name string, value *string, err error) {
	path, text, given := strings.Cut(arg, "=")
	name, isParameter := strings.CutPrefix(strings.TrimSpace(path), parameterPath)
	switch {
	case !isParameter || name == "":
		return "", nil, usageErrorf("%q does not have the form %sNAME=VALUE. Only PostgreSQL parameters can be set for the "+
			"whole cluster. All other settings are in the configuration file of each host", arg, parameterPath)
	case !given:
		return "", nil, usageErrorf("%q has no value: write NAME=VALUE", arg)
	case text == "":
		return name, nil, nil
	}
	return name, &text, nil
}

// changeSettings requests a change, waits until the members use it, and shows the difference. The
// argument before contains the settings that the change is based on.
func (a *App) changeSettings(ctx context.Context, client *rest.Client, before *api.Settings, change settingsChange) error {
	var answer api.SettingsChanged
	if err := client.Send(ctx, http.MethodPatch, "/v1/settings?wait=false", change, &answer); err != nil {
		return err
	}
	if change.format.value != "text" {
		return a.writeSettingsChange(ctx, client, answer, change)
	}
	r := answer.Revision
	if !change.shown {
		if err := writeDifference(a.Out, before.Parameters, r.Parameters); err != nil {
			return err
		}
	}
	switch {
	case r.State != "pending":
		return printf(a.Out, "nothing to change\n")
	case change.DryRun:
		return printf(a.Out, "PostgreSQL accepts these settings; nothing was changed\n")
	}
	now, err := awaitSettings(ctx, client, r)
	if err != nil {
		return err
	}
	return printf(a.Out, "revision %d is in force\n%s", r.Number, describeExceptions(now))
}

// writeSettingsChange waits until the members use a change, and writes the new revision as JSON or
// YAML.
func (a *App) writeSettingsChange(ctx context.Context, client *rest.Client, answer api.SettingsChanged, change settingsChange) error {
	if answer.Revision.State == "pending" && !change.DryRun {
		if _, err := awaitSettings(ctx, client, answer.Revision); err != nil {
			return err
		}
		answer.Revision.State = "done"
	}
	return change.format.write(a.Out, answer, "")
}

const (
	// checkTimeout is how long a command waits until the members have checked a revision. The leader
	// gives up earlier.
	checkTimeout = time.Minute
	// useTimeout is how long a command then waits until all members use the revision.
	useTimeout = 10 * time.Second
)

// awaitSettings waits until all members use a revision. It returns an error if they refuse it.
func awaitSettings(ctx context.Context, client *rest.Client, r api.SettingsRevision) (*api.Settings, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	var checked time.Time
	for {
		var s api.Settings
		if err := client.Get(ctx, "/v1/settings", &s); err != nil && ctx.Err() == nil {
			return nil, err
		}
		for _, x := range s.Revisions {
			switch {
			case x.ID != r.ID || x.State == "pending":
			case x.State != "done":
				return nil, codedErrorf(ExitRefused, "revision %d refused: %s", x.Number, x.Result)
			case checked.IsZero():
				checked = time.Now()
			}
		}
		isLate := func(m api.SettingsMember) bool { return m.Revision != r.Number }
		if !checked.IsZero() && (!slices.ContainsFunc(s.Members, isLate) || time.Since(checked) > useTimeout) {
			return &s, nil
		}
		if !sleep.WithContext(ctx, pollInterval) {
			return nil, codedErrorf(ExitTimeout, "the members are still checking revision %d: see pgvigil settings history", r.Number)
		}
	}
}

// writeDifference writes the parameters that differ, as diff does.
func writeDifference(w io.Writer, before, after map[string]string) error {
	all := map[string]string{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		was, had := before[name]
		is, has := after[name]
		if had && (!has || was != is) {
			lines = append(lines, "- "+name+" = "+makePrintable(was))
		}
		if has && (!had || was != is) {
			lines = append(lines, "+ "+name+" = "+makePrintable(is))
		}
	}
	return printf(w, "%s", asLines(lines...))
}

func (a *App) settingsHistoryCommand() *cobra.Command {
	c := &cobra.Command{Use: "history", Short: "Show who changed the settings for the whole cluster, when and why"}
	f := addOutputFlag(c, "table", "json", "yaml")
	c.RunE = func(c *cobra.Command, _ []string) error {
		_, s, err := a.fetchSettings(c.Context())
		if err != nil {
			return err
		}
		t := &table{
			head:  []string{"Revision", "State", "Changed", "By", "Reason", "Result"},
			right: map[string]bool{"Revision": true}, colour: a.useColour(),
		}
		for _, r := range s.Revisions {
			state := r.State
			if r.Number == s.Revision && state == "done" {
				state = "in force"
			}
			t.addRow(strconv.FormatUint(r.Number, 10), state, formatTime(r.At), r.By, r.Reason, r.Result)
		}
		return f.write(a.Out, s, t.String())
	}
	return c
}

func (a *App) diffSettingsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "diff [FROM [TO]]",
		Short: "Show the difference between two revisions of the settings for the whole cluster",
		Long: `Shows the difference between two revisions. Without TO, the command compares with
the revision in force. Without FROM, it shows the last change.`,
		Args:              cobra.MaximumNArgs(2),
		ValidArgsFunction: a.revisionNumbers,
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		_, s, err := a.fetchSettings(c.Context())
		if err != nil {
			return err
		}
		from, to := previousParameters(s), s.Parameters
		for i, side := range []*map[string]string{&from, &to} {
			if i < len(args) {
				r, err := findRevision(s, args[i])
				if err != nil {
					return err
				}
				*side = r.Parameters
			}
		}
		return writeDifference(a.Out, from, to)
	}
	return c
}

// previousParameters returns the parameters that were in force before the present ones.
func previousParameters(s *api.Settings) map[string]string {
	var before map[string]string
	for _, r := range s.Revisions {
		if r.State == "done" && r.Number != s.Revision {
			before = r.Parameters
		}
	}
	return before
}

// findRevision returns the newest revision with a number. Revision 0 has no parameters: it stands
// for the time before the first change.
func findRevision(s *api.Settings, number string) (api.SettingsRevision, error) {
	if number == "0" {
		return api.SettingsRevision{}, nil
	}
	for _, r := range slices.Backward(s.Revisions) {
		if strconv.FormatUint(r.Number, 10) == number {
			return r, nil
		}
	}
	return api.SettingsRevision{}, usageErrorf("there is no revision %s (see pgvigil settings history)", number)
}

func (a *App) rollbackCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "rollback REVISION",
		Short: "Set the parameters of an earlier revision again",
		Long: `Makes a new revision with the parameters of an earlier one. Revision 0 has no
parameters. The command shows the difference, and asks for confirmation.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.revisionNumbers,
	}
	var change settingsChange
	change.addFlags(c)
	change.addConfirmationFlag(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		client, s, err := a.fetchSettings(c.Context())
		if err != nil {
			return err
		}
		r, err := findRevision(s, args[0])
		if err != nil {
			return err
		}
		if change.Reason == "" {
			change.Reason = "rollback to revision " + args[0]
		}
		return a.replaceSettings(c.Context(), client, s, r.Parameters, change)
	}
	return c
}

// replaceSettings asks for confirmation, and replaces all parameters. The change is refused if
// somebody else has changed them in the meantime.
func (a *App) replaceSettings(
	ctx context.Context,
	client *rest.Client,
	s *api.Settings,
	parameters map[string]string,
	change settingsChange,
) error {
	change.Parameters, change.Replace, change.Base = map[string]*string{}, true, &s.Revision
	for name, value := range parameters {
		change.Parameters[name] = &value
	}
	if !change.DryRun && !maps.Equal(s.Parameters, parameters) {
		err := a.confirm(change.yes, "Change these parameters for the whole cluster?", func() error {
			change.shown = true
			return writeDifference(a.Err, s.Parameters, parameters)
		})
		if err != nil {
			return err
		}
	}
	return a.changeSettings(ctx, client, s, change)
}
