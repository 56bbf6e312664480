// SPDX-License-Identifier: Apache-2.0

package phrase

import (
	"fmt"
	"strings"
	"unicode"
)

// Character names a character that a person cannot see, or cannot tell from the usual one, such as
// "a no-break space (U+00A0)". It is empty for all other characters, and for tabs and line breaks.
func Character(r rune) string {
	name := ""
	switch {
	case r == '\u00a0':
		name = "a no-break space"
	case r == '\ufeff':
		name = "a byte order mark"
	case strings.ContainsRune("‘’‚“”„", r):
		name = "a typographic quote"
	case unicode.IsPrint(r), r == '\t', r == '\r', r == '\n':
		return ""
	case unicode.IsSpace(r):
		name = "an unusual space"
	default:
		name = "an invisible character"
	}
	return fmt.Sprintf("%s (%U)", name, r)
}
