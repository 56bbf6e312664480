// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

type dismantleOptions struct {
	yes, dryRun bool
	timeout     time.Duration
	format      *format
}

func (a *App) dismantleCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "dismantle",
		Short: "End the work of pgvigil for the whole cluster, and keep the data",
		Long: `Ends the work of pgvigil for the whole cluster. PostgreSQL stops on the standbys,
and their supervisors end. Then the supervisor of the leader ends, and its
PostgreSQL keeps running without pgvigil. Finally, the records of the cluster are
removed from the DCS. No data are deleted.

Run the command on the leader's host, which leaves last. The command shows what
will happen, and asks for the name of the cluster. If you interrupt the command,
the work goes on. Run the command again to watch the work, or pgvigil resume to
cancel it.

Clients that connect through HAProxy lose the primary, because the health checks
end. So first let the clients connect to PostgreSQL directly.`,
	}
	var o dismantleOptions
	c.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for the name of the cluster")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only show what would happen")
	c.Flags().DurationVar(&o.timeout, "timeout", 10*time.Minute, "how long to wait for the end")
	o.format = addOutputFlag(c, "text", "json", "yaml")
	c.RunE = func(c *cobra.Command, _ []string) error { return a.dismantle(c.Context(), o) }
	return c
}

func (a *App) dismantle(ctx context.Context, o dismantleOptions) error {
	client, before, err := a.connectWithStatus(ctx)
	if err != nil {
		return err
	}
	var plan api.Dismantling
	path := "/v1/cluster?name=" + url.QueryEscape(before.Cluster.Name)
	if err := client.Send(ctx, http.MethodDelete, path+"&dry_run=true", nil, &plan); err != nil {
		return err
	}
	if o.dryRun {
		return o.format.write(a.Out, plan, describeDismantling(plan))
	}
	if err := a.confirmDismantling(o, plan); err != nil {
		return err
	}
	if err := client.Send(ctx, http.MethodDelete, path, nil, &plan); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	began := time.Now()
	if err := a.awaitDismantled(ctx, client, before, began); err != nil {
		return err
	}
	return o.format.write(a.Out, plan, fmt.Sprintf("cluster %s dismantled: PostgreSQL of %s runs without pgvigil (%.2f s)\n",
		makePrintable(plan.Cluster), makePrintable(plan.Keep), time.Since(began).Seconds()))
}

// describeDismantling says in lines what happens, in the right order.
func describeDismantling(plan api.Dismantling) string {
	steps := []string{
		"PostgreSQL of " + plan.Keep + " keeps running, without pgvigil",
		"The records of the cluster " + plan.Cluster + " are removed from the DCS",
	}
	if len(plan.Stop) > 0 {
		steps = append([]string{"PostgreSQL of " + phrase.Join(plan.Stop, "and") + " stops. The data stay there"}, steps...)
	}
	var text strings.Builder
	for i, s := range steps {
		fmt.Fprintf(&text, "%d. %s\n", i+1, makePrintable(s))
	}
	return text.String()
}

// confirmDismantling asks for the name of the cluster. Without a terminal, the operator must have
// given --yes.
func (a *App) confirmDismantling(o dismantleOptions, plan api.Dismantling) error {
	if o.yes {
		return nil
	}
	if !a.InTerminal {
		return usageErrorf("pgvigil cannot ask for the name of the cluster, because there is no terminal: add --yes")
	}
	fmt.Fprintf(a.Err, "%s\nTo dismantle the cluster, type its name: ", describeDismantling(plan))
	line, err := bufio.NewReader(a.In).ReadString('\n')
	if strings.TrimSpace(line) == plan.Cluster {
		return nil
	}
	if err != nil {
		fmt.Fprintln(a.Err)
	}
	return codedErrorf(ExitError, "this is not the name of the cluster, so nothing was changed")
}

// silenceAtEnd is how long the command waits for an answer of the last supervisor. This supervisor
// answers for some seconds after it has left, but the command may have missed this.
const silenceAtEnd = 15 * time.Second

// awaitDismantled waits until the last supervisor says that it has left, and prints which members
// have left before.
func (a *App) awaitDismantled(ctx context.Context, client *rest.Client, last *api.Status, began time.Time) error {
	for begun, answered := false, began; ; {
		s, err := client.Status(ctx)
		if err == nil {
			answered = time.Now()
		}
		switch {
		case err != nil && begun && len(last.Members) <= 1 && time.Since(answered) > silenceAtEnd:
			return codedErrorf(ExitError, "the last supervisor does not answer any more. On its host, systemctl status "+
				"pgvigil says whether the cluster was dismantled: %w", err)
		case err != nil: // the supervisor that was asked may have left; others answer the next time
		case s.Cluster.Dismantling == string(cluster.Done):
			return nil
		case s.Cluster.Dismantling == "" && begun:
			return codedErrorf(ExitError, "somebody has cancelled this: the cluster goes on with the members that are left")
		default:
			begun = begun || s.Cluster.Dismantling != ""
			for _, m := range last.Members {
				if rest.FindMember(s, m.Name) == nil {
					fmt.Fprintf(a.Err, "%6.2fs  %s has left\n", time.Since(began).Seconds(), makePrintable(m.Name))
				}
			}
			last = s
		}
		if !sleep.WithContext(ctx, pollInterval) {
			return stoppedWaiting(ctx, "the cluster is not dismantled yet. This goes on, and pgvigil list shows its state",
				"this goes on: pgvigil list shows its state")
		}
	}
}
