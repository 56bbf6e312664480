// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// manyOperations returns a snapshot with a pending restart, a scheduled switchover, a reinit that
// is done, and a switchover that failed before.
func manyOperations(restart cluster.OperationState) *status.Snapshot {
	s := restartOf(restart, "")
	const day = int64(1772323200e9)
	s.View.Restart.Value.At, s.View.Restart.Value.By = day+4e9, "anna@10.0.0.9"
	s.View.Reinits.Value.Operations = []cluster.Operation{
		{ID: "op2", Kind: cluster.Reinit, To: "standby1", At: day + 3e9, State: cluster.Done, Result: "cloned from mdw"},
	}
	s.View.Schedule.Value.Operations = []cluster.ScheduledOperation{{
		Operation: cluster.Operation{ID: "op3", Kind: cluster.Switchover, To: "standby", At: day + 2e9, State: cluster.Scheduled},
		Due:       day + 7200e9, Until: day + 9000e9,
	}}
	s.View.Past.Value.Operations = []cluster.PastOperation{
		{Operation: cluster.Operation{ID: "op2", Kind: cluster.Reinit, To: "standby1", At: day + 3e9, State: cluster.Done}},
		{Operation: cluster.Operation{ID: "op4", Kind: cluster.Switchover, At: day, State: cluster.Failed, Result: "no member can take over"}},
		{Operation: cluster.Operation{ID: "op5", Kind: cluster.Restart, At: day, State: cluster.Done}, Members: []string{"mdw"}},
	}
	return s
}

// Ensure the command lists the operations, shows one of them, cancels one by its ID, and waits for
// the end of one.
func TestOperations(t *testing.T) {
	s := tell(manyOperations(cluster.Pending))
	endpoint := serve(t, s, s.submit)
	operations := func(args ...string) result {
		return shell{}.run(t, append([]string{"operations", "--endpoint", endpoint}, args...)...)
	}
	golden.Compare(t, "testdata/operations.txt", operations().out)
	golden.Compare(t, "testdata/operations_show.txt", operations("show", "op1").out)
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"wait op2", cli.ExitOK, "Result:    cloned from mdw"},
		{"wait op4", cli.ExitError, "switchover failed: no member can take over"},
		{"wait op1 --timeout 700ms", cli.ExitTimeout, "op1 has not ended yet"},
		{"show nothing", cli.ExitRefused, `there is no operation "nothing"`},
		{"cancel op3", cli.ExitOK, "cancel op1"},
	} {
		if got := operations(strings.Fields(c.args)...); got.code != c.code || !strings.Contains(got.out+got.err, c.says) {
			t.Errorf("%s: %d %q %q", c.args, got.code, got.out, got.err)
		}
	}
	if took := s.requests(); len(took) != 1 || took[0].Kind != operation.Cancel || took[0].To != "op3" {
		t.Errorf("requests %+v", took)
	}
}

// Ensure an operator sees the question of an operation, and confirms exactly this question.
func TestConfirm(t *testing.T) {
	snapshot := manyOperations(cluster.Done)
	snapshot.View.Procedure.Value = cluster.Procedure{
		Operation: cluster.Operation{ID: "op9", Kind: "move", State: cluster.Pending, Result: "step 1 of 1 waits: go?"},
		Steps:     []cluster.Step{{Question: "go?"}},
	}
	s := tell(snapshot)
	endpoint := serve(t, s, s.submit)
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"list", cli.ExitOK, "Operation: move, pending: step 1 of 1 waits: go?"},
		{"operations", cli.ExitOK, "step 1 of 1 waits: go?"},
		{"operations confirm op2 --yes", cli.ExitRefused, `no operation with the ID "op2" asks a question`},
		{"operations confirm op9", cli.ExitUsage, "add --yes"},
		{"operations confirm op9 --yes", cli.ExitOK, "move goes on"},
	} {
		got := shell{}.run(t, append(strings.Fields(c.args), "--endpoint", endpoint)...)
		if got.code != c.code || !strings.Contains(got.out+got.err, c.says) {
			t.Errorf("%s: %d %q %q", c.args, got.code, got.out, got.err)
		}
	}
	if took := s.requests(); len(took) != 1 || took[0].Kind != operation.Confirm || took[0].To != "op9" || took[0].From != "go?" {
		t.Errorf("requests %+v", took)
	}
}
