// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

func (a *App) whyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "why",
		Short: "Explain what a member does, and why",
		Long: `Shows the rule that the supervisor of a member follows now, and since when. The
command also shows each condition that the supervisor has checked, and what the
supervisor does.

A table shows the latest decisions. pgvigil rules prints all rules.`,
	}
	f := addOutputFlag(c, "text", "json", "jsonl", "yaml")
	count := c.Flags().IntP("number", "n", 5, "how many of the latest decisions to show")
	member := c.Flags().String("member", "", "member to ask (default: the member whose supervisor answers)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		client, err := a.readingClient()
		if err != nil {
			return err
		}
		if *member != "" {
			if client, err = a.clientOfMember(c, client, *member); err != nil {
				return err
			}
		}
		var w api.Why
		if err := client.Get(c.Context(), "/v1/why", &w); err != nil {
			return err
		}
		w.Recent = w.Recent[max(0, len(w.Recent)-max(*count, 0)):]
		return f.write(a.Out, w, describeDecision(w)+a.describeRecent(w.Recent))
	}
	a.completeMembers(c, "member")
	return c
}

// clientOfMember returns a client for one member, because only the member itself knows its reasons.
func (a *App) clientOfMember(c *cobra.Command, client *rest.Client, name string) (*rest.Client, error) {
	s, err := client.Status(c.Context())
	if err != nil {
		return nil, err
	}
	if err := requireMember(s, name); err != nil {
		return nil, err
	}
	return client.ForEndpoint(rest.FindMember(s, name).API)
}

// describeDecision says which rule a member follows now, with its conditions and the plan.
func describeDecision(why api.Why) string {
	d := why.Decision
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s", makePrintable(why.Member), makePrintable(d.Rule))
	if d.Section != "" {
		fmt.Fprintf(&b, " (%s)", makePrintable(d.Section))
	}
	if d.At != "" {
		fmt.Fprintf(&b, ", since %s", formatTime(d.At))
	}
	fmt.Fprintf(&b, ", epoch %d\n  %s\n", d.Epoch, makePrintable(d.Sentence))
	for _, c := range d.Conditions {
		fmt.Fprintf(&b, "  %s %s\n", map[bool]string{true: "yes", false: "no "}[c.Holds], makePrintable(c.Name))
	}
	fmt.Fprintf(&b, "  plan: %s\n", formatPlan(d.Plan))
	if why.CannotFence != "" {
		fmt.Fprintf(&b, "  warning: %s\n", makePrintable(why.CannotFence))
	}
	for _, line := range ballotLines(why.Quorum, uint64(d.Epoch)) {
		fmt.Fprintf(&b, "  %s\n", makePrintable(line))
	}
	return b.String()
}

func (a *App) describeRecent(recent []api.Decision) string {
	if len(recent) == 0 {
		return ""
	}
	t := &table{
		head:   []string{"When", "Epoch", "Rule", "Plan", "Why"},
		right:  map[string]bool{"Epoch": true},
		colour: a.useColour(),
	}
	for _, d := range recent {
		t.addRow(formatTime(d.At), fmt.Sprint(d.Epoch), d.Rule, formatPlan(d.Plan), d.Sentence)
	}
	return "\n" + t.String()
}

func formatPlan(plan []string) string {
	if len(plan) == 0 {
		return "wait"
	}
	return makePrintable(strings.Join(plan, ", "))
}

// formatTime formats a time in UTC with milliseconds. Text that is not a time stays as it is.
func formatTime(text string) string {
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return makePrintable(text)
	}
	return t.UTC().Format("2006-01-02 15:04:05.000Z")
}
