// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// TestQuickstart and TestClassicSite in supervisor/e2e run whole plans on hosts with systemd.

// Ensure a refused file leaves the old one and stops the plan, and that a second run does the rest.
func TestFileIsCheckedAndCopied(t *testing.T) {
	dir := t.TempDir()
	first, second := filepath.Join(dir, "first"), filepath.Join(dir, "second")
	if err := os.WriteFile(first, []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	apply := func(needed string) (states string) {
		var p Plan
		p.addFile(file{path: first, content: fixed("new"), check: []string{"grep", "-q", needed}})
		p.addFile(file{path: second, content: fixed("new")})
		_ = p.Run(t.Context(), func(Step) {})
		for _, s := range p.Steps {
			states += s.State + " "
		}
		return states
	}
	files := func() (all string) {
		paths, _ := filepath.Glob(dir + "/*")
		for _, path := range paths {
			text, _ := os.ReadFile(path)
			all += filepath.Base(path) + "=" + string(text) + " "
		}
		return all
	}
	for _, c := range []struct{ needed, states, files string }{
		{"something else", "failed planned ", "first=old "},
		{"new", "done done ", "first=new first.~1~=old second=new "},
		{"new", "", "first=new first.~1~=old second=new "},
	} {
		if states := apply(c.needed); states != c.states || files() != c.files {
			t.Fatalf("got %q with %q, want %+v", states, files(), c)
		}
	}
}

func TestWithVariable(t *testing.T) {
	add := withVariable("OPTIONS", func(old string) string { return strings.TrimSpace(strings.TrimSuffix(old, "-W") + " -W") })
	for old, want := range map[string]string{
		"":                            "OPTIONS=\"-W\"\n",
		"#OPTIONS=x\nOTHER=1":         "#OPTIONS=x\nOTHER=1\nOPTIONS=\"-W\"\n",
		"OPTIONS=''\nOPTIONS='-de'\n": "OPTIONS=\"-de -W\"\n",
		"OPTIONS=-W\n# the end\n":     "OPTIONS=-W\n# the end\n",
	} {
		if got, _ := add(old); got != want {
			t.Errorf("%q: got %q, want %q", old, got, want)
		}
	}
}

func TestOtherUsersOfPgBouncerStay(t *testing.T) {
	s := Site{Logins: []Login{{User: "pgvigil", Password: `ne"w`}}}
	want := "\"pgvigil_app\" \"x\"\n\"pgvigil\" \"ne\"\"w\"\n"
	for _, old := range []string{"\"pgvigil\" \"old\"\n\"pgvigil_app\" \"x\"", want} {
		if got, err := s.withLogins(old); got != want || err != nil {
			t.Errorf("%q: got %q, %v", old, got, err)
		}
	}
}

// Ensure only missing rules are added, and that the rule of a former member is named.
func TestFirewallChanges(t *testing.T) {
	rule := func(source, service string) string {
		return `rule family="ipv4" source address="` + source + `" service name="` + service + `" accept`
	}
	present := "  services: ssh clients-shop\n  rich rules:\n\t" + strings.Join([]string{
		rule("10.0.0.1", "hosts"), rule("10.0.0.9", "hosts"), rule("10.9.0.0/24", "hosts"), rule("10.0.0.9", "hosts-shop"),
	}, "\n\t")
	rules := []string{rule("10.0.0.1", "hosts"), rule("10.0.0.2", "hosts")}
	want := [][]string{{"--add-service=clients"}, {"--add-rich-rule=" + rules[1]}}
	if got := firewallChanges(present, "clients", rules); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q", got)
	}
	if got := otherRules(present, "hosts", rules); !reflect.DeepEqual(got, []string{rule("10.0.0.9", "hosts")}) {
		t.Errorf("got %q", got)
	}
}
