// SPDX-License-Identifier: Apache-2.0

// Package phrase puts words together to parts of sentences.
package phrase

import "strings"

// Join joins words with commas, and puts a conjunction before the last word: "a, b or c".
func Join(words []string, conjunction string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}
