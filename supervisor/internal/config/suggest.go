// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"strings"

	"github.com/agext/levenshtein"

	"github.com/pgvigil/pgvigil/supervisor/internal/text/phrase"
)

// nearestName returns the known name that is most similar to the given name. It returns "" if no
// name is similar enough.
func nearestName(given string, known []string) string {
	const maxLength = 64
	if len(given) > maxLength {
		return ""
	}
	best, bestDistance := "", 4
	for _, k := range known {
		limit := min(3, max(1, len(k)/3))
		if d := editDistance(normalizeName(given), normalizeName(k)); d <= limit && d < bestDistance {
			best, bestDistance = k, d
		}
	}
	return best
}

// normalizeName removes differences that are not misspellings: upper case, and hyphens instead of
// underscores.
func normalizeName(s string) string {
	return strings.ReplaceAll(strings.ToLower(s), "-", "_")
}

// editDistance is the Levenshtein distance, except that two swapped neighbours count as one edit.
// Otherwise "tsl" would be too far from "tls".
func editDistance(given, known string) int {
	best, swaps := levenshtein.Distance(given, known, nil), 0
	for i := 1; i < len(given); i++ {
		swapped := given[:i-1] + given[i:i+1] + given[i-1:i] + given[i+1:]
		if d := levenshtein.Distance(swapped, known, nil); d+1 < best {
			given, best, swaps = swapped, d, swaps+1
		}
	}
	return best + swaps
}

// didYouMean returns a question with the most similar known name, or an empty string if no name is
// similar enough.
func didYouMean(given string, known []string) string {
	if n := nearestName(given, known); n != "" {
		return fmt.Sprintf("Did you mean %q?", n)
	}
	return ""
}

// quoteOr joins names as `"a", "b" or "c"`.
func quoteOr(names []string) string { return quoteList(names, "or") }

// quoteAnd joins names as `"a", "b" and "c"`.
func quoteAnd(names []string) string { return quoteList(names, "and") }

func quoteList(names []string, last string) string {
	quoted := make([]string, len(names))
	for i, n := range names {
		quoted[i] = fmt.Sprintf("%q", n)
	}
	return phrase.Join(quoted, last)
}

// joinSentences joins the sentences that are not empty with blanks.
func joinSentences(parts ...string) string {
	var kept []string
	for _, p := range parts {
		if p != "" {
			kept = append(kept, p)
		}
	}
	return strings.Join(kept, " ")
}
