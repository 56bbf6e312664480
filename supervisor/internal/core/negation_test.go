// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"
	"strings"
	"testing"
)

// TestNegations ensures that negations contains the opposite of each condition that a rule negates.
func TestNegations(t *testing.T) {
	for _, s := range allSections() {
		literals := slices.Clone(s.enter)
		for _, r := range s.rules {
			literals = append(literals, r.when...)
		}
		for _, l := range literals {
			if l.negated && negations[l.condition] == "" {
				t.Errorf("%q is used negated and has no written opposite", l.name)
			}
			if strings.Contains(l.String(), ",") {
				t.Errorf("%q has a comma, which separates conditions in the table of rules", l)
			}
		}
	}
}
