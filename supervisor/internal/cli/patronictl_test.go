// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni/patronitest"
)

// accepts reports whether pgvigil has a command with these options.
func accepts(t *testing.T, words []string) bool {
	t.Helper()
	got := shell{}.run(t, append(slices.Clone(words), "--help")...)
	_, aliases, _ := strings.Cut(got.out, "\nAliases:\n")
	return got.code == cli.ExitOK &&
		(strings.Contains(got.out, "Usage:\n  pgvigil "+words[0]) || strings.Contains(aliases, ", "+words[0]))
}

// Ensure the words of patronictl to which the page answers yes work in pgvigil, and that pgvigil
// says what to use instead of all others.
func TestHabitsOfPatronictl(t *testing.T) {
	for _, row := range patronitest.ReadTable(t, "patronictl") {
		if row.Names[0] == patroni.ClusterName {
			continue
		}
		command, option, _ := strings.Cut(row.Names[0], " ")
		if strings.HasPrefix(command, "-") { // an option of several commands
			command, option = "switchover", command
		}
		options := row.Names
		options[0] = option
		for _, option := range options {
			words := []string{command}
			if option != "" {
				words = append(words, option, "x") // x is the value of the option, or an argument
			}
			if accepts(t, words) {
				continue
			}
			got := shell{}.run(t, words...)
			instead := strings.ReplaceAll(row.Text, "`", "")
			if whole := patroni.FindCommand(command); whole.Answer != patroni.Yes && strings.Contains(got.err, whole.Hint()) {
				instead = ""
			}
			if row.Answer == "yes" || got.code != cli.ExitUsage || !strings.Contains(got.err, instead) {
				t.Errorf("%q: the page says %s, but pgvigil says %d %s", words, row.Answer, got.code, got.err)
			}
		}
	}
}

// Ensure pgvigil has every command that the page names.
func TestCommandsForPatroniUsers(t *testing.T) {
	seen := 0
	for _, text := range patronitest.Quoted(patronitest.ReadPage(t)) {
		words := strings.Fields(text)
		if len(words) < 2 || words[0] != "pgvigil" || words[1] == "--help" {
			continue
		}
		seen++
		if !accepts(t, words[1:]) {
			t.Errorf("pgvigil has no command %q", text)
		}
	}
	if seen < 20 {
		t.Errorf("the page names only %d commands", seen)
	}
}
