// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// block is a code block of a page. It contains commands and the hosts that must run them.
type block struct {
	id      string // from the comment <!-- id --> above the block, if there is one
	section string
	where   string
	hosts   []string // the hosts that where names; empty means all hosts
	inTurn  bool
	lines   []string
}

var (
	headOrBlock = regexp.MustCompile("(?ms)^## ([^\n]+)$|^(?:<!-- (\\S+) -->\n)?```sh\n# on ([^\n]+)\n(.*?)^```$")
	hostName    = regexp.MustCompile(`node\d`)
)

// commands returns the code blocks of a page in docs. A command that continues on the next line
// counts as one line.
func commands(t *testing.T, page string) (blocks []block) {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	section := ""
	for _, m := range headOrBlock.FindAllStringSubmatch(string(text), -1) {
		if m[1] != "" {
			section = m[1]
			continue
		}
		lines := strings.Split(strings.TrimSpace(strings.ReplaceAll(m[4], "\\\n", " ")), "\n")
		blocks = append(
			blocks,
			block{
				m[2],
				section,
				m[3],
				hostName.FindAllString(m[3], -1),
				strings.HasSuffix(m[3], "one after the other"),
				lines,
			},
		)
	}
	if got, want := strings.Count(string(text), "```sh"), len(blocks); got != want {
		t.Fatalf("%d blocks of commands, of which %d say where", got, want)
	}
	return blocks
}

// blockWithID returns the code block of a page that has this id.
func blockWithID(t *testing.T, page, id string) block {
	t.Helper()
	for _, b := range commands(t, page) {
		if b.id == id {
			return b
		}
	}
	t.Fatalf("docs/%s has no block of commands below <!-- %s -->", page, id)
	return block{}
}
