// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// leaving returns the snapshot of a cluster that is being dismantled, with the members that are
// left.
func leaving(members int) *status.Snapshot {
	return primaryWith(func(s *status.Snapshot) {
		s.View.Config.Value.Paused, s.View.Config.Value.Dismantling = true, true
		s.View.Members = s.View.Members[:members]
	})
}

// Ensure the command shows what happens, asks for the name of the cluster, and waits until the last
// member has left.
func TestDismantle(t *testing.T) {
	gone := leaving(1)
	gone.Dismantled = true
	s := tell(apitest.Primary(), leaving(3), leaving(1), gone)
	got := shell{inTerminal: true, in: "demo\n"}.run(t, "dismantle", "--endpoint", serve(t, s, s.submit))
	if want := "cluster demo dismantled: PostgreSQL of mdw runs without pgvigil"; got.code != cli.ExitOK ||
		!strings.HasPrefix(got.out, want) {
		t.Errorf("exit %d: %s%s", got.code, got.out, got.err)
	}
	for _, want := range []string{
		"1. PostgreSQL of standby and standby1 stops. The data stay there\n2. PostgreSQL of mdw keeps running",
		"type its name: ", "standby has left\n", "standby1 has left\n",
	} {
		if !strings.Contains(got.err, want) {
			t.Errorf("%q lacks %q", got.err, want)
		}
	}
	want := []operation.Request{
		{Kind: "dismantle", DryRun: true, By: "root@localhost"}, {Kind: "dismantle", By: "root@localhost"},
	}
	if diff := cmp.Diff(want, s.requests()); diff != "" {
		t.Error(diff)
	}
}

// Ensure the command says when somebody cancels its work, and when it does not end in time.
func TestDismantlingDoesNotEnd(t *testing.T) {
	cancelled := tell(leaving(3), leaving(2), apitest.Primary())
	got := shell{}.run(t, "dismantle", "--yes", "--endpoint", serve(t, cancelled, cancelled.submit))
	if got.code != cli.ExitError || !strings.Contains(got.err, "somebody has cancelled this") {
		t.Errorf("got %d %q", got.code, got.err)
	}
	endless := tell(leaving(3))
	endpoint := serve(t, endless, endless.submit)
	got = shell{}.run(t, "dismantle", "--yes", "--timeout", "300ms", "--endpoint", endpoint)
	if got.code != cli.ExitTimeout || !strings.Contains(got.err, "not dismantled yet. This goes on") {
		t.Errorf("got %d %q", got.code, got.err)
	}
	if got := (shell{}).run(t, "list", "--endpoint", endpoint); !strings.Contains(got.out, "Being dismantled: ") {
		t.Errorf("list says %q", got.out)
	}
}
