// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni/patronitest"
)

// TestScenarios ensures that the page names an existing test for every scenario of Patroni to which
// it answers yes.
func TestScenarios(t *testing.T) {
	tests := existingTests(t)
	rows := patronitest.ReadTable(t, "scenarios")
	if len(rows) != 83 {
		t.Errorf("the table has %d scenarios, and Patroni 4 has 83", len(rows))
	}
	for _, row := range rows {
		named := patronitest.Quoted(row.Text)
		if row.Answer == string(Yes) && len(named) == 0 {
			t.Errorf("%s: no test is named for %q", row.Names, row.Text)
		}
		for _, name := range named {
			if row.Answer == string(Yes) && !tests[name] {
				t.Errorf("%s: there is no test %s", row.Names, name)
			}
		}
	}
}

// existingTests returns the names of the test functions, and of the transcripts of package core.
func existingTests(t *testing.T) map[string]bool {
	t.Helper()
	function := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	out := map[string]bool{}
	collect := func(path string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case strings.HasSuffix(path, "_test.go"):
			text, err := os.ReadFile(path)
			for _, found := range function.FindAllSubmatch(text, -1) {
				out[string(found[1])] = true
			}
			return err
		case strings.HasSuffix(path, ".txt") && strings.Contains(path, "core/testdata"):
			out[filepath.Base(path)] = true
		}
		return nil
	}
	for _, module := range []string{"../../..", "../../../../plugins"} {
		if err := filepath.WalkDir(module, collect); err != nil {
			t.Fatal(err)
		}
	}
	return out
}
