// SPDX-License-Identifier: Apache-2.0

package doctor

import "testing"

func TestAccountLimits(t *testing.T) {
	for _, c := range []struct {
		memory    string
		inSession bool
		enough    bool
		severity  Severity
		words     string
	}{
		{"infinity", false, true, Note, "systemctl enable --now pgvigil-limits"},
		{"infinity", false, false, Note, "start dnf or apt with systemd-run"},
		{"infinity", true, true, Note, "run pgvigil restart before"},
		{"7582834688", false, true, OK, "is limited"},
	} {
		r := &report{}
		reportAccountLimits(r, c.memory, true, c.inSession, c.enough)
		expect(t, r.copyFindings(), "kernel.accounts", c.severity, c.words)
	}
	r := &report{}
	reportAccountLimits(r, "7582834688", false, false, true)
	expect(t, r.copyFindings(), "kernel.accounts", Note, "does not enforce it")
}

func TestSessionServer(t *testing.T) {
	for groups, want := range map[string]bool{
		"0::/user.slice/user-26.slice/session-3.scope\n":                        true,
		"2:memory:/user.slice\n1:name=systemd:/user.slice/user-0.slice/a.scope": true,
		"0::/pgvigil.slice/pgvigil.service\n":                                   false,
		"0::/system.slice/postgresql-17.service\n":                              false,
	} {
		if got := isSessionServer("postgres", groups); got != want {
			t.Errorf("%s: %t", groups, got)
		}
	}
	if isSessionServer("psql", "0::/user.slice/user-26.slice/session-3.scope\n") {
		t.Error("a client counts as a server")
	}
}
