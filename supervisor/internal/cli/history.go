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
		client, err := a.readingClient()
		if err != nil {
			return err
		}
		var h api.HistoryList
		if err := client.Get(c.Context(), "/v1/history", &h); err != nil {
			return err
		}
		if done, err := f.writeStructured(a.Out, h); done {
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
		return t.write(a.Out)
	}
	return c
}
