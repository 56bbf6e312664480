// SPDX-License-Identifier: Apache-2.0

// Package secrets finds secrets in text, and removes them.
package secrets

import (
	"bytes"
	"regexp"
	"strings"
)

// Hidden stands in the place of a secret.
const Hidden = "***"

// nameOfSecret matches the part of a name that says that the value is a secret, as in
// AWS_SECRET_ACCESS_KEY, ldapbindpasswd or api-token.
const nameOfSecret = `(?:pas+w[a-z]*|passphrase|pwd|secrets?|tokens?|credentials?|` +
	`(?:access|account|api|auth|azure|cipher|encryption|libsodium|master|private|shared|signing|storage)[_-]?key|[_-]pass)`

// value matches a value in one of the ways to quote: doubled quotes inside a quoted text, escaped
// quotes inside a quoted text, quotes that are not closed, and no quotes. A value without quotes
// does not end with a comma, a semicolon or a bracket, but it may contain them.
const value = `(''[^'\n]+''?|\\"(?:[^"\\\n]|\\[^"\n])*|"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?|[^\s"']*[^\s"',;)])`

// hbaValue matches a value in pg_hba.conf. A quoted list can contain several quoted secrets.
const hbaValue = `("(?:[^"\n]|"")*"|[^"\n]+)`

var (
	secretName = regexp.MustCompile(`(?i)` + nameOfSecret + `([a-z0-9_-]*)$`)
	// assignment matches "password = x", "password: x" and "--password x". Its first group is the
	// rest of the name.
	assignment = regexp.MustCompile(`(?i)(?:` + nameOfSecret + `([a-z0-9_-]*)\\?["']?[ \t]*[=:]|--[a-z0-9-]*` +
		nameOfSecret + `([a-z0-9-]*)[ \t])[ \t]*` + value)
	// The last group of each of these patterns is the secret.
	otherPatterns = []hintedPattern{
		{"password", rolePasswords[0]},
		{"password", rolePasswords[1]},
		{"://", regexp.MustCompile(`://[^/@\s":]*:([^\s"]+)@`)},
		{"sig", regexp.MustCompile(`(?i)[?&][a-z-]*(?:signature|sig)=([^&\s"']+)`)},
		{"ldapbindpasswd", regexp.MustCompile(`ldapbindpasswd=` + hbaValue)},
		{"radiussecrets", regexp.MustCompile(`radiussecrets=` + hbaValue)},
		{"authorization", regexp.MustCompile(`(?i)\bauthorization\\?["']?[ \t]*[=:][ \t]*\\?["']?((?:[a-z]+ +)?[^\s"',;)]+)`)},
		{"bearer", regexp.MustCompile(`(?i)\bbearer +([a-z0-9._~+/=-]{8,})`)},
		{"password", regexp.MustCompile(`(?i)\bpassword[ \t\n]+(?:e|u&)?('(?:[^']|'')*'?|\$[a-z]*\$[^$]*\$?)`)},
		{"scram", regexp.MustCompile(`(SCRAM-SHA-256\$[^\s'"]+)`)},
		{"md5", regexp.MustCompile(`\b(md5[0-9a-f]{32})\b`)},
		{"private key", regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----([^-]*)`)},
	}
	// harmlessRest matches the rest of a name whose value is no secret, as in password_file.
	harmlessRest = regexp.MustCompile(`(?i)(?:file|dir|directory|path|encryption|command|type|id)$`)
	harmless     = regexp.MustCompile(`(?i)^(?:true|false|null|nil)[^\w]*$`)
)

// hintedPattern is a pattern that only matches texts with its hint, in lower case. To look for the
// hint is much faster.
type hintedPattern struct {
	hint string
	*regexp.Regexp
}

// aboutRole matches a statement about a role, up to its password.
const aboutRole = `(?i)\b(?:create|alter)\s+(?:role|user|group)\b[^;]*?\bpassword\b\s*=?\s*`

// rolePasswords match the password of a role, also with wrong quotes or without quotes. A password
// without quotes is only recognized before the end of the statement or before another option,
// because messages also contain the word password.
var rolePasswords = []*regexp.Regexp{
	regexp.MustCompile(aboutRole + `(\\?"[^"]*"?|'(?:[^']|'')*'?)`),
	regexp.MustCompile(aboutRole + `([^\s;"']+)(?:\s*(?:;|$)|\s+(?:no)?(?:login|superuser|create|inherit|replication|bypass|valid|connection))`),
}

// IsName reports whether a setting or a variable with this name contains a secret.
func IsName(name string) bool {
	m := secretName.FindStringSubmatch(name)
	return m != nil && !harmlessRest.MatchString(m[1])
}

// Find returns the places of text that looks like a secret, as pairs of offsets. Quotes around a
// secret do not belong to the place.
func Find(text []byte) [][2]int {
	var places [][2]int
	add := func(from, to int) {
		for from < to && strings.IndexByte(`"'\`, text[from]) >= 0 {
			from++
		}
		for from < to && strings.IndexByte(`"'\`, text[to-1]) >= 0 {
			to--
		}
		if from < to && !harmless.Match(text[from:to]) {
			places = append(places, [2]int{from, to})
		}
	}
	for _, m := range assignment.FindAllSubmatchIndex(text, -1) {
		rest := text[max(m[2], m[4], 0):max(m[3], m[5], 0)]
		if !harmlessRest.Match(rest) {
			add(m[6], m[7])
		}
	}
	lower := bytes.ToLower(text)
	for _, p := range otherPatterns {
		if !bytes.Contains(lower, []byte(p.hint)) {
			continue
		}
		for _, m := range p.FindAllSubmatchIndex(text, -1) {
			add(m[len(m)-2], m[len(m)-1])
		}
	}
	return places
}
