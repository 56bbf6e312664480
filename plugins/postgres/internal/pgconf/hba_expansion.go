// SPDX-License-Identifier: Apache-2.0

package pgconf

import (
	"errors"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
)

// hbaToken matches a word of pg_hba.conf, which may have parts in quotes, or a comment.
var hbaToken = regexp.MustCompile(`(?:"[^"]*"?|[^\s,"#])+|#.*`)

var errEmptyList = errors.New("empty list of names")

// hbaTokens returns the words of a line of pg_hba.conf, with their quotes.
func hbaTokens(line string) []string {
	tokens := hbaToken.FindAllString(line, -1)
	if n := len(tokens); n > 0 && tokens[n-1][0] == '#' {
		return tokens[:n-1]
	}
	return tokens
}

// hbaLines returns the active lines of an access file. A line that ends with a backslash is joined
// with the next line, so that a rule is used or left out only as a whole.
func hbaLines(text string) []string {
	return activeLines(strings.NewReplacer("\\\r\n", "", "\\\n", "").Replace(text))
}

// expandHBA returns rules that mean the same as the given lines and need no other file. It replaces
// include lines and lists such as @admins by their content. The lines stand in a file in dir.
func expandHBA(c *config.Config, dir string, lines []string, depth int) ([]string, error) {
	var out []string
	for _, line := range lines {
		expanded, err := expandHBALine(c, dir, line, depth)
		if err != nil {
			return nil, err
		}
		out = append(out, expanded...)
	}
	return out, nil
}

func expandHBALine(c *config.Config, dir, line string, depth int) (out []string, err error) {
	var files []string
	var isInclude bool
	if words := hbaTokens(line); len(words) == 2 {
		if files, isInclude, err = includedFiles(dir, words[0], strings.Trim(words[1], `"`)); err != nil {
			return nil, err
		}
	}
	if !isInclude {
		line, err = expandLists(c, dir, line, depth)
		return []string{line}, err
	}
	for _, file := range files {
		text, err := readIncluded(c, file, depth+1)
		if err != nil {
			return nil, err
		}
		rules, err := expandHBA(c, filepath.Dir(file), hbaLines(text), depth+1)
		if err != nil {
			return nil, err
		}
		out = append(out, rules...)
	}
	return out, nil
}

// expandLists replaces each @file in a line by the names in the file.
func expandLists(c *config.Config, dir, line string, depth int) (string, error) {
	var failed error
	line = hbaToken.ReplaceAllStringFunc(line, func(token string) string {
		if len(token) < 2 || token[0] != '@' {
			return token
		}
		names, err := readList(c, ResolvePath(dir, strings.ReplaceAll(token[1:], `"`, "")), depth+1)
		failed = errors.Join(failed, err)
		return names
	})
	return line, failed
}

// readList returns the names in a file, separated by commas.
func readList(c *config.Config, path string, depth int) (string, error) {
	text, err := readIncluded(c, path, depth)
	if err != nil {
		return "", err
	}
	var names []string
	for _, line := range hbaLines(text) {
		names = append(names, hbaTokens(line)...)
	}
	if len(names) == 0 {
		return "", errEmptyList
	}
	return expandLists(c, filepath.Dir(path), strings.Join(names, ","), depth)
}
