// SPDX-License-Identifier: Apache-2.0

package patroni

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

const noBreakSpace = "\u00a0"

var (
	// pastedLayout matches a no-break space where YAML needs a space: in the indentation, and after
	// a dash or a name.
	pastedLayout = regexp.MustCompile(`(?m)^ *(-|[\w.]+:)?\x{a0}`)
	tabIndented  = regexp.MustCompile(`(?m)^ *\t`)
)

// readFile reads one file of Patroni, also if it was copied from a web page. The notes name
// characters that the reader of the file cannot see.
func readFile(file string) (t *tree, notes []Finding, err error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	raw, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	if err != nil {
		return nil, nil, err
	}
	if len(raw) > maxBytes {
		return nil, nil, fmt.Errorf("%s: larger than %d bytes", file, maxBytes)
	}
	text := strings.TrimPrefix(string(raw), "\ufeff")
	note := func(offset int, found, what string) {
		at := fmt.Sprintf("%s:%d", file, 1+strings.Count(text[:offset], "\n"))
		notes = append(notes, Finding{at, "the text", "This line has " + found + ". " + what, at})
	}
	if at := pastedLayout.FindStringIndex(text); at != nil {
		note(at[0], phrase.Character('\u00a0'), "The import reads each no-break space in the file as a space.")
		text = strings.ReplaceAll(text, noBreakSpace, " ")
	}
	if at, r := firstOddCharacter(text); at >= 0 {
		found := phrase.Character(r)
		if secretWord.MatchString(text[strings.LastIndexByte(text[:at], '\n')+1 : at]) {
			found = "an unusual or invisible character"
		}
		note(at, found, "It counts as a part of the name or the value. If it is a mistake, remove it "+
			"from the whole file.")
	}
	if t, err = parseYAML(file, []byte(text)); err == nil {
		return t, notes, nil
	}
	if at := tabIndented.FindStringIndex(text); at != nil {
		note(at[0], "a tab in its indentation", "YAML allows only spaces there.")
	}
	for _, n := range notes {
		err = fmt.Errorf("%w\n%s: %s", err, n.At, n.Text)
	}
	return nil, nil, err
}

// firstOddCharacter returns the first character outside of comments that phrase.Character names, and
// its offset. The offset is -1 if there is none.
func firstOddCharacter(text string) (offset int, r rune) {
	if !utf8.ValidString(text) {
		return -1, 0 // the parser reads UTF-16, and names other encodings
	}
	for line := range strings.Lines(text) {
		content, _, _ := strings.Cut(" "+line, " #")
		for i, r := range content {
			if phrase.Character(r) != "" {
				return offset + i - 1, r
			}
		}
		offset += len(line)
	}
	return -1, 0
}
