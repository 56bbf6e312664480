// SPDX-License-Identifier: Apache-2.0

package cluster

import "strings"

// Names and hosts are checked wherever they enter, since they become parts of keys, paths, URLs,
// connection strings and configuration files.
const (
	letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	digits  = "0123456789"
)

// ValidName reports whether a cluster or a member may have this name. A name has up to 63 letters,
// digits, dots, hyphens and underscores, and begins with a letter or a digit.
func ValidName(name string) bool {
	return len(name) <= 63 && madeOf(name, letters+digits, "._-")
}

// ValidHost reports whether the text looks like the name or the address of a host. An address may
// have a zone, as in fe80::1%eth0.
func ValidHost(host string) bool {
	return len(host) <= 253 && madeOf(host, letters+digits+"_:", ".-%")
}

// madeOf reports whether the text begins with a character of first and contains only characters of
// first and others.
func madeOf(text, first, others string) bool {
	strange := func(r rune) bool { return !strings.ContainsRune(first+others, r) }
	return text != "" && strings.Contains(first, text[:1]) && !strings.ContainsFunc(text, strange)
}
