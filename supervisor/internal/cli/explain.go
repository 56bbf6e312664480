// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"net/url"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
)

func (a *App) explainCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "explain [EPOCH]",
		Short: "Tell what happened when the leader changed",
		Long: `Tells what happened when the leader changed: what the members saw and when, why
the new leader took over, how long there was no primary, whether commits were
lost, and what became of the old primary.

Without an epoch, the command tells about the last change. pgvigil history lists
the epochs. All members record what they see, so every supervisor can answer,
also when the host of the old primary is gone.`,
		Args: cobra.MaximumNArgs(1),
	}
	f := addOutputFlag(c, "text", "json", "yaml")
	c.RunE = func(c *cobra.Command, args []string) error {
		path := "/v1/explain"
		if len(args) > 0 {
			path += "?epoch=" + url.QueryEscape(args[0])
		}
		_, e, err := fetch[api.Explanation](c.Context(), a.readingClient, path)
		if err != nil {
			return err
		}
		return f.write(a.Out, e, makeLinesPrintable(e.String()))
	}
	return c
}
