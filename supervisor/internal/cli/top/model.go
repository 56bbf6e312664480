// SPDX-License-Identifier: Apache-2.0

package top

import (
	"context"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
)

// lookInterval is the time between two snapshots.
const lookInterval = time.Second

// page is what the view shows.
type page int

const (
	overview page = iota
	memberPage
	leaderPage
	helpPage
)

// model is the view. Only the goroutine of package tea uses it.
type model struct {
	ctx    context.Context
	source Source

	width, height int
	snap          Snapshot
	// failure says why no supervisor answers. answered is when the last one answered, or when the
	// first attempt ended. silent is the time since then.
	failure  error
	answered time.Time
	silent   time.Duration
	wal      terminal.Rate

	// selected is the index of the selected member. selectedByUser says that the user selected it.
	selected       int
	selectedByUser bool

	page page
	// text is the text of a page that the source writes. scrolled is the number of lines above the
	// window.
	text     string
	scrolled int
}

func newModel(ctx context.Context, source Source) *model {
	return &model{ctx: ctx, source: source}
}

// The messages that the model receives.
type (
	looked struct {
		snap Snapshot
		err  error
		at   time.Time
	}
	// written is the text of a page about a member. The member is empty for other pages.
	written struct {
		page   page
		member string
		text   string
	}
	nextLook struct{}
)

// Init takes the first snapshot.
func (m *model) Init() tea.Cmd { return m.look }

func (m *model) look() tea.Msg {
	snap, err := m.source.Look(m.ctx)
	return looked{snap, err, time.Now()}
}

// Update handles a key, a snapshot, or the text of a page.
func (m *model) Update(message tea.Msg) (tea.Model, tea.Cmd) {
	switch message := message.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = message.Width, message.Height
	case tea.KeyPressMsg:
		return m, m.handleKey(message.String())
	case looked:
		m.take(message)
		return m, tea.Tick(lookInterval, func(time.Time) tea.Msg { return nextLook{} })
	case nextLook:
		return m, tea.Batch(m.look, m.write())
	case written:
		if message.page == m.page && message.member == m.selectedMember() {
			m.text = message.text
		}
	}
	return m, nil
}

// take takes a snapshot. If no supervisor answers, the last snapshot stays.
func (m *model) take(l looked) {
	m.failure = l.err
	if l.err == nil || m.answered.IsZero() {
		m.answered = l.at
	}
	m.silent = l.at.Sub(m.answered)
	if l.err != nil {
		return
	}
	if l.snap.WAL != 0 {
		m.wal.Add(l.snap.At, int(l.snap.WAL)) //nolint:gosec // no cluster writes 2^63 bytes
	}
	chosen := m.selectedMember()
	m.snap = l.snap
	if !m.selectedByUser || chosen == "" {
		chosen = m.snap.Leader
	}
	for i, member := range m.snap.Members {
		if member.Name == chosen {
			m.selected = i
		}
	}
	m.selected = max(0, min(m.selected, len(m.snap.Members)-1))
}

func (m *model) selectedMember() string {
	if m.selected >= len(m.snap.Members) {
		return ""
	}
	return m.snap.Members[m.selected].Name
}

// write asks the source for the text of the page.
func (m *model) write() tea.Cmd {
	shown, member := m.page, m.selectedMember()
	if shown != memberPage && shown != leaderPage {
		return nil
	}
	return func() tea.Msg {
		var text string
		var err error
		if shown == memberPage {
			text, err = m.source.Describe(m.ctx, member)
		} else {
			text, err = m.source.Explain(m.ctx)
		}
		if err != nil {
			text = err.Error()
		}
		return written{shown, member, text}
	}
}

func (m *model) handleKey(key string) tea.Cmd {
	switch key {
	case "q", "ctrl+c":
		return tea.Quit
	case "?":
		return m.open(helpPage)
	case "e":
		return m.open(leaderPage)
	case "enter":
		return m.open(memberPage)
	case "esc", "backspace", "left":
		return m.open(overview)
	case "up", "k":
		return m.move(-1)
	case "down", "j":
		return m.move(1)
	case "pgup":
		return m.move(-m.height / 2)
	case "pgdown", "space":
		return m.move(m.height / 2)
	}
	return nil
}

// open opens a page. If the page is open already, open closes it.
func (m *model) open(p page) tea.Cmd {
	if p == m.page {
		p = overview
	}
	m.page, m.text, m.scrolled = p, "", 0
	return m.write()
}

// move selects another member. On a page with text, it scrolls the text.
func (m *model) move(by int) tea.Cmd {
	if m.page != overview {
		m.scrolled = max(0, m.scrolled+by)
		return nil
	}
	if i := m.selected + by; i >= 0 && i < len(m.snap.Members) {
		m.selected, m.selectedByUser = i, true
	}
	return nil
}

// View draws the screen.
func (m *model) View() tea.View {
	v := tea.NewView(m.frame())
	v.AltScreen, v.WindowTitle = true, "pgvigil top"
	return v
}
