// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

func (a *App) listCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "list", Aliases: []string{"topology", "status"},
		Short: "Show the members of the cluster",
		Long: `Shows the members of the cluster, as the supervisor that answers sees them.

With --check, the exit code shows the state of the cluster. 0 means that no
problem was found. 3 means that there is a problem, for example that no standby
could take over. 4 means that clients cannot write, or that the supervisor
cannot tell whether they can.

-o nagios does the same check for Nagios, Icinga and similar systems. It prints
one line with figures, and the exit code is 0 (OK), 1 (WARNING), 2 (CRITICAL) or
3 (UNKNOWN).`,
	}
	f := addOutputFlag(c, "table", "wide", "json", "jsonl", "yaml", "nagios")
	watch := c.Flags().BoolP("watch", "w", false, "show the members again and again, until you press Ctrl-C")
	interval := c.Flags().DurationP("interval", "n", 2*time.Second, "with --watch: time between two updates")
	check := c.Flags().Bool("check", false, "set the exit code according to the state of the cluster")
	warning := c.Flags().String("warning", "", "with -o nagios: warn if a standby is farther behind than this, such as 64MB")
	critical := c.Flags().String("critical", "", "with -o nagios: report CRITICAL if a standby is farther behind than this")
	c.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		if err = explainFlagError(c, err); f.value == "nagios" {
			return a.tellNagios(nagiosUnknown, err.Error(), "")
		}
		return err
	})
	c.Args = func(_ *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		if _, err := strconv.ParseFloat(args[0], 64); *watch && err == nil {
			return usageErrorf("unexpected argument %q: to set the interval, write -w -n %ss", args[0], args[0])
		}
		return usageErrorf("unexpected argument %q: pgvigil list shows the cluster of this host. To see another cluster, "+
			"run pgvigil list --endpoint URL", args[0])
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		switch {
		case f.value == "nagios" && *watch:
			return usageErrorf("-o nagios checks the cluster once: leave out --watch")
		case f.value == "nagios":
			return a.checkForNagios(c.Context(), *warning, *critical)
		case *warning != "" || *critical != "":
			return usageErrorf("--warning and --critical work only with -o nagios")
		}
		connect := a.readingClient
		if *check {
			connect = a.supervisorClient // a host whose supervisor is down must not pass the check
		}
		client, err := connect()
		if err != nil {
			return err
		}
		if *watch {
			return a.watchCluster(c.Context(), client, f, *interval)
		}
		s, err := client.Status(c.Context())
		if err != nil {
			return err
		}
		if err := a.showCluster(a.Out, s, f); err != nil || !*check {
			return err
		}
		return checkError(s.Judge())
	}
	return c
}

// watchCluster shows the cluster again and again until the context ends. On a terminal, each view
// replaces the previous one.
func (a *App) watchCluster(ctx context.Context, client *rest.Client, f *format, interval time.Duration) error {
	if interval < 100*time.Millisecond {
		return usageErrorf("interval %s: must be at least 100ms", interval)
	}
	for {
		if err := a.showOnce(ctx, client, f); err != nil {
			return err
		}
		if !sleep.WithContext(ctx, interval) {
			return nil
		}
	}
}

// showOnce shows the cluster. If no supervisor answers, showOnce prints the reason and returns no
// error, so that watching continues.
func (a *App) showOnce(ctx context.Context, client *rest.Client, f *format) error {
	var page strings.Builder
	s, err := client.Status(ctx)
	switch {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		fmt.Fprintln(a.Err, "pgvigil: "+err.Error())
		return nil
	}
	if err := a.showCluster(&page, s, f); err != nil {
		return err
	}
	switch {
	case !f.isText():
		return printf(a.Out, "%s", page.String())
	case a.OutTerminal:
		return printf(a.Out, "\x1b[H\x1b[2J%s", page.String())
	}
	return printf(a.Out, "%s\n", page.String())
}

// showCluster writes the cluster in the chosen format.
func (a *App) showCluster(w io.Writer, s *api.Status, f *format) error {
	t := memberTable(s, f.value == "wide")
	t.colour = a.useColour()
	var quorum []string
	if line := quorumLine(s); line != "" {
		quorum = []string{"", line}
	}
	below := slices.Concat(quorum, clusterProblems(s), memberMessages(s), hostWarnings(s), pluginProblems(s), routersOfOthers(s), plainTextWarnings(s))
	return f.write(w, s, asLines(headerLines(s)...)+t.String()+asLines(below...))
}

// plainTextWarnings says which services of the member that responds are not protected by TLS.
func plainTextWarnings(s *api.Status) []string {
	if len(s.Self.PlainText) == 0 {
		return nil
	}
	lines := []string{s.Self.Name + " uses no certificates for " + phrase.Join(s.Self.PlainText, "and") +
		": everybody on the network can read and change the traffic (docs/configuration.md, certificates)"}
	if sendsPlainPassword(s) {
		lines = append(lines, s.Self.Name+": a false server can ask this version of PostgreSQL for the password of the replication role "+
			"(docs/configuration.md, logins of the members)")
	}
	return lines
}

// sendsPlainPassword reports whether the PostgreSQL of the member that responds sends its password
// in plain text to a server that asks for it. Later versions refuse this.
func sendsPlainPassword(s *api.Status) bool {
	if s.Self.Postgres == nil || !slices.Contains(s.Self.PlainText, config.PlainReplication) {
		return false
	}
	version := s.Self.Postgres.ServerVersion
	return 0 < version && version < 16_00_00
}

func headerLines(s *api.Status) []string {
	first := "Cluster: " + s.Cluster.Name
	if s.Cluster.SystemID != "" {
		first += " (" + s.Cluster.SystemID + ")"
	}
	lines := append([]string{first + fmt.Sprintf("  epoch %d", s.Cluster.Epoch)}, noticeLines(s)...)
	return append(lines, "")
}

// noticeLines says what is unusual about the whole cluster, and which operations are under way.
func noticeLines(s *api.Status) []string {
	var lines []string
	switch v := s.Judge(); {
	case v.Has(health.PrimaryUnknown):
		lines = append(lines, "No primary is known to "+s.Self.Name)
	case v.Has(health.NoLeader):
		lines = append(lines, "No leader: the cluster accepts no writes")
	}
	switch {
	case s.Cluster.Dismantling != "":
		lines = append(lines, "Being dismantled: the members leave, the leader last. To cancel this, run pgvigil resume")
	case s.Cluster.Paused:
		lines = append(lines, "Paused: no automatic failover. To end the pause, run pgvigil resume")
	}
	for _, op := range s.Operations().Pending() {
		lines = append(lines, fmt.Sprintf("Operation: %s, %s", &op, op.State))
		if s.Procedure != nil && op.ID == s.Procedure.ID {
			lines[len(lines)-1] += ": " + op.Result
		}
	}
	for _, op := range s.Operations().Waiting() {
		lines = append(lines, fmt.Sprintf("Scheduled: %s, between %s and %s (%s)", &op, op.ScheduledAt, op.Until, op.ID))
	}
	if age := s.Self.DCSAgeSeconds; age == nil || *age > s.Self.TTLSeconds {
		lines = append(lines, "The DCS does not answer "+s.Self.Name+". The table shows the last known state")
	}
	return lines
}

func memberTable(s *api.Status, wide bool) *table {
	t := &table{
		head: []string{"Member", "Host", "Role", "State", "Epoch", "TL", "LSN", "Lag", "Tags"},
		right: map[string]bool{
			"Epoch":        true,
			"TL":           true,
			"LSN":          true,
			"Lag":          true,
			"Received lag": true,
			"Priority":     true,
		},
	}
	if s.Cluster.Quorum != nil {
		t.head = slices.Insert(t.head, 3, "Sync")
	}
	if wide {
		t.head = append(t.head, "Received lag", "Priority", "PostgreSQL", "Version", "Upstream", "API", "Job")
	}
	for _, m := range s.Members {
		cells := []string{
			m.Name, formatHost(m), describeRole(m), describeState(m),
			strconv.FormatUint(uint64(m.Epoch), 10), formatNonZero(m.Timeline), m.LSN,
			formatLag(m, m.ReplayLag), formatTags(m),
		}
		if s.Cluster.Quorum != nil {
			cells = slices.Insert(cells, 3, describeSync(s, m))
		}
		if wide {
			cells = append(
				cells,
				formatLag(m, m.ReceiveLag),
				strconv.Itoa(m.Priority),
				serverVersion(m.ServerVersion),
				m.Version,
				m.Upstream,
				m.API,
				m.Job,
			)
		}
		t.addRow(cells...)
	}
	t.rowColour = func(row int) string { return memberColour(s.Members[row]) }
	return t
}

func memberColour(m api.Member) string {
	switch {
	case m.Stale || m.Role == "primary":
		return red
	case m.Role == "leader":
		return green
	}
	return ""
}

func formatHost(m api.Member) string {
	if m.Port == 5432 || m.Port == 0 {
		return m.Host
	}
	return m.Host + ":" + strconv.Itoa(int(m.Port))
}

func describeRole(m api.Member) string {
	if m.Foreign {
		return "Other cluster"
	}
	switch m.Role {
	case "leader":
		return "Leader"
	case "replica":
		return "Replica"
	case "primary":
		return "Primary (not leading)"
	}
	return m.Role
}

func describeState(m api.Member) string {
	text := m.State
	for _, more := range []struct {
		holds bool
		text  string
	}{{m.Detached, "detached"}, {m.Lacking, "catching up"}, {m.Closed, "closed"}, {len(m.PendingRestart) > 0, "restart pending"}} {
		if more.holds {
			text += ", " + more.text
		}
	}
	return text
}

func formatNonZero[T ~uint32](n T) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(n), 10)
}

func formatLag(m api.Member, bytes *uint64) string {
	switch {
	case m.Role == "leader":
		return ""
	case bytes == nil:
		return "unknown"
	}
	return formatSize(*bytes)
}

// formatTags formats the tags of a member. A tag that is "true" is shown by its name only.
func formatTags(m api.Member) string {
	all := maps.Clone(m.Tags)
	if all == nil {
		all = map[string]string{}
	}
	if m.NoFailover {
		all["nofailover"] = "true"
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if all[name] == "true" {
			out = append(out, name)
		} else {
			out = append(out, name+"="+all[name])
		}
	}
	return strings.Join(out, " ")
}

// serverVersion formats 170002 as "17.2".
func serverVersion(v uint32) string {
	if v == 0 {
		return ""
	}
	return fmt.Sprintf("%d.%d", v/10000, v%10000)
}

// memberMessages returns the messages of the members, and the settings that wait for a restart.
// Each begins with the name of the member.
func memberMessages(s *api.Status) []string {
	var all []string
	for _, m := range s.Members {
		texts := []string{m.Message}
		switch {
		case m.Stale:
			texts[0] = "no report from this member's supervisor for a long time. If the member will not come back, run pgvigil forget " + m.Name
		case len(m.PendingRestart) > 0:
			texts = append(texts, "restart pending for "+strings.Join(m.PendingRestart, ", "))
		}
		if !m.Stale && len(m.DifferingSettings) > 0 {
			texts = append(texts, "its configuration file differs from the leader's in "+shortList(m.DifferingSettings))
		}
		if !m.Stale && len(m.OwnParameters) > 0 {
			texts = append(texts, ownParametersText(m.OwnParameters))
		}
		for _, text := range texts {
			if text != "" {
				all = append(all, m.Name+": "+text)
			}
		}
	}
	return all
}

// hostWarnings returns the warnings of all hosts. Each begins with the name of the member.
func hostWarnings(s *api.Status) []string {
	var all []string
	for _, text := range s.Self.Warnings {
		all = append(all, s.Self.Name+": "+text)
	}
	for _, m := range s.Members {
		if m.Name == s.Self.Name {
			continue // the record may be older than Self
		}
		for _, text := range m.Warnings {
			all = append(all, m.Name+": "+text)
		}
	}
	return all
}

// pluginProblems returns the problems of the plugins of the supervisor that answered.
func pluginProblems(s *api.Status) []string {
	var all []string
	for _, p := range s.Plugins {
		texts := []string{p.Remark}
		if !p.Healthy {
			texts = append(texts, p.Message)
		}
		for _, text := range texts {
			if text != "" {
				all = append(all, s.Self.Name+", plugin "+p.Name+": "+text)
			}
		}
	}
	return all
}

// clusterProblems returns the findings that neither the table nor the other lines show.
func clusterProblems(s *api.Status) []string {
	var all []string
	for _, f := range s.Judge().With(health.CommitsWait, health.NoRoute, health.NoReplacement, health.DCSServerDown) {
		all = append(all, f.Sentence)
	}
	return all
}

// routersOfOthers returns the problems of the routers on the other hosts.
func routersOfOthers(s *api.Status) []string {
	var all []string
	for _, f := range s.Judge().With(health.PluginFails) {
		if f.Member != s.Self.Name {
			all = append(all, f.Sentence)
		}
	}
	return all
}

// checkError returns the error with which list --check ends. It names all problems of the cluster.
func checkError(v health.Verdict) error {
	switch v.Severity {
	case health.OK:
		return nil
	case health.Warning:
		return codedErrorf(ExitDegraded, "%s", v.Problems())
	}
	return codedErrorf(ExitNoLeader, "%s", v.Problems())
}
