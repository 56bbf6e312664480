// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// Ensure the log reports each new leader and the result of each operation once.
func TestChangesAreLoggedOnce(t *testing.T) {
	n := newNode(t, "a", dcstest.New())
	view := func(holder string, epoch cluster.Epoch, state cluster.OperationState) *cluster.View {
		v := &cluster.View{}
		v.Leader.Value.Holder, v.Leader.Value.Epoch = holder, epoch
		v.Operation.Value = cluster.Operation{ID: "x", Kind: cluster.Switchover, State: state, Result: "why"}
		v.Reinits.Value.Operations = []cluster.Operation{{ID: "y", Kind: cluster.Reinit, To: "b",
			State: state, Result: "copied"}}
		return v
	}
	asked := view("a", 1, cluster.Pending)
	n.Loop.state.Hold.Epoch, n.Loop.state.TakenBy = 1, "V-240"
	for _, v := range []*cluster.View{nil, view("a", 1, ""), asked, asked, view("a", 1, cluster.Pending), nil} {
		n.logClusterChanges(v)
	}
	n.Loop.state.Hold.Epoch = 0
	n.logClusterChanges(view("b", 2, cluster.Done))
	n.logClusterChanges(view("b", 2, cluster.Failed))
	for _, want := range []string{
		`"leadership taken" epoch=1`, `"operation asked for" operation=switchover`, `"leadership lost" epoch=1`,
		`"new leader" leader=b epoch=2 before=a`, `"operation done" operation=switchover`,
		`"operation failed" operation=switchover result=why`,
		`"operation asked for" operation=reinit`, `"operation done" operation=reinit result=copied`,
	} {
		if got := n.journal.count(want); got != 1 {
			t.Errorf("log says %d times %s", got, want)
		}
	}
}
