// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
)

// snapshotInterval is the time between two snapshots.
const snapshotInterval = 250 * time.Millisecond

// eventsKept is the number of events that are remembered.
const eventsKept = 100

// model is the live view of a cluster. Only the goroutine of package tea uses it.
type model struct {
	title string
	// takeSnapshot takes a snapshot. performAction carries out an action on the node with index i.
	// Both may take some time, so they do not run in the goroutine of package tea.
	takeSnapshot  func() snapshot
	performAction func(d nodeAction, i int) (string, error)

	width, height int
	// selected is the index of the selected node. selectedByUser says that the user selected it.
	selected       int
	selectedByUser bool
	help, ending   bool
	snap           snapshot
	writeRate      terminal.Rate
	events         []event
}

// event is something that the user did, or that could not be done.
type event struct {
	at   time.Time
	text string
}

// The messages that the model receives.
type (
	snapshotTaken snapshot
	actionDone    struct {
		said string
		err  error
	}
)

// Init takes the first snapshot.
func (m *model) Init() tea.Cmd { return m.nextSnapshot }

func (m *model) nextSnapshot() tea.Msg { return snapshotTaken(m.takeSnapshot()) }

// Update handles a key, a snapshot, or the end of an action.
func (m *model) Update(message tea.Msg) (tea.Model, tea.Cmd) {
	switch message := message.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = message.Width, message.Height
	case tea.KeyPressMsg:
		return m, m.handleKey(message.String())
	case snapshotTaken:
		m.snap = snapshot(message)
		m.chooseLeader()
		m.writeRate.Add(m.snap.at, m.snap.acknowledged)
		return m, tea.Tick(snapshotInterval, func(time.Time) tea.Msg { return m.nextSnapshot() })
	case actionDone:
		m.noteResult(message)
	}
	return m, nil
}

func (m *model) noteResult(d actionDone) {
	text := d.said
	if d.err != nil {
		text = "not done: " + d.err.Error()
	}
	m.events = append(m.events, event{time.Now(), text})
	m.events = m.events[max(0, len(m.events)-eventsKept):]
}

// handleKey handles a key.
func (m *model) handleKey(key string) tea.Cmd {
	switch key {
	case "q", "ctrl+c":
		m.ending = true
		return tea.Quit
	case "?":
		m.help = !m.help
	case "esc":
		m.help = false
	case "up", "k":
		m.selectNode(m.selected - 1)
	case "down", "j":
		m.selectNode(m.selected + 1)
	case "1", "2", "3", "4", "5":
		m.selectNode(int(key[0] - '1'))
	default:
		return m.startAction(key)
	}
	return nil
}

func (m *model) selectNode(i int) {
	if i >= 0 && i < len(m.snap.nodes) {
		m.selected, m.selectedByUser = i, true
	}
}

// chooseLeader selects the leader, unless the user has selected a node.
func (m *model) chooseLeader() {
	for i, n := range m.snap.nodes {
		if !m.selectedByUser && n.name == m.snap.leader {
			m.selected = i
		}
	}
}

// startAction starts the action of a key.
func (m *model) startAction(key string) tea.Cmd {
	d, ok := findAction(key)
	if !ok || m.selected >= len(m.snap.nodes) {
		return nil
	}
	i := m.selected
	return func() tea.Msg {
		said, err := m.performAction(d, i)
		return actionDone{said, err}
	}
}

// View draws the screen.
func (m *model) View() tea.View {
	v := tea.NewView(m.renderFrame())
	v.AltScreen, v.WindowTitle = true, "pgvigil demo"
	return v
}
