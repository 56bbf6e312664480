// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"strings"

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

// editDistance returns how many characters must be inserted, deleted, replaced or swapped with
// their neighbour to change a into b.
func editDistance(a, b string) int {
	ra, rb := []rune(a), []rune(b)
	var before []int
	row := make([]int, len(rb)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(ra); i++ {
		next := make([]int, len(rb)+1)
		next[0] = i
		for j := 1; j <= len(rb); j++ {
			next[j] = min(row[j]+1, next[j-1]+1, row[j-1]+replacementCost(ra[i-1], rb[j-1]))
			if i > 1 && j > 1 && ra[i-1] == rb[j-2] && ra[i-2] == rb[j-1] {
				next[j] = min(next[j], before[j-2]+1)
			}
		}
		before, row = row, next
	}
	return row[len(rb)]
}

func replacementCost(a, b rune) int {
	if a == b {
		return 0
	}
	return 1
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
