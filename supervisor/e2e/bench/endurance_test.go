// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
)

func TestFindings(t *testing.T) {
	one := []string{"one"}
	for _, c := range []struct {
		result                apps.Result
		inFault, inSwitchover bool
	}{
		{apps.Result{Target: "VIP:5000", FailedStatements: 1, FailedConnects: 1}, false, false},
		{apps.Result{Target: "VIP:5000", Hung: one}, true, true},
		{apps.Result{Target: "VIP:5000", FalseGreen: true}, true, true},
		{apps.Result{Target: "VIP:6432", Hung: one}, true, true},
		{apps.Result{Target: "VIP:6432", FailedStatements: 1}, false, true},
		{apps.Result{Target: "VIP:6432", FailedConnects: 1}, false, true},
		{apps.Result{Target: "host list", Hung: one, FalseGreen: true}, false, false},
		{apps.Result{Target: "host list", Orphans: one}, true, true},
	} {
		if isFinding(c.result, false) != c.inFault || isFinding(c.result, true) != c.inSwitchover {
			t.Errorf("%s: want a finding in a fault: %t, in a switchover: %t", c.result, c.inFault, c.inSwitchover)
		}
	}
}

// TestSettingsOfSetup ensures that the benchmark measures what pgvigil setup writes.
func TestSettingsOfSetup(t *testing.T) {
	template, err := os.ReadFile("../../internal/host/setup/pgvigil.hcl.tmpl")
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		`ttl = "` + setupTTL.String() + `"`,
		"max_connections = " + settings{}.stackOptions().Parameters["max_connections"],
	} {
		if !strings.Contains(string(template), line+"\n") {
			t.Errorf("pgvigil setup does not write %s", line)
		}
	}
}
