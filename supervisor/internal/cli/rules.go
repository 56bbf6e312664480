// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

func (a *App) rulesCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "rules",
		Short: "Print the rules by which the supervisors decide",
		Long: `Prints all rules by which the supervisors decide. The command needs no running
cluster.

A supervisor uses the first section whose conditions hold. In this section, the
supervisor follows the first rule whose conditions hold.`,
	}
	f := addOutputFlag(c, "text", "json", "jsonl", "yaml", "markdown")
	markdown := c.Flags().Bool("markdown", false, "the same as --output markdown")
	c.RunE = func(*cobra.Command, []string) error {
		if *markdown || f.value == "markdown" {
			return printf(a.Out, "%s", core.RulesMarkdown())
		}
		rules := api.RuleTable()
		return f.write(a.Out, rules, describeRules(rules))
	}
	return c
}

func describeRules(rules api.Rules) string {
	var b strings.Builder
	for i, s := range rules.Sections {
		if i > 0 {
			b.WriteString("\n")
		}
		fmt.Fprintf(&b, "%s: when %s\n", s.Name, joinConditions(s.Enter, "nothing above applies"))
		for _, r := range s.Rules {
			fmt.Fprintf(
				&b,
				"  %s  when %s\n         do   %s\n         %s\n",
				r.ID,
				joinConditions(r.When, "nothing above applies"),
				formatPlan(r.Emits),
				r.Why,
			)
		}
	}
	return b.String()
}

func joinConditions(conditions []string, none string) string {
	if len(conditions) == 0 {
		return none
	}
	return strings.Join(conditions, ", ")
}
