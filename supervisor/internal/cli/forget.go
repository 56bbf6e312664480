// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

func (a *App) forgetCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "forget MEMBER",
		Short: "Remove a member that will not come back",
		Long: `Removes a member from the cluster. Use this command when the member's host is
lost, or after you have stopped the member's supervisor permanently. The leader
then drops the member's replication slot, so the slot keeps no more WAL.

The command refuses to remove a member whose supervisor runs, or whose
acknowledgements still count for commits. If the supervisor has just ended, the
command waits until the cluster has noticed this. If you start the member's
supervisor again, the member joins the cluster again.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.memberNames,
	}
	f := addOutputFlag(c, "text", "json", "yaml")
	dry := c.Flags().Bool("dry-run", false, "only say whether the member can be removed")
	c.RunE = func(c *cobra.Command, args []string) error {
		client, err := a.supervisorClient()
		if err != nil {
			return err
		}
		q := url.Values{"member": args}
		if *dry {
			q.Set("dry_run", "true")
		}
		answer, err := a.forgetMember(c.Context(), client, args[0], q)
		if err != nil {
			return err
		}
		text := "%s was removed from the cluster\n"
		if !answer.Forgotten {
			text = "%s can be removed; nothing was changed\n"
		}
		return f.write(a.Out, answer, fmt.Sprintf(text, makePrintable(answer.Member)))
	}
	return c
}

// silenceTimeout is how long the cluster may take to notice that a supervisor has ended. In this
// time, the leader also makes commits wait for other members.
const silenceTimeout = 20 * time.Second

// forgetMember sends the request. While the request is refused and the supervisor of the member
// does not answer, it sends the request again.
func (a *App) forgetMember(ctx context.Context, c *rest.Client, name string, q url.Values) (out api.Forgotten, err error) {
	for began, told := time.Now(), false; ; {
		err = c.Send(ctx, http.MethodDelete, "/v1/members?"+q.Encode(), nil, &out)
		if codeOf(err) != ExitRefused || time.Since(began) > silenceTimeout || !told && c.Answers(ctx, name) {
			return out, err
		}
		if !told {
			fmt.Fprintf(a.Err, "waiting until the cluster does not need %s any more\n", makePrintable(name))
		}
		told = true
		if !sleep.WithContext(ctx, time.Second) {
			return out, err
		}
	}
}
