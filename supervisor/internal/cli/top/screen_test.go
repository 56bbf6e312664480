// SPDX-License-Identifier: Apache-2.0

package top

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// noon is the time at which the frames are taken, in local time.
var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.Local)

func lag(n uint64) *uint64 { return &n }

func healthy() Snapshot {
	return Snapshot{
		At: noon, Cluster: "demo", Epoch: 7, Leader: "mdw", Since: noon.Add(-3 * time.Hour), Lease: "2.4 s of the lease left",
		Commits: "a commit waits for any 1 of standby, standby1",
		WAL:     50 << 20,
		Members: []Member{
			{Name: "mdw", Role: "leader", State: "running", Answers: true, Timeline: 3, LSN: "0/3000148", Routers: 2, RoutersUp: 2},
			{Name: "standby", Role: "replica", State: "streaming", Answers: true, Timeline: 3, LSN: "0/3000148", Lag: lag(0), Sync: "quorum", Routers: 2, RoutersUp: 2},
			{Name: "standby1", Role: "replica", State: "streaming, restart pending", Answers: true, Timeline: 3, LSN: "0/2000000", Lag: lag(16 << 20), Sync: "quorum"},
		},
		Events: []Event{
			{noon.Add(-26 * time.Hour), "standby1 copies the data of mdw"},
			{noon.Add(-3 * time.Hour), "mdw accepts writes"},
		},
	}
}

func troubled() Snapshot {
	s := healthy()
	s.At, s.Leader, s.Epoch = noon.Add(time.Second), "", 8
	s.Members[0] = Member{Name: "mdw", Role: "primary", State: "unknown"}
	s.Members[1].RoutersUp, s.Members[1].State = 1, "clone 42%"
	for _, name := range []string{"mdw", "standby", "standby1"} {
		s.Problems = append(s.Problems, name+": the disk is full", name+": the certificate ends soon", name+": the clock is wrong")
	}
	return s
}

// view returns a model in a window, after some messages.
func view(width, height int, messages ...tea.Msg) *model {
	m := newModel(nil, nil) //nolint:staticcheck // nothing is asked here
	m.Update(tea.WindowSizeMsg{Width: width, Height: height})
	for _, message := range messages {
		m.Update(message)
	}
	return m
}

func key(text string) tea.KeyPressMsg { return tea.KeyPressMsg{Code: rune(text[0]), Text: text} }

func TestFrames(t *testing.T) {
	fine, bad := looked{healthy(), nil, noon}, looked{troubled(), nil, noon.Add(time.Second)}
	silent := looked{err: errors.New("10.0.0.1:8008 refuses connections\n10.0.0.2:8008 cannot be reached"), at: noon.Add(9 * time.Second)}
	story := "standby replaced mdw, because the host of mdw was lost.\n" + strings.Repeat("One sentence follows the other. ", 80)
	for name, m := range map[string]*model{
		"healthy":  view(80, 24, fine),
		"troubled": view(80, 24, fine, bad),
		"wide":     view(132, 40, fine, bad),
		"silent":   view(80, 24, fine, silent),
		"never":    view(80, 24, silent),
		"waiting":  view(80, 24),
		"smallest": view(terminal.MinWidth, terminal.MinHeight, fine),
		"help":     view(80, 24, fine, key("?")),
		"story":    view(80, 24, fine, key("e"), written{leaderPage, "mdw", story}, key("j"), key("j")),
	} {
		t.Run(name, func(t *testing.T) {
			lines := strings.Split(m.frame(), "\n")
			if len(lines) != m.height {
				t.Errorf("%d lines in a window of %d", len(lines), m.height)
			}
			for i, line := range lines {
				if width := ansi.StringWidth(line); width > m.width {
					t.Errorf("line %d is %d wide: %q", i+1, width, line)
				}
				lines[i] = strings.TrimRight(ansi.Strip(line), " ")
			}
			golden.Compare(t, filepath.Join("testdata", name+".txt"), strings.Join(lines, "\n")+"\n")
		})
	}
}

// TestAnyWindow ensures that no size of the window and no order of the keys breaks the view.
func TestAnyWindow(t *testing.T) {
	m := view(0, 0, looked{troubled(), nil, noon})
	for _, size := range [][2]int{{1, 1}, {80, 3}, {60, 20}, {200, 100}, {10, 50}} {
		m.Update(tea.WindowSizeMsg{Width: size[0], Height: size[1]})
		for _, k := range []string{"j", "j", "j", "j", "?", "j", "j", "k", "?", "k", "e", "j", "e"} {
			m.Update(key(k))
			if lines := strings.Count(m.frame(), "\n") + 1; lines > size[1] {
				t.Errorf("%d lines in a window of %d", lines, size[1])
			}
		}
	}
}

func TestSelection(t *testing.T) {
	m := view(80, 24, looked{healthy(), nil, noon})
	moved := healthy()
	moved.Leader = "standby"
	m.Update(looked{moved, nil, noon})
	if got := m.selectedMember(); got != "standby" {
		t.Errorf("selected: %s, want the leader", got)
	}
	m.Update(key("j"))
	m.Update(key("j"))
	moved.Members = moved.Members[1:]
	m.Update(looked{moved, nil, noon})
	if got := m.selectedMember(); got != "standby1" {
		t.Errorf("selected: %s, want what the user selected", got)
	}
}
