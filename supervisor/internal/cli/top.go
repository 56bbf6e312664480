// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli/top"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

func (a *App) topCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "top",
		Short: "Show the cluster in the whole terminal, live",
		Long: `Shows the cluster in the whole terminal, and asks all supervisors once a second.
The view has the members with their roles and lags, what a commit waits for, the
open problems, and the last events.

Choose a member with the arrow keys. Enter shows what the member does, and why.
The key e explains the last change of the leader, ? shows the help, and q quits.
The view changes nothing in the cluster.`,
		RunE: func(c *cobra.Command, _ []string) error {
			if !a.InTerminal || !a.OutTerminal {
				return usageErrorf("pgvigil top needs a terminal. Without a terminal, run pgvigil list -w")
			}
			client, err := a.watchingClient()
			if err != nil {
				return err
			}
			view := &top.View{Source: &topSource{watcher: rest.NewWatcher(client)}, In: a.In, Out: a.Out, Environ: a.Environ}
			return view.Run(c.Context())
		},
	}
}

// topSource asks the supervisors for package top.
type topSource struct {
	mu      sync.Mutex // a client serves one request at a time
	watcher *rest.Watcher
	// clients contains the clients of all members, by their names.
	clients map[string]*rest.Client
	// epoch is the epoch whose leader accepts writes since a time.
	epoch cluster.Epoch
	since time.Time
}

// Look implements top.Source.
func (t *topSource) Look(ctx context.Context) (top.Snapshot, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, clients, err := t.watcher.FindMembers(ctx)
	if err != nil {
		return top.Snapshot{}, err
	}
	t.clients = clients
	others := maps.Clone(clients)
	delete(others, first.Self.Name)
	answers := rest.AskAll[api.Status](ctx, others, "/v1/status")
	answers[first.Self.Name] = first
	s := newestStatus(answers)
	snap := top.Snapshot{
		At: time.Now(), Cluster: makePrintable(s.Cluster.Name), Epoch: uint64(s.Cluster.Epoch),
		Leader: makePrintable(s.Cluster.Leader), Since: t.leaderSince(ctx, s),
		Commits: "commits wait for no standby",
	}
	if q := s.Cluster.Quorum; q != nil && q.K > 0 {
		snap.Commits = "a commit waits for " + makePrintable(neededStandbys(q))
	}
	leader := answers[s.Cluster.Leader]
	if leader != nil && leader.Self.Postgres != nil {
		snap.WAL, _ = api.ParseLSN(leader.Self.Postgres.LSN)
		if h := leader.Self.Hold; h.Valid && !h.Indefinite {
			snap.Lease = fmt.Sprintf("%.1f s of the lease left", h.SecondsLeft)
		}
	}
	for _, m := range s.Members {
		snap.Members = append(snap.Members, topMember(s, m, answers[m.Name], leader))
	}
	for _, text := range openProblems(s, answers) {
		snap.Problems = append(snap.Problems, makePrintable(text))
	}
	answering := maps.Clone(clients)
	maps.DeleteFunc(answering, func(name string, _ *rest.Client) bool { return answers[name] == nil })
	for _, e := range rest.MergeEvents(rest.AskAll[api.EventList](ctx, answering, "/v1/events")) {
		snap.Events = append(snap.Events, top.Event{At: e.At, Text: makePrintable(e.Text)})
	}
	return snap, nil
}

// newestStatus returns the answer of the member that knows the newest epoch. If several members
// know it, the DCS answered this member last.
func newestStatus(answers map[string]*api.Status) *api.Status {
	var newest *api.Status
	for _, s := range answers {
		if newest == nil || cmp.Or(cmp.Compare(s.Cluster.Epoch, newest.Cluster.Epoch), cmp.Compare(dcsAge(newest), dcsAge(s)),
			strings.Compare(newest.Self.Name, s.Self.Name)) > 0 {
			newest = s
		}
	}
	return newest
}

// dcsAge returns the age of what a member knows from the DCS, in multiples of its ttl.
func dcsAge(s *api.Status) int {
	if s.Self.DCSAgeSeconds == nil {
		return 1 << 30
	}
	return int(*s.Self.DCSAgeSeconds / max(1, s.Self.TTLSeconds))
}

// leaderSince returns when the leader opened its PostgreSQL for writes. It asks once for each
// epoch.
func (t *topSource) leaderSince(ctx context.Context, s *api.Status) time.Time {
	if t.epoch == s.Cluster.Epoch || s.Cluster.Leader == "" {
		return t.since
	}
	t.since = time.Time{}
	var h api.HistoryList
	if err := t.watcher.Get(ctx, "/v1/history", &h); err != nil || len(h.History) == 0 {
		return t.since
	}
	last := h.History[len(h.History)-1]
	if at, err := time.Parse(time.RFC3339Nano, last.At); err == nil && last.Epoch == s.Cluster.Epoch {
		t.epoch, t.since = last.Epoch, at
	}
	return t.since
}

// topMember describes a member. What the member itself and the leader say is newer than the
// member's record in the DCS.
func topMember(s *api.Status, m api.Member, own, leader *api.Status) top.Member {
	out := top.Member{
		Name: makePrintable(m.Name), Role: makePrintable(m.Role), State: makePrintable(describeState(m)), Answers: own != nil,
		Timeline: uint32(m.Timeline), LSN: makePrintable(m.LSN), Lag: m.ReplayLag,
	}
	if s.Cluster.Quorum != nil {
		out.Sync = describeSync(s, m)
	}
	if own == nil {
		return out
	}
	if p := own.Self.Postgres; p != nil {
		out.Timeline, out.LSN = uint32(p.Timeline), makePrintable(p.LSN)
	}
	if j := own.Self.Job; j != nil {
		out.State = makePrintable(describeJob(j))
	}
	for _, p := range own.Plugins {
		if p.Kind == status.KindRouter {
			out.Routers++
			if p.Up && p.Healthy {
				out.RoutersUp++
			}
		}
	}
	if leader != nil && leader.Self.Postgres != nil {
		out.Lag = cmp.Or(replayLag(leader.Self.Postgres, m.Name), out.Lag)
	}
	return out
}

// describeJob returns the name of a job, with its progress if that is known.
func describeJob(j *api.Job) string {
	if j.Total > 0 {
		return fmt.Sprintf("%s %d%%", j.Kind, min(100, j.Done*100/j.Total))
	}
	return j.Kind
}

// replayLag returns how many bytes of its WAL a standby has not replayed, as the primary sees it.
// It returns nil if the standby does not stream.
func replayLag(p *api.Postgres, standby string) *uint64 {
	end, ok := api.ParseLSN(p.LSN)
	for _, sender := range p.Senders {
		if replayed, known := api.ParseLSN(sender.Replay); ok && known && sender.Member == standby {
			lag := end - min(end, replayed)
			return &lag
		}
	}
	return nil
}

// openProblems returns the sentences that pgvigil list prints about problems, for all members that
// answer.
func openProblems(s *api.Status, answers map[string]*api.Status) []string {
	all := append(noticeLines(s), clusterProblems(s)...)
	for _, m := range s.Members {
		if answers[m.Name] == nil {
			all = append(all, m.Name+": its supervisor does not answer at "+m.API)
		}
	}
	all = append(append(all, memberMessages(s)...), hostWarnings(s)...)
	for _, m := range s.Members {
		if own := answers[m.Name]; own != nil {
			all = append(all, pluginProblems(own)...)
		}
	}
	return all
}

// Describe implements top.Source.
func (t *topSource) Describe(ctx context.Context, member string) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.clients[member]
	if c == nil {
		return "", fmt.Errorf("the supervisor of %s cannot be asked", member)
	}
	var why api.Why
	if err := c.Get(ctx, "/v1/why", &why); err != nil {
		return "", err
	}
	text := describeDecision(why) + "\nBefore:\n"
	for _, d := range slices.Backward(why.Recent) {
		when := d.At
		if at, err := time.Parse(time.RFC3339Nano, d.At); err == nil {
			when = terminal.FormatTime(at)
		}
		text += makePrintable(fmt.Sprintf("%s %s %s", when, d.Rule, d.Sentence)) + "\n"
	}
	return text, nil
}

// Explain implements top.Source.
func (t *topSource) Explain(ctx context.Context) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var e api.Explanation
	err := t.watcher.Get(ctx, "/v1/explain", &e)
	return makeLinesPrintable(e.String()), err
}
