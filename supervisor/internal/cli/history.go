// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
)

func (a *App) historyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "history",
		Short: "Show all leaders of the cluster, and why each change happened",
	}
	f := addOutputFlag(c, "table", "json", "jsonl", "yaml")
	c.RunE = func(c *cobra.Command, _ []string) error {
		_, h, err := fetch[api.HistoryList](c.Context(), a.readingClient, "/v1/history")
		if err != nil {
			return err
		}
		t := &table{
			head:   []string{"Epoch", "Leader", "TL", "Switch LSN", "Since", "Cause", "Rule", "Reason"},
			right:  map[string]bool{"Epoch": true, "TL": true, "Switch LSN": true},
			colour: a.useColour(),
		}
		for _, l := range h.History {
			t.addRow(
				fmt.Sprint(l.Epoch),
				l.Leader,
				formatNonZero(l.Timeline),
				l.SwitchLSN,
				formatTime(l.At),
				l.Cause,
				l.Rule,
				l.Reason,
			)
		}
		return f.write(a.Out, h, t.String())
	}
	return c
}
