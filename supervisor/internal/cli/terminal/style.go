// SPDX-License-Identifier: Apache-2.0

// Package terminal draws the views that fill the whole terminal.
package terminal

import (
	"image/color"
	"strings"

	"charm.land/lipgloss/v2"
	"github.com/charmbracelet/x/ansi"
)

// These functions return a text in one of the sixteen colours of the terminal's own theme. Without
// colours, the words must say the same.

// Good is for what works.
func Good(text string) string { return paint(lipgloss.Green, text) }

// Bad is for what does not work.
func Bad(text string) string { return paint(lipgloss.Red, text) }

// Warn is for what needs attention, or for what is under way.
func Warn(text string) string { return paint(lipgloss.Yellow, text) }

// Accent is for what the eye should find first.
func Accent(text string) string { return paint(lipgloss.Cyan, text) }

// Dim is for headings and hints.
func Dim(text string) string { return paint(lipgloss.BrightBlack, text) }

func paint(c color.Color, text string) string { return lipgloss.NewStyle().Foreground(c).Render(text) }

// Strong returns a bold text.
func Strong(text string) string { return lipgloss.NewStyle().Bold(true).Render(text) }

// FitWidth cuts a text to a width, or fills it with spaces.
func FitWidth(text string, width int) string {
	text = ansi.Truncate(text, max(0, width), "…")
	return text + strings.Repeat(" ", max(0, width-ansi.StringWidth(text)))
}

// Shorten cuts a text to a width.
func Shorten(text string, width int) string { return ansi.Truncate(text, max(0, width), "…") }
