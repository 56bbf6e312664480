// SPDX-License-Identifier: Apache-2.0

// Package terminaltest lets tests use a program as a person does: in a terminal with a screen and
// keys.
package terminaltest

import (
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/charmbracelet/x/vt"
	"github.com/creack/pty"
)

// Terminal is a real pseudo-terminal with an emulated screen.
type Terminal struct {
	// TTY is the side of the program. It is for its standard input and output.
	TTY    *os.File
	master *os.File
	screen *vt.SafeEmulator
	// raw is everything that the program wrote.
	mu  sync.Mutex
	raw strings.Builder
}

// Open opens a terminal. It is closed when the test ends.
func Open(t testing.TB, width, height int) *Terminal {
	t.Helper()
	master, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	s := &Terminal{TTY: tty, master: master, screen: vt.NewSafeEmulator(width, height)}
	if err := s.setSize(width, height); err != nil {
		t.Fatal(err)
	}
	var copies sync.WaitGroup
	copies.Go(func() { _, _ = io.Copy(s, master) })
	copies.Go(func() { _, _ = io.Copy(master, s.screen) }) // the answers to questions of the program
	t.Cleanup(func() {
		_ = s.screen.Close()
		_ = tty.Close()
		_ = master.Close()
		copies.Wait()
	})
	return s
}

// Write takes what the program writes.
func (s *Terminal) Write(p []byte) (int, error) {
	s.mu.Lock()
	s.raw.Write(p)
	s.mu.Unlock()
	return s.screen.Write(p)
}

// Raw returns everything that the program wrote, with the control sequences.
func (s *Terminal) Raw() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.raw.String()
}

// Screen returns what a person sees, without colours and without blanks at the ends of lines.
func (s *Terminal) Screen() string {
	lines := strings.Split(ansi.Strip(s.screen.Render()), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(line, " \r")
	}
	return strings.Join(lines, "\n") + "\n"
}

// Type sends keys.
func (s *Terminal) Type(t testing.TB, keys string) {
	t.Helper()
	if _, err := io.WriteString(s.master, keys); err != nil {
		t.Fatal(err)
	}
}

// Resize changes the size of the window.
func (s *Terminal) Resize(t testing.TB, width, height int) {
	t.Helper()
	s.screen.Resize(width, height)
	if err := s.setSize(width, height); err != nil {
		t.Fatal(err)
	}
}

func (s *Terminal) setSize(width, height int) error {
	return pty.Setsize(s.master, &pty.Winsize{Cols: uint16(width), Rows: uint16(height)})
}

// Await waits until the screen contains a text.
func (s *Terminal) Await(t testing.TB, text string, patience time.Duration) {
	t.Helper()
	s.await(t, text, patience, func() bool { return strings.Contains(s.Screen(), text) })
}

// AwaitEnd waits until the program has given the screen back. The screen then shows what it showed
// before the program began.
func (s *Terminal) AwaitEnd(t testing.TB, patience time.Duration) {
	t.Helper()
	s.await(t, "the program gives the screen back", patience, func() bool { return !s.screen.IsAltScreen() })
}

func (s *Terminal) await(t testing.TB, what string, patience time.Duration, done func() bool) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	end := time.After(patience)
	for !done() {
		select {
		case <-tick.C:
		case <-end:
			t.Fatalf("not within %s: %s\n%s", patience, what, s.Screen())
		}
	}
}
