// SPDX-License-Identifier: Apache-2.0

package config

import (
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// explainSyntaxError looks for mistakes for which the parser's messages do not name the cause. It
// reports whether it has added an error.
func explainSyntaxError(tokens hclsyntax.Tokens, diags *Diagnostics) bool {
	for i, token := range tokens {
		first, _ := utf8.DecodeRune(token.Bytes)
		switch character := phrase.Character(first); {
		case token.Type == hclsyntax.TokenInvalid && character != "":
			diags.errorf(token.Range, "Unexpected character",
				"This is %s, as in text that was copied from a web page. Replace it in the whole file.", character)
			return true
		case i > 0 && isUnitOf(tokens[i-1], token):
			diags.errorf(hcl.RangeBetween(tokens[i-1].Range, token.Range), "Quotes are missing",
				`Write a value with a unit in quotes, such as "16MB" or "30s".`)
			return true
		}
	}
	return false
}

// isUnitOf reports whether two tokens are a number and a unit of a size or a duration.
func isUnitOf(number, unit hclsyntax.Token) bool {
	if number.Type != hclsyntax.TokenNumberLit || unit.Type != hclsyntax.TokenIdent {
		return false
	}
	text := string(number.Bytes) + string(unit.Bytes)
	_, noSize := parseSize(text)
	_, noDuration := parseDuration(text)
	return noSize == "" || noDuration == ""
}
