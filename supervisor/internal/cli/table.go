// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	bold  = "\x1b[1m"
	red   = "\x1b[31m"
	green = "\x1b[32m"
	plain = "\x1b[0m"
)

// table is text in columns, aligned with spaces. Columns that are empty in every row are left out.
type table struct {
	head []string
	rows [][]string
	// right lists the columns that are aligned to the right.
	right map[string]bool
	// rowColour returns the escape sequence for the colour of a row, or an empty string. It is not
	// called if colour is false.
	rowColour func(row int) string
	colour    bool
}

func (t *table) addRow(cells ...string) {
	for i, c := range cells {
		cells[i] = makePrintable(c)
	}
	t.rows = append(t.rows, cells)
}

// makePrintable removes line breaks and replaces control characters, so that text from other hosts
// cannot move the cursor.
func makePrintable(s string) string {
	s = strings.Join(strings.FieldsFunc(s, func(r rune) bool { return r == '\n' || r == '\r' || r == '\t' }), " ")
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == utf8.RuneError {
			return '?'
		}
		return r
	}, s)
}

// makeLinesPrintable does the same as makePrintable, and keeps the line breaks.
func makeLinesPrintable(s string) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		lines[i] = makePrintable(line)
	}
	return strings.Join(lines, "\n")
}

func (t *table) String() string {
	widths := t.columnWidths()
	var text strings.Builder
	text.WriteString(t.formatLine(t.head, widths, bold))
	for i, row := range t.rows {
		escape := ""
		if t.rowColour != nil {
			escape = t.rowColour(i)
		}
		text.WriteString(t.formatLine(row, widths, escape))
	}
	return text.String()
}

// columnWidths returns the widths of the columns, and -1 for a column that is left out.
func (t *table) columnWidths() []int {
	widths := make([]int, len(t.head))
	for i, h := range t.head {
		widths[i] = -1
		for _, row := range t.rows {
			if row[i] != "" {
				widths[i] = max(widths[i], utf8.RuneCountInString(h), utf8.RuneCountInString(row[i]))
			}
		}
	}
	return widths
}

func (t *table) formatLine(cells []string, widths []int, escape string) string {
	var parts []string
	for i, cell := range cells {
		if widths[i] < 0 {
			continue
		}
		pad := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell))
		if t.right[t.head[i]] {
			parts = append(parts, pad+cell)
		} else {
			parts = append(parts, cell+pad)
		}
	}
	text := strings.TrimRight(strings.Join(parts, "  "), " ")
	if t.colour && escape != "" {
		text = escape + text + plain
	}
	return text + "\n"
}

// formatSize formats a number of bytes for people: "0", "512 B", "16.0 MB".
func formatSize(bytes uint64) string {
	if bytes == 0 {
		return "0"
	}
	if bytes < 1024 {
		return fmt.Sprintf("%d B", bytes)
	}
	value, unit := float64(bytes), ""
	for _, unit = range []string{"kB", "MB", "GB", "TB"} {
		value /= 1024
		if value < 1024 {
			break
		}
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}
