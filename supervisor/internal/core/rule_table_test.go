// SPDX-License-Identifier: Apache-2.0

package core

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure rule ids are well formed, ascend within a section, and are unique. Ensure every rule has a
// sentence.
func TestRuleIDs(t *testing.T) {
	form := regexp.MustCompile(`^[A-Z]-\d\d\d$`)
	seen := map[cluster.RuleID]bool{}
	for _, s := range allSections() {
		last := cluster.RuleID("")
		for _, r := range s.rules {
			if !form.MatchString(string(r.id)) || seen[r.id] || r.id <= last {
				t.Errorf("section %s: id %s is malformed, repeated or out of order", s.name, r.id)
			}
			seen[r.id], last = true, r.id
			if !strings.HasSuffix(r.why, ".") {
				t.Errorf("%s: %q is no sentence", r.id, r.why)
			}
		}
	}
}

// Ensure a rule applies in every situation: the last section and the last rule of each section have
// no conditions.
func TestSomeRuleAlwaysApplies(t *testing.T) {
	sections := allSections()
	if n := len(sections[len(sections)-1].enter); n != 0 {
		t.Errorf("the last section has %d conditions", n)
	}
	for _, s := range sections {
		if n := len(s.rules[len(s.rules)-1].when); n != 0 {
			t.Errorf("section %s: the last rule has %d conditions", s.name, n)
		}
	}
}

// Ensure no rule is shadowed: for each rule there are values of the conditions with which this rule
// is the first to match. The test tries all values of the conditions that the rule shares with
// earlier rules.
func TestNoShadowedRule(t *testing.T) {
	for _, s := range allSections() {
		for i, r := range s.rules {
			if !reachable(s.rules[:i], map[string]bool{}, r.when) {
				t.Errorf("section %s: %s can never apply", s.name, r.id)
			}
		}
	}
}

// reachable reports whether there are values of the conditions with which all literals in want hold
// and no earlier rule matches.
func reachable(before []rule, assigned map[string]bool, want []literal) bool {
	for _, l := range want {
		if v, ok := assigned[l.name]; ok && v == l.negated {
			return false
		}
		assigned[l.name] = !l.negated
	}
	return falsifiable(before, assigned)
}

// falsifiable reports whether each rule can be kept from matching by making one of its literals
// false.
func falsifiable(rules []rule, assigned map[string]bool) bool {
	if len(rules) == 0 {
		return true
	}
	for _, l := range rules[0].when {
		v, ok := assigned[l.name]
		switch {
		case ok && v == l.negated: // already false
			return falsifiable(rules[1:], assigned)
		case !ok:
			assigned[l.name] = l.negated
			if falsifiable(rules[1:], assigned) {
				return true
			}
			delete(assigned, l.name)
		}
	}
	return false
}

// Ensure only the rules for the holder of the leadership can open PostgreSQL for writes, and only
// with an armed deadman.
func TestPromotionOnlyUnderLeadership(t *testing.T) {
	for _, s := range allSections() {
		for _, r := range s.rules {
			if !slices.Contains(r.emits, ActPromote) {
				continue
			}
			if s.name != "holder" {
				t.Errorf("%s promotes outside the holder's section", r.id)
			}
		}
	}
	before := func(id cluster.RuleID) []literal {
		var ls []literal
		for _, r := range holderRules().rules {
			if r.id == id {
				return ls
			}
			ls = append(ls, r.when...)
		}
		t.Fatalf("no rule %s", id)
		return nil
	}
	if !slices.ContainsFunc(
		before(promotingRule(t)),
		func(l literal) bool { return l.name == deadmanArmed.name && l.negated },
	) {
		t.Error("the promotion is not behind a rule that waits for the deadman")
	}
}

// promotingRule returns the first rule that promotes a PostgreSQL that was not promoted before.
func promotingRule(t *testing.T) cluster.RuleID {
	t.Helper()
	for _, r := range holderRules().rules {
		fresh := !slices.ContainsFunc(
			r.when,
			func(l literal) bool { return l.name == maybeWritable.name && !l.negated },
		)
		if fresh && slices.Contains(r.emits, ActPromote) {
			return r.id
		}
	}
	t.Fatal("no rule promotes")
	return ""
}

// Ensure every kind of action is returned by some rule or duty.
func TestEveryActionHasARule(t *testing.T) {
	emitted := map[ActionKind]bool{ActRoute: true} // a duty
	for _, s := range allSections() {
		for _, r := range s.rules {
			for _, k := range r.emits {
				emitted[k] = true
			}
		}
	}
	for _, k := range PostgresActions() {
		if !emitted[k] {
			t.Errorf("no rule emits %s", k)
		}
	}
}
