// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// TestMetricsTable ensures that the documentation lists all metrics of the server. With -update it
// writes the table: see make generate.
func TestMetricsTable(t *testing.T) {
	const page, begin, end = "../../../docs/metrics.md", "<!-- metrics -->\n", "<!-- end -->"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, hasBegin := strings.Cut(string(text), begin)
	_, after, hasEnd := strings.Cut(rest, end)
	if !hasBegin || !hasEnd {
		t.Fatalf("%s has no table of metrics", page)
	}
	table := "\n| metric | type | labels | meaning |\n|---|---|---|---|\n"
	for _, m := range allMetrics(nil) {
		kind := "gauge"
		if m.counter {
			kind = "counter"
		}
		table += fmt.Sprintf("| `%s` | %s | %s | %s |\n", m.name, kind, strings.Join(m.labels, ", "), m.help)
	}
	golden.Compare(t, page, before+begin+table+"\n"+end+after)
}
