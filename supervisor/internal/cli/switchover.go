// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

func (a *App) switchoverCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "switchover",
		Short: "Make another member the leader, as planned",
		Long: `Makes another member the leader. The old leader stops its PostgreSQL cleanly.
The candidate takes over with all data, and the old leader then follows the
candidate. Without --candidate, the cluster chooses the best member.

Poolers such as PgBouncer hold the transactions of their clients back during the
switchover. If a pooler cannot do this, for example because transactions run for
too long, the cluster cancels the switchover. With --cut-clients, the switchover
goes ahead, and the clients of this pooler see errors.

The stop of the leader can interrupt work, and empties unlogged tables. The
command first names this work and these tables. With --yes, the command refuses
the switchover if archive_command hangs or fails while WAL waits for it, if a
base backup is running, or if a failover slot would be lost. With --anyway,
the switchover goes ahead.

--dry-run changes nothing. It shows which member would take over, what prevents
the switchover, and how long the last switchover left the cluster without a
primary.`,
	}
	var f switchoverOptions
	c.Flags().StringVar(&f.leader, "leader", "", "refuse the switchover if this member is not the leader now")
	c.Flags().StringVar(&f.candidate, "candidate", "", "the next leader (default: the best member)")
	c.Flags().BoolVar(&f.cutClients, "cut-clients", false,
		"switch over even if a pooler cannot hold its clients back")
	c.Flags().BoolVar(&f.anyway, "anyway", false,
		"switch over even if WAL archiving fails or lags, a base backup would be interrupted, or a slot would be lost")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "only show what a switchover would do")
	f.schedule.addFlags(c.Flags())
	f.operation = a.operationFlags(c, time.Minute)
	c.Args = candidateByFlag
	c.RunE = func(c *cobra.Command, _ []string) error { return a.switchOver(c.Context(), f) }
	a.completeMembers(c, "leader", "candidate")
	return c
}

type switchoverOptions struct {
	leader, candidate          string
	cutClients, anyway, dryRun bool
	schedule                   schedule
	operation                  *operationOptions
}

func (a *App) switchOver(ctx context.Context, f switchoverOptions) error {
	client, before, err := a.connectWithStatus(ctx)
	if err != nil {
		return err
	}
	if before.Cluster.Leader == "" {
		return codedErrorf(
			ExitNoLeader,
			"there is no leader, so there is nothing to switch over: use pgvigil failover --candidate MEMBER",
		)
	}
	from, to, o := cmp.Or(f.leader, before.Cluster.Leader), "the best candidate", f.operation
	if f.candidate != "" {
		to = f.candidate
		if err := requireMember(before, to); err != nil {
			return err
		}
	}
	if f.dryRun {
		if err := f.schedule.rehearse(); err != nil {
			return err
		}
		return a.showForecast(ctx, client, before, from, f.candidate, o.format)
	}
	body := map[string]any{"leader": from, "candidate": f.candidate}
	at, err := f.schedule.addTo(body)
	if err != nil {
		return err
	}
	question := fmt.Sprintf("Switch over from %s to %s", from, to)
	found := switchoverHindrances(ctx, client, before, from, f.candidate)
	// A hindrance may be gone when a scheduled switchover begins.
	if err := a.warnAbout(from, found, f.anyway || !o.yes || !at.IsZero()); err != nil {
		return err
	}
	if !at.IsZero() && f.leader == "" { // another member may lead at that time
		delete(body, "leader")
		question = "Switch over to " + to
	}
	if err := a.confirmOperation(o, before, askWhen(question, at)); err != nil {
		return err
	}
	if f.cutClients { // older supervisors do not know this field
		body["cut_clients"] = true
	}
	return a.runOperation(ctx, client, o, before, http.MethodPost, "/switchover?wait=false", body)
}

func (a *App) failoverCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "failover --candidate MEMBER",
		Short: "Make a member the leader when there is no leader",
		Long: `Makes a member the leader when there is no leader, or when the leader cannot
hand over. If there is a healthy leader, the command makes a switchover instead.

With durability = "async", the commits that only the old leader has are lost.

With durability = "quorum", no acknowledged commit is lost. The failover waits
until enough members have reported how much WAL they have. If too few members
are left for this, use --accept-data-loss: the candidate then becomes the leader
with the data that it has. pgvigil history shows that this flag was used.`,
	}
	candidate := c.Flags().String("candidate", "", "the next leader")
	force := c.Flags().Bool("accept-data-loss", false,
		"make the member the leader even if acknowledged commits are lost")
	o := a.operationFlags(c, time.Minute)
	c.Args = candidateByFlag
	c.RunE = func(c *cobra.Command, _ []string) error {
		if *candidate == "" {
			return usageErrorf("a failover needs --candidate MEMBER")
		}
		client, before, err := a.connectWithStatus(c.Context())
		if err != nil {
			return err
		}
		if err := requireMember(before, *candidate); err != nil {
			return err
		}
		question := fmt.Sprintf("Make %s the leader?", *candidate)
		switch leader := before.Cluster.Leader; {
		case *force:
			question = acceptLoss(before, *candidate)
		case leader != "":
			fmt.Fprintf(
				a.Err,
				"%s is the leader, so this is a switchover: %s hands over to %s, and no data is lost.\n",
				leader,
				leader,
				*candidate,
			)
			a.printHindrances(leader, switchoverHindrances(c.Context(), client, before, leader, *candidate)...)
			question = fmt.Sprintf("Switch over from %s to %s?", leader, *candidate)
		}
		if err := a.confirmOperation(o, before, question); err != nil {
			return err
		}
		body := map[string]any{"candidate": *candidate}
		if *force {
			body["accept_data_loss"] = true
		}
		return a.runOperation(c.Context(), client, o, before, http.MethodPost, "/failover?wait=false", body)
	}
	a.completeMembers(c, "candidate")
	return c
}

// acceptLoss returns the question before a failover that may lose acknowledged commits.
func acceptLoss(s *api.Status, candidate string) string {
	m := rest.FindMember(s, candidate)
	text := fmt.Sprintf(
		"%s has the WAL up to %s in epoch %d. ALL LATER COMMITS WILL BE LOST PERMANENTLY, EVEN IF THEY WERE "+
			"ACKNOWLEDGED TO CLIENTS.",
		candidate,
		m.LSN,
		m.Epoch,
	)
	if leader := s.Cluster.Leader; leader != "" {
		text += " " + leader + " is still the leader."
	}
	return text + fmt.Sprintf("\nMake %s the leader anyway?", candidate)
}

func (a *App) reinitCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "reinit MEMBER", Aliases: []string{"reinitialize"}, Args: cobra.ExactArgs(1),
		Short: "Replace the data of a standby with a new copy of another member's data",
		Long: `Replaces the data directory of a standby with a new copy of another member's
data directory. This destroys the replication slots of the standby, and the
command names them first. If you interrupt the command, the copy goes on.

Without --from, the member copies a standby with the tag clonefrom, or else the
leader.`,
	}
	from := c.Flags().String("from", "", "the member to copy: the leader, or a standby that streams")
	o := a.operationFlags(c, 24*time.Hour)
	c.RunE = func(c *cobra.Command, args []string) error {
		client, before, err := a.connectWithStatus(c.Context())
		if err != nil {
			return err
		}
		question, body := fmt.Sprintf("Replace all data of %s?", args[0]), map[string]string{"member": args[0]}
		if err := requireMember(before, args[0]); err != nil {
			return err
		}
		if *from != "" {
			question = fmt.Sprintf("Replace all data of %s with a copy of %s?", args[0], *from)
			body["from"] = *from // older supervisors do not know this field
			if err := requireMember(before, *from); err != nil {
				return err
			}
		}
		a.warnBeforeReinit(c.Context(), client, before, args[0])
		if err := a.confirmOperation(o, before, question); err != nil {
			return err
		}
		return a.runOperation(c.Context(), client, o, before, http.MethodPost, "/reinitialize?wait=false", body)
	}
	c.ValidArgsFunction = a.memberNames
	a.completeMembers(c, "from")
	return c
}

// warnBeforeReinit prints the replication slots that a reinit of a member destroys.
func (a *App) warnBeforeReinit(ctx context.Context, c *rest.Client, before *api.Status, member string) {
	if member == before.Cluster.Leader {
		return // the supervisor refuses the reinit
	}
	found, err := memberHindrances(ctx, c, before, member)
	if err != nil {
		found = []api.Hindrance{{What: "its replication slots could not be examined, and would be destroyed"}}
	}
	a.printHindrances(member, found...)
}

// candidateByFlag rejects a member that is given as an argument, and says how to name it.
func candidateByFlag(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usageErrorf(
			"unexpected argument %q: to name the next leader, write --candidate %s. Leave out the name of the cluster",
			args[0],
			args[0],
		)
	}
	return nil
}

// requireMember returns an error if no member has the name.
func requireMember(s *api.Status, name string) error {
	names := make([]string, 0, len(s.Members))
	for _, m := range s.Members {
		if m.Name == name {
			return nil
		}
		names = append(names, m.Name)
	}
	if name == s.Cluster.Name {
		return usageErrorf("%s is the name of the cluster: name only members (%v)", name, names)
	}
	return codedErrorf(ExitRefused, "cluster %s has no member %q (it has %v)", s.Cluster.Name, name, names)
}

// completeMembers lets the shell complete the values of flags with the names of the members.
func (a *App) completeMembers(c *cobra.Command, flags ...string) {
	for _, name := range flags {
		if err := c.RegisterFlagCompletionFunc(name, a.memberNames); err != nil {
			panic(err) // the flag does not exist, which is a mistake in this file
		}
	}
}

func (a *App) memberNames(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	_, s, err := a.connectWithStatus(c.Context())
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	var names []string
	for _, m := range s.Members {
		names = append(names, m.Name)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
