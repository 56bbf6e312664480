// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"cmp"
	"encoding/json"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
)

// leastSecret is the length from which a filter recognizes a secret in the middle of a text. A
// shorter one would match parts of ordinary words.
const leastSecret = 6

// Filter removes secrets from text: those that it knows, and whatever looks like a secret. The zero
// Filter knows none.
type Filter struct {
	known    []string
	commands []knownCommand
	replacer *strings.Replacer
}

// knownCommand is a command line that may contain secrets.
type knownCommand struct {
	pattern *regexp.Regexp
	shown   string
}

// ordinaryWord matches words that are no secrets, even if somebody uses them as passwords. Without
// these words, Find would not recognize the secrets beside them.
var ordinaryWord = regexp.MustCompile(
	`(?i)^(?:postgres|replicator|password|passwd|secrets?|tokens?|credentials?|authorization|bearer|create|command)$`)

// AddSecrets makes secrets known. Each line of a secret counts.
func (f *Filter) AddSecrets(values ...string) {
	for _, v := range values {
		for line := range strings.Lines(v) {
			line = strings.TrimSpace(line)
			if len(line) >= leastSecret && !ordinaryWord.MatchString(line) {
				f.known = append(f.known, line, inJSON(line), url.QueryEscape(line), strings.ReplaceAll(line, "'", "''"))
			}
		}
	}
	f.replacer = nil
}

// AddPasswordFile makes the passwords in a file of libpq known, such as ~/.pgpass. If the caller
// may not read the file, nothing changes.
func (f *Filter) AddPasswordFile(path string) {
	text, err := os.ReadFile(path)
	if err != nil {
		return
	}
	for _, m := range passwordLine.FindAllStringSubmatch(string(text), -1) {
		f.AddSecrets(escaped.ReplaceAllString(m[1], "$1"))
	}
}

var (
	// passwordLine matches host:port:database:user:password.
	passwordLine = regexp.MustCompile(`(?m)^(?:(?:[^:\\\n]|\\.)*:){4}(.*)$`)
	escaped      = regexp.MustCompile(`\\(.)`)
)

// AddCommands makes command lines known, such as archive_command. PostgreSQL writes a command that
// fails into its log, with file names in place of %p and %f.
func (f *Filter) AddCommands(commands ...string) {
	for _, c := range commands {
		for _, written := range []string{c, inJSON(c)} {
			var parts []string
			for _, part := range placeholder.Split(written, -1) {
				parts = append(parts, regexp.QuoteMeta(part))
			}
			if pattern, err := regexp.Compile(strings.Join(parts, `\S*`)); err == nil && len(c) >= leastSecret {
				f.commands = append(f.commands, knownCommand{pattern, HideInCommand(c)})
			}
		}
	}
}

// placeholder matches what PostgreSQL replaces in a command.
var placeholder = regexp.MustCompile(`%[a-z]`)

// inJSON returns a text as it is written between the quotes of JSON.
func inJSON(text string) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(text); err != nil {
		return text
	}
	return strings.TrimSuffix(strings.TrimPrefix(b.String(), `"`), "\"\n")
}

// commandsInText match the places where PostgreSQL and the supervisors write a command line. The
// last group of each of these patterns is the command line.
var commandsInText = []*regexp.Regexp{
	regexp.MustCompile(`(The failed archive command was: )(.*(?:\n\t.*)*)`),
	regexp.MustCompile(`(_command(?:": | )")((?:[^"\\\n]|\\.)*)`),
}

// Clean returns a text without secrets.
func (f *Filter) Clean(text string) string {
	for _, c := range f.commands {
		text = c.pattern.ReplaceAllLiteralString(text, c.shown)
	}
	for _, p := range commandsInText {
		text = p.ReplaceAllStringFunc(text, func(found string) string {
			m := p.FindStringSubmatch(found)
			return m[1] + HideInCommand(m[2])
		})
	}
	text = f.hide(f.replaceKnown(text))
	if f.replacer == nil { // hide has found a password that can also be elsewhere
		text = f.replaceKnown(text)
	}
	return text
}

func (f *Filter) replaceKnown(text string) string {
	if f.replacer == nil {
		slices.SortFunc(f.known, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
		f.known = slices.Compact(f.known)
		var pairs []string
		for _, v := range f.known {
			pairs = append(pairs, v, Hidden)
		}
		f.replacer = strings.NewReplacer(pairs...)
	}
	return f.replacer.Replace(text)
}

// hints are parts of everything that Find recognizes, in lower case.
var hints = []string{
	"pas", "pwd", "secret", "token", "credential", "key", "://", "authorization", "bearer", "scram", "md5", "sig",
}

// hide replaces everything that looks like a secret. Logs are large, and Find is slow. So hide uses
// Find only for the entries with a hint.
func (f *Filter) hide(text string) string {
	if strings.Contains(text, "PRIVATE KEY-----") {
		text = hideInEntry(text) // a key has many lines
	}
	var b strings.Builder
	for text != "" {
		var entry string
		entry, text = cutEntry(text)
		lower := strings.ToLower(entry)
		if slices.ContainsFunc(hints, func(hint string) bool { return strings.Contains(lower, hint) }) {
			f.learnRolePasswords(entry)
			entry = hideInEntry(entry)
		}
		b.WriteString(entry)
	}
	return b.String()
}

// learnRolePasswords makes the passwords in a statement known. If the quotes are wrong, PostgreSQL
// repeats the password in the entry of the error.
func (f *Filter) learnRolePasswords(entry string) {
	for _, p := range rolePasswords {
		for _, m := range p.FindAllStringSubmatch(entry, -1) {
			if password := strings.Trim(m[1], `"'\`); password != Hidden {
				f.AddSecrets(password)
			}
		}
	}
}

// isContinued matches the beginning of a line that belongs to the entry above it. PostgreSQL writes
// a tab there. The journal writes as many blanks as the time and the names of the first line have.
var isContinued = regexp.MustCompile(`^(?:\t| {16})`)

// cutEntry returns the first entry of a log, and the rest.
func cutEntry(text string) (entry, rest string) {
	for end := 0; ; {
		length := strings.IndexByte(text[end:], '\n')
		if length < 0 {
			return text, ""
		}
		if end += length + 1; !isContinued.MatchString(text[end:]) {
			return text[:end], text[end:]
		}
	}
}

func hideInEntry(text string) string {
	places := Find([]byte(text))
	slices.SortFunc(places, func(a, b [2]int) int { return cmp.Or(a[0]-b[0], b[1]-a[1]) })
	var b strings.Builder
	end := 0
	for _, p := range places {
		if p[1] <= end {
			continue
		}
		if p[0] >= end {
			b.WriteString(text[end:p[0]])
			b.WriteString(Hidden)
		}
		end = p[1]
	}
	b.WriteString(text[end:])
	return b.String()
}
