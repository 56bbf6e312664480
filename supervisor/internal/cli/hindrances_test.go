// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Ensure every planned operation names its hindrances before it requests anything.
func TestPlannedOperationsNameHindrances(t *testing.T) {
	const ofSwitchover, ofMember = "a transaction of app (PID 4712)", "something would be lost"
	for _, c := range []struct {
		command, want string
		code          int
	}{
		{"switchover", ofSwitchover, cli.ExitUsage},
		{"switchover --at 2030-01-01T02:00Z", ofSwitchover, cli.ExitUsage},
		{"failover --candidate standby", ofSwitchover, cli.ExitUsage},
		{"restart --all", ofSwitchover, cli.ExitUsage},
		{"restart --all --dry-run", ofSwitchover, cli.ExitOK},
		{"restart --all --at 2030-01-01T02:00Z", ofSwitchover, cli.ExitUsage},
		{"restart mdw --in-place --dry-run", ofMember, cli.ExitOK},
		{"restart mdw --in-place --dry-run -o json", ofMember, cli.ExitOK},
		{"restart mdw --in-place --yes", ofMember + " (to go ahead anyway, add --anyway)", cli.ExitRefused},
		{"reinit standby", "standby: " + ofMember, cli.ExitUsage},
	} {
		s := tell(apitest.Primary())
		endpoint := serveConfig(t, api.Config{
			Source: s, Operator: apitest.Operator(s.submit),
			Hindrances: func() []core.Hindrance { return []core.Hindrance{{What: ofMember, Severe: true}} },
		})
		s.Publish(primaryWith(func(s *status.Snapshot) {
			for i := range s.View.Members {
				s.View.Members[i].Value.API = strings.TrimPrefix(endpoint, "http://")
			}
		}))
		got := shell{}.run(t, append(strings.Fields(c.command), "--endpoint", endpoint)...)
		if !strings.Contains(got.out+got.err, c.want) || got.code != c.code || len(s.requests()) != 0 {
			t.Errorf("%s: exit %d, %d requests, %q %q", c.command, got.code, len(s.requests()), got.out, got.err)
		}
	}
}
