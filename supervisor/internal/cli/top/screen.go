// SPDX-License-Identifier: Apache-2.0

package top

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
)

// frame returns the whole screen.
func (m *model) frame() string {
	lines := m.headerLines()
	footer := []string{terminal.Dim(" ↑ ↓ choose a member   enter what it does and why   e why the leader changed")}
	if m.page == overview {
		lines = append(lines, m.memberLines()...)
		lines = append(lines, m.commitLines()...)
		lines = append(lines, m.newsLines(m.height-len(lines)-3)...)
	} else {
		text := m.pageLines()
		m.scrolled = max(0, min(m.scrolled, len(text)-max(1, m.height-len(lines)-2)))
		lines = append(lines, text[m.scrolled:]...)
		footer[0] = terminal.Dim(" ↑ ↓ scroll   esc back")
	}
	footer = append(footer, terminal.Dim(" ? help   q quit"))
	return terminal.Frame(lines, footer, m.width, m.height)
}

func (m *model) headerLines() []string {
	title := " " + terminal.Strong(terminal.Accent("pgvigil top"))
	if m.snap.Cluster != "" {
		title += fmt.Sprintf("  %s · epoch %d · %s", m.snap.Cluster, m.snap.Epoch, terminal.FormatTime(m.snap.At))
	}
	return []string{title, " " + m.standing(), ""}
}

// standing says who leads. If no supervisor answers, it says for how long.
func (m *model) standing() string {
	s := m.snap
	switch {
	case m.failure != nil:
		text := terminal.Strong(terminal.Bad("no supervisor answers")) + "; pgvigil goes on trying"
		if s.Cluster != "" {
			text += fmt.Sprintf(". The table is %s old", age(m.silent))
		}
		return text
	case s.Cluster == "":
		return "asking the supervisors"
	case s.Leader == "":
		return terminal.Strong(terminal.Bad("nobody leads")) + ", as far as the members that answer know"
	}
	text := terminal.Strong(terminal.Good(s.Leader)) + " leads"
	if !s.Since.IsZero() {
		text += fmt.Sprintf(" since %s (%s)", s.Since.Local().Format("2006-01-02 15:04:05"), age(s.At.Sub(s.Since)))
	}
	if s.Lease != "" {
		text += " · " + s.Lease
	}
	return text
}

// age formats a duration with one unit.
func age(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", max(0, int(d.Seconds())))
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}

// memberColumns are the columns of the table of members. A row is 79 characters wide.
var memberColumns = terminal.Columns{15, 8, 18, 4, 12, 8, 7, 7}

func (m *model) memberLines() []string {
	if m.snap.Cluster == "" {
		return nil
	}
	lines := []string{terminal.Dim(memberColumns.Row("  member", "role", "state", "tl", "lsn", "lag", "sync", "routers"))}
	for i, member := range m.snap.Members {
		mark := "  "
		if i == m.selected {
			mark = terminal.Accent("▸ ")
		}
		lines = append(lines, memberColumns.Row(mark+member.Name, member.role(), member.state(), member.timeline(), member.LSN,
			member.lag(), member.Sync, member.routers()))
	}
	return append(lines, "")
}

func (m Member) role() string {
	switch m.Role {
	case "leader":
		return terminal.Strong(terminal.Good(m.Role))
	case "primary":
		return terminal.Strong(terminal.Bad(m.Role))
	}
	return m.Role
}

func (m Member) state() string {
	state := terminal.FitWidth(m.State, memberColumns[2]-1)
	switch {
	case !m.Answers:
		return terminal.Bad("no supervisor")
	case m.State == "running" || m.State == "streaming":
		return state
	}
	return terminal.Warn(state)
}

func (m Member) timeline() string {
	if m.Timeline == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(m.Timeline), 10)
}

func (m Member) lag() string {
	if m.Lag == nil {
		return ""
	}
	return terminal.FormatBytes(*m.Lag)
}

func (m Member) routers() string {
	text := fmt.Sprintf("%d/%d", m.RoutersUp, m.Routers)
	switch {
	case m.Routers == 0:
		return ""
	case m.RoutersUp < m.Routers:
		return terminal.Bad(text)
	}
	return terminal.Good(text)
}

// commitLines says how much the leader writes, and what a commit waits for.
func (m *model) commitLines() []string {
	if m.snap.Cluster == "" {
		return nil
	}
	rate := terminal.FormatBytes(uint64(max(0, m.wal.PerSecond()))) + "/s"
	return []string{
		" WAL " + terminal.Strong(terminal.FitWidth(rate, 10)) + terminal.Accent(m.wal.Bars(max(0, m.width-17))),
		" " + m.snap.Commits,
		"",
	}
}

// newsLines returns the problems and the last events, as many as there is room for. The problems
// get at most half of the room, unless there are few events.
func (m *model) newsLines(room int) []string {
	problems := m.snap.Problems
	switch {
	case m.failure != nil:
		problems = strings.Split(m.failure.Error(), "\n")
	case m.snap.Cluster == "":
		return nil
	}
	most := max(1, room-3-min(len(m.snap.Events), room/2))
	lines := []string{terminal.Dim(" problems")}
	for i, text := range problems {
		if i == most-1 && len(problems) > most {
			lines = append(lines, fmt.Sprintf(" and %d more: pgvigil list", len(problems)-i))
			break
		}
		lines = append(lines, " "+terminal.Warn(text))
	}
	if len(problems) == 0 {
		lines = append(lines, " "+terminal.Good("none"))
	}
	events := m.snap.Events
	if len(events) > 0 {
		lines = append(lines, "", terminal.Dim(" what happened"))
	}
	for _, e := range events[max(0, len(events)-max(0, room-len(lines))):] {
		lines = append(lines, " "+m.formatTime(e.At)+" "+e.Text)
	}
	return lines
}

// formatTime formats the time of an event, with its day if that was not today.
func (m *model) formatTime(at time.Time) string {
	if at.Local().Format(time.DateOnly) == m.snap.At.Local().Format(time.DateOnly) {
		return terminal.FormatTime(at)
	}
	return at.Local().Format("Jan 02 15:04")
}

// pageLines returns the lines of a page with text, broken at the width of the window.
func (m *model) pageLines() []string {
	text := m.text
	if m.page == helpPage {
		text = help
	}
	text = ansi.Wrap(cmp.Or(text, "asking the supervisors"), max(1, m.width-2), "")
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for i, line := range lines {
		lines[i] = " " + line
	}
	return lines
}

const help = `The table shows each member, as its own supervisor or the DCS describes it.

lag      WAL of the leader that the member has not replayed
sync     whether commits wait for this standby: for each one (sync), for some
         of them (quorum), or not at all (async)
routers  how many of the routers on this host work, such as HAProxy

↑ ↓ j k  choose a member, or scroll a text
enter    what the member does now: the rule, its conditions and the plan
e        why the leader changed last, and what that meant for clients
esc      back to the table
q        quit

This view changes nothing. pgvigil --help lists the commands that do.`
