// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
)

// eventsInterval is the time between two requests for new events.
const eventsInterval = 500 * time.Millisecond

func (a *App) watchCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "watch",
		Short: "Print what happens in the cluster, until you press Ctrl-C",
		Long: `Shows the members again and again, as pgvigil list -w does.

With --events, the command prints one line for each event around a change of the
leader: what a member saw or did, and when. It begins with the current epoch, or
with the epoch of --since. The command asks all members. So it goes on when some
of them are lost, and prints each event once.`,
	}
	f := addOutputFlag(c, "text", "jsonl")
	only := c.Flags().Bool("events", false, "print one line for each event")
	since := c.Flags().Uint64("since", 0, "with --events: first epoch whose events are printed (default: the current epoch)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if *only {
			return a.watchEvents(c.Context(), f, cluster.Epoch(*since))
		}
		if c.Flags().Changed("since") {
			return usageErrorf("--since works only with --events")
		}
		client, err := a.watchingClient()
		if err != nil {
			return err
		}
		shown := *f
		if shown.value == "text" {
			shown.value = "table"
		}
		return a.watchCluster(c.Context(), client, &shown, 2*time.Second)
	}
	return c
}

// watchEvents prints the events from an epoch on, until the context ends. With epoch 0, it begins
// with the current epoch. An event of a member that was cut off is printed when the member is back.
func (a *App) watchEvents(ctx context.Context, f *format, since cluster.Epoch) error {
	client, err := a.watchingClient()
	if err != nil {
		return err
	}
	w, printed, failed := rest.NewWatcher(client), map[events.ID]bool{}, false
	for {
		s, clients, err := w.FindMembers(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && !failed:
			fmt.Fprintln(a.Err, "pgvigil: "+makeLinesPrintable(err.Error())+"\npgvigil goes on trying.")
		case err == nil:
			since = cmp.Or(since, s.Cluster.Epoch)
			for _, e := range rest.MergeEvents(rest.AskAll[api.EventList](ctx, clients, "/v1/events")) {
				if e.Epoch >= since && !printed[e.ID()] {
					printed[e.ID()] = true
					if err := a.printEvent(f, e); err != nil {
						return err
					}
				}
			}
		}
		failed = err != nil
		if !sleep.WithContext(ctx, eventsInterval) {
			return nil
		}
	}
}

func (a *App) printEvent(f *format, e api.Event) error {
	return f.write(a.Out, e, fmt.Sprintf("%s  epoch %d  %s\n", e.At.UTC().Format("2006-01-02 15:04:05.000Z"), e.Epoch, makePrintable(e.Text)))
}
