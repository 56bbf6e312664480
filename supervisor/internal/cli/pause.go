// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"net/http"

	"github.com/spf13/cobra"
)

func (a *App) pauseCommand() *cobra.Command {
	return a.pauseOrResume(true, &cobra.Command{
		Use:   "pause",
		Short: "Switch automatic failover off, for maintenance",
		Long: `Pauses the cluster. Pause the cluster before you work on the DCS, or on
PostgreSQL by hand.

While the cluster is paused, no member takes over unless an operator names this
member. The supervisors do not start a PostgreSQL that you have stopped. The
leader stays the leader, even if it cannot reach the DCS.`,
	})
}

func (a *App) resumeCommand() *cobra.Command {
	return a.pauseOrResume(false, &cobra.Command{
		Use:   "resume",
		Short: "End the pause, and switch automatic failover on again",
	})
}

func (a *App) pauseOrResume(pause bool, c *cobra.Command) *cobra.Command {
	c.RunE = func(c *cobra.Command, _ []string) error {
		client, s, err := a.connectWithStatus(c.Context())
		if err != nil {
			return err
		}
		if s.Cluster.Paused == pause {
			text := map[bool]string{true: "cluster %s is already paused\n", false: "cluster %s is not paused\n"}[pause]
			return printf(a.Out, text, s.Cluster.Name)
		}
		var answer struct{}
		if err := client.Send(c.Context(), http.MethodPatch, "/config", map[string]bool{"pause": pause}, &answer); err != nil {
			return err
		}
		text := map[bool]string{true: "cluster %s is now paused\n", false: "cluster %s is not paused any more\n"}[pause]
		return printf(a.Out, text, s.Cluster.Name)
	}
	return c
}
