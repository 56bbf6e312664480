// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// rule is one row of the table. If all conditions in the list when hold, the rule applies, and the
// function then returns the plan.
type rule struct {
	id   cluster.RuleID
	when []literal
	then func(*facts) Plan
	// emits lists the actions that the function then may return, in addition to the actions that
	// end every plan.
	emits []ActionKind
	// why is the sentence that an operator reads.
	why string
	// climbs says that the standby moves on to the next way of getting back to the leader.
	climbs bool
}

func newRule(id cluster.RuleID, when []literal, then func(*facts) Plan, emits []ActionKind, why string) rule {
	return rule{id: id, when: when, then: then, emits: emits, why: why}
}

// nextStepAfter marks a rule by which a standby moves on to the next way of getting back to the
// leader.
func nextStepAfter(r rule) rule {
	r.climbs = true
	return r
}

// section contains the rules for one situation. The last rule of a section has no conditions.
type section struct {
	name  string
	enter []literal
	rules []rule
}

// condition is a named fact.
type condition struct {
	name  string
	holds func(*facts) bool
}

// literal is a condition or its negation.
type literal struct {
	*condition
	negated bool
}

func is(c *condition) literal  { return literal{condition: c} }
func not(c *condition) literal { return literal{condition: c, negated: true} }

// String returns the literal as the table of rules shows it.
func (l literal) String() string {
	if l.negated {
		return negations[l.condition]
	}
	return l.name
}

func (l literal) holdsFor(f *facts) bool { return l.holds(f) != l.negated }

func allHold(ls []literal, f *facts) bool {
	for _, l := range ls {
		if !l.holdsFor(f) {
			return false
		}
	}
	return true
}

// rules is the table of all rules. Nothing changes it.
var rules = allSections()

// allSections returns all sections. The first section whose conditions hold applies, and in it the
// first rule whose conditions hold.
func allSections() []section {
	return []section{
		patroniRules(),
		fenceRules(),
		shutdownRules(),
		holderRules(),
		blindRules(),
		claimRules(),
		forgottenRules(),
		quorumRules(),
		vacantRules(),
		standbyRules(),
	}
}

// matchRule returns the section and the rule that apply. There always is one, because the last
// section and the last rule of each section have no conditions.
func matchRule(t []section, f *facts) (section, rule) {
	for _, s := range t {
		if !allHold(s.enter, f) {
			continue
		}
		for _, r := range s.rules {
			if allHold(r.when, f) {
				return s, r
			}
		}
	}
	return section{}, rule{}
}
