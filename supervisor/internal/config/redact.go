// SPDX-License-Identifier: Apache-2.0

package config

import (
	"regexp"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/secrets"
)

// callStart matches a value that a function fetches from elsewhere. Such text contains no secret.
var callStart = regexp.MustCompile(`^(?:env|file|credential)\(`)

// maskSecrets returns the file with asterisks in place of each secret. The length stays the same.
func (s *source) maskSecrets() []byte {
	out := slices.Clone(s.bytes)
	for _, r := range s.secrets {
		maskBytes(out, r.Start.Byte, r.End.Byte)
	}
	// The parser could not read some text, and some attributes are misspelt. Messages may show such
	// lines, and the schema does not mark them as sensitive.
	for _, p := range secrets.Find(s.bytes) {
		if !callStart.Match(s.bytes[p[0]:]) {
			maskBytes(out, p[0], p[1])
		}
	}
	return out
}

func maskBytes(b []byte, from, to int) {
	for i := max(from, 0); i < min(to, len(b)); i++ {
		if b[i] != '\n' && b[i] != '"' {
			b[i] = '*'
		}
	}
}

// isLiteral reports whether a value is written in the file itself and is not fetched by a function.
func isLiteral(expr hclsyntax.Expression) bool {
	literal := true
	_ = hclsyntax.VisitAll(expr, func(n hclsyntax.Node) hcl.Diagnostics {
		if _, call := n.(*hclsyntax.FunctionCallExpr); call {
			literal = false
		}
		return nil
	})
	return literal
}
