// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

type restartOptions struct {
	members                               []string
	all, pending, inPlace, anyway, dryRun bool
	schedule                              schedule
	operation                             *operationOptions
}

func (a *App) restartCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "restart {MEMBER... | --pending | --all}",
		Short: "Restart PostgreSQL on one or more members",
		Long: `Restarts PostgreSQL on the members that you name, one after the other. With
--all, these are all members. With --pending, these are the members on which a
changed setting waits for a restart.

The standbys restart first. The next standby restarts when the last one streams
again. Then the leader hands over to a standby, and its PostgreSQL restarts as a
standby. With --in-place, the leader restarts its PostgreSQL without a
switchover and leads again. Then there is no primary for longer. Another member
takes over only if PostgreSQL does not start, or takes longer than the ttl.

The restart goes on if you interrupt the command. It ends with a reason if a
member does not come back. The other members are not touched then. A restart is
refused while no other standby could take over. With --anyway, it goes ahead.`,
		ValidArgsFunction: a.memberNames,
	}
	var f restartOptions
	c.Flags().BoolVar(&f.all, "all", false, "restart PostgreSQL on all members")
	c.Flags().BoolVar(&f.pending, "pending", false, "restart PostgreSQL only where a changed setting waits for it")
	c.Flags().BoolVar(&f.inPlace, "in-place", false, "restart PostgreSQL of the leader without a switchover")
	c.Flags().BoolVar(&f.anyway, "anyway", false,
		"restart even if no other standby could take over, work is interrupted, a slot is lost, or clients of poolers see errors")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "only show what a restart would do")
	f.schedule.addFlags(c.Flags())
	f.operation = a.operationFlags(c, time.Hour)
	c.Args = cobra.ArbitraryArgs
	c.RunE = func(c *cobra.Command, args []string) error {
		f.members = args
		return a.restartPostgres(c.Context(), f)
	}
	return c
}

func (a *App) restartPostgres(ctx context.Context, f restartOptions) error {
	switch {
	case len(f.members) == 0 && !f.all && !f.pending:
		return usageErrorf("name the members, or add --pending or --all")
	case len(f.members) > 0 && f.all:
		return usageErrorf("--all means all members: name no members")
	}
	client, before, err := a.connectWithStatus(ctx)
	if err != nil {
		return err
	}
	for _, name := range f.members {
		if err := requireMember(before, name); err != nil {
			return err
		}
	}
	if f.schedule.isLater() {
		if !f.dryRun {
			return a.scheduleRestart(ctx, client, before, f)
		}
		if err := f.schedule.rehearse(); err != nil {
			return err
		}
	}
	if f.pending && !f.waitsForRestart(before) {
		return a.showNothingToRestart(f.operation.format)
	}
	plan, err := fetchRestartPlan(ctx, client, f)
	if err != nil {
		return err
	}
	if len(plan.Hindrances) == 0 && slices.Contains(restartedMembers(plan), before.Cluster.Leader) { // another member may have answered
		plan.Hindrances = restartHindrances(ctx, client, before, f.inPlace)
	}
	if f.dryRun {
		return a.showRestartPlan(plan, before, f.operation.format)
	}
	if err := a.confirmRestart(before, plan, f); err != nil {
		return err
	}
	return a.runOperation(ctx, client, f.operation, before, http.MethodPost, "/v1/restart?wait=false", f.body())
}

// confirmRestart asks whether to restart PostgreSQL now. First it names the work that a stop of the
// leader interrupts. It returns an error if the restart is not to begin.
func (a *App) confirmRestart(before *api.Status, plan *api.RestartPlan, f restartOptions) error {
	if !plan.Possible {
		return codedErrorf(ExitRefused, "%s", plan.Blocker)
	}
	if err := a.warnAbout(before.Cluster.Leader, plan.Hindrances, f.anyway || !f.operation.yes); err != nil {
		return err
	}
	question := fmt.Sprintf("Restart PostgreSQL on %s?", phrase.Join(restartedMembers(plan), "and"))
	return a.confirmOperation(f.operation, before, question)
}

// showNothingToRestart says that --pending chooses no member. Structured output is the same as the
// answer of the supervisor to a dry run.
func (a *App) showNothingToRestart(f *format) error {
	const why = "no setting waits for a restart"
	plan := api.RestartPlan{APIVersion: api.Version, Blocker: why, Steps: []api.RestartStep{}}
	return f.write(a.Out, plan, asLines(why))
}

func (f restartOptions) body() map[string]any {
	return map[string]any{"members": f.members, "pending": f.pending, "in_place": f.inPlace, "anyway": f.anyway}
}

// scheduleRestart requests a restart that begins later. It names what would stand in its way now,
// but refuses nothing, because this may change.
func (a *App) scheduleRestart(ctx context.Context, client *rest.Client, before *api.Status, f restartOptions) error {
	body := f.body()
	at, err := f.schedule.addTo(body)
	if err != nil {
		return err
	}
	if leader := before.Cluster.Leader; leader != "" && (len(f.members) == 0 || slices.Contains(f.members, leader)) {
		a.printHindrances(leader, restartHindrances(ctx, client, before, f.inPlace)...)
	}
	question := "Restart PostgreSQL on all members"
	switch {
	case len(f.members) > 0:
		question = "Restart PostgreSQL on " + phrase.Join(f.members, "and")
	case f.pending:
		question = "Restart PostgreSQL where a setting waits for it"
	}
	if err := a.confirmOperation(f.operation, before, askWhen(question, at)); err != nil {
		return err
	}
	return a.runOperation(ctx, client, f.operation, before, http.MethodPost, "/v1/restart", body)
}

// waitsForRestart reports whether a setting waits for a restart on one of the chosen members.
func (f restartOptions) waitsForRestart(s *api.Status) bool {
	return slices.ContainsFunc(s.Members, func(m api.Member) bool {
		chosen := len(f.members) == 0 || slices.Contains(f.members, m.Name)
		return chosen && len(m.PendingRestart) > 0
	})
}

// refusedSettings begins the message of a member whose PostgreSQL runs without some settings.
const refusedSettings = "PostgreSQL runs without settings that it refuses"

// reportSettings prints which settings are not in force after a restart. It returns the messages
// about settings that PostgreSQL has refused in this restart.
func (w *waiter) reportSettings(op *api.Operation) string {
	var refused []string
	for _, step := range op.Steps {
		was, m := rest.FindMember(w.before, step.Member), rest.FindMember(w.last, step.Member)
		switch {
		case m == nil || was == nil:
		case strings.HasPrefix(m.Message, refusedSettings) && m.Message != was.Message:
			refused = append(refused, m.Name+": "+m.Message)
		case strings.HasPrefix(m.Message, refusedSettings):
			w.printProgress(m.Name + ": " + m.Message)
		case len(m.PendingRestart) > 0:
			w.printProgress(m.Name + ": a restart is still pending for " + strings.Join(m.PendingRestart, ", "))
		}
	}
	return strings.Join(refused, "; ")
}

func restartedMembers(p *api.RestartPlan) []string {
	names := make([]string, 0, len(p.Steps))
	for _, s := range p.Steps {
		names = append(names, s.Member)
	}
	return names
}

func fetchRestartPlan(ctx context.Context, c *rest.Client, f restartOptions) (*api.RestartPlan, error) {
	query := url.Values{"member": f.members}
	for name, set := range map[string]bool{"pending": f.pending, "in_place": f.inPlace, "anyway": f.anyway} {
		if set {
			query.Set(name, "true")
		}
	}
	var out api.RestartPlan
	return &out, c.Get(ctx, "/v1/restart?"+query.Encode(), &out)
}

// showRestartPlan prints what a restart would do. If the restart is not possible, it returns an
// error.
func (a *App) showRestartPlan(p *api.RestartPlan, before *api.Status, f *format) error {
	if f.isText() && !p.Possible {
		return codedErrorf(ExitRefused, "a restart is not possible: %s", p.Blocker)
	}
	var lines []string
	for i, s := range p.Steps {
		text := fmt.Sprintf("%d. PostgreSQL of %s restarts", i+1, s.Member)
		switch {
		case s.Action == "switchover":
			text = fmt.Sprintf("%d. %s hands over, and its PostgreSQL restarts as a standby", i+1, s.Member)
		case s.Member == before.Cluster.Leader:
			text += ", and there is no primary until it is back"
		}
		lines = append(lines, text)
	}
	for _, h := range p.Hindrances {
		lines = append(lines, before.Cluster.Leader+": "+h.What)
	}
	return f.write(a.Out, p, asLines(lines...))
}
