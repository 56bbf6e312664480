// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// SectionDoc describes a section of the rule table for people.
type SectionDoc struct {
	Name string `json:"name"`
	// Enter are the conditions of the section. The first section whose conditions hold applies.
	Enter []string  `json:"enter"`
	Rules []RuleDoc `json:"rules"`
}

// RuleDoc describes a rule for people. In a section, the first rule whose conditions hold applies.
type RuleDoc struct {
	ID    cluster.RuleID `json:"id"`
	When  []string       `json:"when"`
	Emits []ActionKind   `json:"emits"`
	Why   string         `json:"why"`
}

// RulesBySection returns the rule table as data.
func RulesBySection() []SectionDoc {
	var out []SectionDoc
	for _, s := range rules {
		d := SectionDoc{Name: s.name, Enter: literalNames(s.enter)}
		for _, r := range s.rules {
			d.Rules = append(d.Rules, RuleDoc{r.id, literalNames(r.when), r.emits, r.why})
		}
		out = append(out, d)
	}
	return out
}

func literalNames(ls []literal) []string {
	out := make([]string, 0, len(ls))
	for _, l := range ls {
		out = append(out, l.String())
	}
	return out
}

const rulesPageHead = "# Rules\n\n" +
	"`make generate` writes this page from the table of rules. A supervisor uses the first section whose\n" +
	"conditions hold. In this section, it uses the first rule whose conditions hold. `pgvigil why` prints\n" +
	"the rule that a member follows now.\n"

// RulesMarkdown returns the page with the table of rules.
func RulesMarkdown() string {
	var b strings.Builder
	b.WriteString(rulesPageHead)
	for _, s := range RulesBySection() {
		fmt.Fprintf(&b, "\n## %s\n\nApplies when: %s.\n\n| rule | when | does | why |\n|---|---|---|---|\n", s.Name, orElse(s.Enter, "nothing above does"))
		for _, r := range s.Rules {
			kinds := make([]string, len(r.Emits))
			for i, k := range r.Emits {
				kinds[i] = string(k)
			}
			fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", r.ID, orElse(r.When, "otherwise"), orElse(kinds, "wait"), r.Why)
		}
	}
	return b.String()
}

func orElse(parts []string, empty string) string {
	if len(parts) == 0 {
		return empty
	}
	return strings.Join(parts, ", ")
}
