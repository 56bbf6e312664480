// SPDX-License-Identifier: Apache-2.0

// Package patronitest reads the tables of docs/patroni-reference.md, so that tests can check
// what the page promises.
package patronitest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Page is the path of the page, for tests in any directory.
var Page = func() string {
	path := "docs/patroni-reference.md"
	for range 8 { // the depth of the deepest package is less
		if _, err := os.Stat(path); err == nil {
			break
		}
		path = filepath.Join("..", path)
	}
	return path
}()

// Row is a row of a table.
type Row struct {
	// Names are the texts in backquotes in the first column, such as "list --extended".
	Names []string
	// Answer is "yes", "differently" or "no".
	Answer string
	// Text is the last column.
	Text string
}

var quoted = regexp.MustCompile("`([^`]+)`")

// Quoted returns the texts in backquotes.
func Quoted(text string) []string {
	var out []string
	for _, found := range quoted.FindAllStringSubmatch(text, -1) {
		out = append(out, found[1])
	}
	return out
}

// ReadPage returns the text of the page.
func ReadPage(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile(Page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// ReadTable returns the rows of the table between the comments <!-- name --> and <!-- end -->.
func ReadTable(t testing.TB, name string) []Row {
	t.Helper()
	_, table, _ := strings.Cut(ReadPage(t), "<!-- "+name+" -->\n")
	table, _, _ = strings.Cut(table, "<!-- end -->")
	var rows []Row
	for line := range strings.Lines(table) {
		cells := strings.SplitN(strings.Trim(strings.TrimSpace(line), "|"), " | ", 3)
		if len(cells) < 3 {
			continue // an empty line, or the line below the head
		}
		row := Row{Quoted(cells[0]), strings.TrimSpace(cells[1]), strings.TrimSpace(cells[2])}
		switch row.Answer {
		case "yes", "differently", "no":
			rows = append(rows, row)
		case "":
		default:
			t.Errorf("%s: the answer is neither yes, differently nor no: %s", name, line)
		}
	}
	if len(rows) == 0 {
		t.Fatalf("%s has no table %s", Page, name)
	}
	return rows
}
