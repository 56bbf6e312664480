// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"fmt"
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
)

const (
	// eventLines is the number of lines for what the user did. A window with at least tall lines
	// has moreEventLines of them.
	eventLines, moreEventLines, tall = 2, 5, 30
)

// renderFrame returns the whole screen.
func (m *model) renderFrame() string {
	lines := m.headerLines()
	if m.help {
		lines = append(lines, helpLines()...)
	} else {
		lines = append(lines, m.nodeLines()...)
		lines = append(lines, m.writeLines()...)
		lines = append(lines, m.storyLines(m.height-len(lines)-3)...)
	}
	return terminal.Frame(lines, m.footerLines(), m.width, m.height)
}

func (m *model) headerLines() []string {
	leader := m.snap.leader
	if leader == "" {
		leader = terminal.Bad("nobody")
	}
	return []string{
		" " + terminal.Strong(terminal.Accent("pgvigil demo")) + "  " + terminal.Dim(m.title),
		fmt.Sprintf(" epoch %d · %s leads · %s", m.snap.epoch, leader, violationText(m.snap.violations)),
		"",
	}
}

func (m *model) nodeLines() []string {
	lines := []string{
		terminal.Dim(nodeColumns.Row("    node", "role", "state", "tl", "lsn", "lag", "postgres", "superv.", "etcd")),
	}
	for i, n := range m.snap.nodes {
		lines = append(lines, m.nodeLine(i, n))
	}
	return append(lines, "")
}

// nodeColumns are the columns of the table of nodes. A row is 79 characters wide.
var nodeColumns = terminal.Columns{11, 8, 17, 4, 11, 7, 9, 8, 4}

func (m *model) nodeLine(i int, n nodeView) string {
	mark := "  "
	if i == m.selected {
		mark = terminal.Accent("▸ ")
	}
	role := terminal.FitWidth(n.role, 7)
	if n.role == "leader" {
		role = terminal.Strong(terminal.Good(role))
	}
	return nodeColumns.Row(
		mark+strconv.Itoa(i+1)+" "+n.name,
		role,
		stateText(n),
		formatNumber(n.timeline),
		n.lsn,
		lagText(n),
		upText(n.postgres),
		upText(n.supervisor),
		upText(n.etcd),
	)
}

// stateText returns the state of a node, or the job that it does.
func stateText(n nodeView) string {
	switch {
	case !n.supervisor && !n.postgres:
		return terminal.Bad("down")
	case !n.supervisor:
		return terminal.Warn("no supervisor")
	case !n.answers:
		return terminal.Warn("no answer")
	case n.job != "":
		return terminal.Warn(n.job)
	case n.state == "running" || n.state == "streaming":
		return n.state
	}
	return terminal.Warn(n.state)
}

func upText(yes bool) string {
	if yes {
		return terminal.Good("up")
	}
	return terminal.Bad("down")
}

func formatNumber(n uint32) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(n), 10)
}

// lagText says how far a standby is behind.
func lagText(n nodeView) string {
	if n.lag == nil || !n.answers {
		return ""
	}
	return terminal.FormatBytes(*n.lag)
}

func (m *model) writeLines() []string {
	rate := fmt.Sprintf("%4.0f/s", m.writeRate.PerSecond())
	now := terminal.Good("acknowledged just now")
	if m.snap.quiet > harmlessGap {
		now = terminal.Bad(fmt.Sprintf("none acknowledged for %.1f s", m.snap.quiet.Seconds()))
	}
	return []string{
		" writes " + terminal.Strong(rate) + " " + terminal.Accent(m.writeRate.Bars(max(0, m.width-46))) + " " + now,
		fmt.Sprintf(
			" %d acknowledged, %d with unknown result, %d failed",
			m.snap.acknowledged,
			m.snap.unknown,
			m.snap.failed,
		),
		" longest gap since your last action " + terminal.Strong(fmt.Sprintf("%d ms", m.snap.gap.Milliseconds())),
		"",
	}
}

func violationText(violations []string) string {
	if len(violations) == 0 {
		return terminal.Good("never two writable primaries")
	}
	return terminal.Strong(terminal.Bad(violations[0]))
}

// storyLines returns the last events and decisions, as many as there is room for.
func (m *model) storyLines(room int) []string {
	lines := []string{terminal.Dim(" what you did")}
	count := eventLines
	if m.height >= tall {
		count = moreEventLines
	}
	events := m.events[max(0, len(m.events)-count):]
	for _, e := range events {
		lines = append(lines, " "+terminal.FormatTime(e.at)+" "+e.text)
	}
	if len(events) == 0 {
		lines = append(lines, terminal.Dim(" nothing yet; for example, press p"))
	}
	lines = append(lines, "", terminal.Dim(" what the supervisors decided"))
	for _, d := range newestDecisions(m.snap.decisions, max(0, room-len(lines))) {
		lines = append(
			lines,
			fmt.Sprintf(" %s %s %s %s", terminal.FormatTime(d.at), d.node, terminal.Accent(terminal.FitWidth(d.rule, 5)), d.sentence),
		)
	}
	return lines
}

func (m *model) footerLines() []string {
	return []string{
		terminal.Dim(terminal.FitWidth(" 1 2 3 choose a node; then: p kill postmaster  s kill supervisor  h kill node", m.width)),
		terminal.Dim(terminal.FitWidth(" b start again  w switch over to it       ? help  q quit and remove everything", m.width)),
	}
}

func helpLines() []string {
	lines := []string{
		" Three nodes run on this machine. Each node has PostgreSQL, a supervisor and",
		" a member of etcd. Clients write to the primary. Choose a node with 1, 2, 3",
		" or the arrow keys. Then press one of these keys:",
		"",
	}
	for _, d := range nodeActions() {
		lines = append(lines, "   "+terminal.Strong(d.key)+"   "+d.help)
	}
	return append(lines, "",
		" The gap is the longest time in which one client had no acknowledged write,",
		" since your last action. `pgvigil why` shows the decisions in the same words.",
		"", " ? closes this help.")
}
