// SPDX-License-Identifier: Apache-2.0

package phrase

import (
	"strings"
	"testing"
)

func TestJoin(t *testing.T) {
	for words, want := range map[string]string{"": "", "a": "a", "a b": "a or b", "a b c": "a, b or c"} {
		if got := Join(strings.Fields(words), "or"); got != want {
			t.Errorf("%q: %q, want %q", words, got, want)
		}
	}
}
