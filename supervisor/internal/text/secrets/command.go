// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"regexp"
	"strings"
)

var (
	// separator matches the words after which a shell expects a program.
	separator = regexp.MustCompile(`^(?:&&|\|\||[;|!({]|if|then|else|do|while)$`)
	program   = regexp.MustCompile(`^[\w./+-]+$`)
	variable  = regexp.MustCompile(`^([A-Za-z_]\w*=).`)
	option    = regexp.MustCompile(`^(--[a-z][a-z0-9-]*=)(.+)$`)
	// plainWord matches words that cannot be a secret: paths, PostgreSQL's placeholders, names of
	// options, redirections, and the words by which backup tools are told to archive or to restore.
	plainWord = regexp.MustCompile(`^(?:["']?[/.%][\w%./-]*["']?;?|-[A-Za-z]|--[a-z][a-z0-9-]*|[0-9]?[<>&]+[0-9]?|[\[\])}]+;?|fi;?|done;?|` +
		`archive-push|archive-get|wal-push|wal-fetch)$`)
)

// HideInCommand returns a command line for people to read. It keeps the programs, the paths and the
// names of options and variables. Everything else could be a secret.
func HideInCommand(command string) string {
	words, first, before := strings.Fields(command), true, ""
	for i, word := range words {
		isInside := strings.Count(before, "'")%2 == 1 || strings.Count(before, `"`)%2 == 1 || strings.HasSuffix(before, `\`)
		before += word
		switch {
		case isInside: // a quoted text with blanks
			words[i] = HideInArgument(word)
			continue
		case separator.MatchString(word):
			first = true
			continue
		case first && variable.MatchString(word):
			words[i] = variable.FindStringSubmatch(word)[1] + Hidden
			continue
		case first && program.MatchString(word):
		default:
			words[i] = HideInArgument(word)
		}
		first = strings.HasSuffix(word, ";")
	}
	return strings.Join(words, " ")
}

// HideInArgument does the same for one argument of a program.
func HideInArgument(word string) string {
	if m := option.FindStringSubmatch(word); m != nil {
		return m[1] + HideInArgument(m[2])
	}
	if plainWord.MatchString(word) {
		return word
	}
	return Hidden
}
