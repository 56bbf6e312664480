// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

// hindrancesTimeout limits how long a member may take to name the hindrances of an operation.
const hindrancesTimeout = 4 * time.Second

// switchoverHindrances asks the leader what a switchover would interrupt, leave unfinished or leave
// behind.
func switchoverHindrances(ctx context.Context, c *rest.Client, before *api.Status, from, to string) []api.Hindrance {
	ctx, cancel := context.WithTimeout(ctx, hindrancesTimeout)
	defer cancel()
	out, err := fetchForecast(ctx, c, before, from, to)
	if err != nil {
		return notExamined()
	}
	return out.Hindrances
}

// memberHindrances asks a member what a restart in place of its primary would interrupt or lose, or
// what a reinit of its standby would destroy.
func memberHindrances(ctx context.Context, c *rest.Client, before *api.Status, member string) ([]api.Hindrance, error) {
	ctx, cancel := context.WithTimeout(ctx, hindrancesTimeout)
	defer cancel()
	only, err := c.ForMember(before, member)
	if err != nil || only == c {
		return nil, errors.Join(err, errors.New("no address of "+member))
	}
	var out api.HindranceList
	err = only.Get(ctx, "/v1/hindrances", &out)
	return out.Hindrances, err
}

// restartHindrances asks the leader what its stop in a restart would interrupt or lose.
func restartHindrances(ctx context.Context, c *rest.Client, before *api.Status, inPlace bool) []api.Hindrance {
	if inPlace {
		if found, err := memberHindrances(ctx, c, before, before.Cluster.Leader); err == nil {
			return found
		}
		// Older supervisors only know the hindrances of a switchover.
	}
	return switchoverHindrances(ctx, c, before, before.Cluster.Leader, "")
}

// notExamined stands for the hindrances of a member that did not answer. It is not severe, because
// the operation may be the cure.
func notExamined() []api.Hindrance {
	return []api.Hindrance{{What: "replication slots, unlogged tables and running work could not be examined"}}
}

// warnAbout prints the hindrances of a member. Unless they are accepted, a severe one is an error.
func (a *App) warnAbout(member string, found []api.Hindrance, accepted bool) error {
	var refusal error
	for _, h := range found {
		if h.Severe && !accepted && refusal == nil {
			refusal = codedErrorf(ExitRefused, "%s: %s (to go ahead anyway, add --anyway)", member, makePrintable(h.What))
			continue
		}
		a.printHindrances(member, h)
	}
	return refusal
}

func (a *App) printHindrances(member string, found ...api.Hindrance) {
	for _, h := range found {
		fmt.Fprintf(a.Err, "%s: %s\n", member, makePrintable(h.What))
	}
}
