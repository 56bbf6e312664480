// SPDX-License-Identifier: Apache-2.0

package terminal

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/colorprofile"
	"github.com/charmbracelet/x/ansi"
)

// MinWidth and MinHeight are the smallest size of a window in which a view is drawn.
const (
	MinWidth  = 60
	MinHeight = 20
)

// Frame returns the whole screen: the lines, and the footer at the bottom. It has exactly height
// lines, and no line is wider than width. In a window that is too small, it only says so.
func Frame(lines, footer []string, width, height int) string {
	switch {
	case width == 0:
		return ""
	case width < MinWidth || height < MinHeight:
		return Shorten(fmt.Sprintf("window too small, needs %d x %d; q quits", MinWidth, MinHeight), width)
	}
	room := height - len(footer)
	lines = slices.Clone(lines[:min(len(lines), room)])
	for len(lines) < room {
		lines = append(lines, "")
	}
	lines = append(lines, footer...)
	for i, line := range lines {
		lines[i] = ansi.Truncate(line, width, "…")
	}
	return strings.Join(lines, "\n")
}

// Columns are the widths of the columns of a table.
type Columns []int

// Row returns one line of the table.
func (c Columns) Row(cells ...string) string {
	var b strings.Builder
	for i, cell := range cells {
		b.WriteString(FitWidth(cell, c[i]))
	}
	return b.String()
}

// FormatBytes formats a number of bytes in at most seven characters.
func FormatBytes(n uint64) string {
	switch {
	case n < 10_000:
		return strconv.FormatUint(n, 10) + " B"
	case n < 10_000_000:
		return strconv.FormatUint(n>>10, 10) + " kB"
	}
	return strconv.FormatUint(n>>20, 10) + " MB"
}

// FormatTime formats a time of today in the zone of this host.
func FormatTime(t time.Time) string { return t.Local().Format("15:04:05.0") }

// Options returns the options of a program that fills the terminal. The end of the context ends the
// program. There are no colours if NO_COLOR is set to anything that is not empty (no-color.org).
func Options(ctx context.Context, in io.Reader, out io.Writer, environ []string) []tea.ProgramOption {
	options := []tea.ProgramOption{
		tea.WithContext(ctx), tea.WithInput(in), tea.WithOutput(out), tea.WithEnvironment(environ),
		tea.WithoutSignalHandler(), tea.WithFPS(20),
	}
	if noColor(environ) {
		options = append(options, tea.WithColorProfile(colorprofile.ASCII))
	}
	return options
}

func noColor(environ []string) bool {
	return slices.ContainsFunc(environ, func(entry string) bool {
		value, found := strings.CutPrefix(entry, "NO_COLOR=")
		return found && value != ""
	})
}
