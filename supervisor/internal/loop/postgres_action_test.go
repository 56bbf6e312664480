// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// slow replaces an action by one that reports progress and runs until the test ends it or the loop
// cancels it.
func (n *node) slow(k core.ActionKind) (end chan struct{}) {
	end = make(chan struct{})
	n.pg.script[k] = func(ctx context.Context, progress func(core.Job)) core.Finished {
		progress(core.Job{Phase: "copying", Done: 5, Total: 10})
		select {
		case <-end:
			return core.Finished{Outcome: core.OutcomeDone}
		case <-ctx.Done():
			return core.Finished{Outcome: core.OutcomeUnknown, Message: "cancelled"}
		}
	}
	return end
}

// Ensure only one PostgreSQL action runs at a time: a second action is dropped. Ensure the loop
// sees the progress of the action, and its end exactly once.
func TestJobSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		end := n.slow(core.ActClone)
		since := n.clock()
		n.startJob(t.Context(), core.Action{Kind: core.ActClone, Epoch: 3})
		n.startJob(t.Context(), core.Action{Kind: core.ActStop, Epoch: 3})
		synctest.Wait()
		want := core.Job{Kind: core.ActClone, Epoch: 3, Since: since, Phase: "copying", Done: 5, Total: 10}
		if got := n.inbox.takeObservation(n.clock(), n.dog, n.peers).Job; got == nil || *got != want {
			t.Errorf("job %+v, want %+v", got, want)
		}
		pass(time.Second)
		close(end)
		n.lanes.wait()
		o := n.inbox.takeObservation(n.clock(), n.dog, n.peers)
		if len(o.Finished) != 1 || o.Job != nil {
			t.Fatalf("finished %+v, job %+v", o.Finished, o.Job)
		}
		if f := o.Finished[0]; f.Kind != core.ActClone || f.Epoch != 3 || f.Outcome != core.OutcomeDone ||
			f.At != n.clock() {
			t.Errorf("finished %+v", f)
		}
		if got := n.pg.did(); len(got) != 1 {
			t.Errorf("done %v", got)
		}
		if again := n.inbox.takeObservation(n.clock(), n.dog, n.peers).Finished; len(again) != 0 {
			t.Errorf("told again: %v", again)
		}
	})
}

// Ensure progress that arrives after the end of an action does not show the action as running
// again.
func TestLateProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		var late func(core.Job)
		n.pg.script[core.ActClone] = func(_ context.Context, progress func(core.Job)) core.Finished {
			late = progress
			return core.Finished{Outcome: core.OutcomeDone}
		}
		n.startJob(t.Context(), core.Action{Kind: core.ActClone})
		n.lanes.wait()
		late(core.Job{Phase: "copying"})
		if n.observation().Job != nil {
			t.Error("the job is back")
		}
	})
}

// Ensure the end of an action counts from now if the plugin reports a time in the future. Otherwise
// every later report would look older than the action.
func TestEndFromTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.pg.script[core.ActClone] = func(context.Context, func(core.Job)) core.Finished {
			return core.Finished{Outcome: core.OutcomeDone, At: n.clock().Add(1000 * cluster.Second)}
		}
		n.startJob(t.Context(), core.Action{Kind: core.ActClone})
		n.lanes.wait()
		if at := n.observation().Finished[0].At; at != n.clock() {
			t.Errorf("at %d, now %d", at, n.clock())
		}
	})
}

// Ensure fencing cancels the running action of the plugin.
func TestFenceCancelsJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.slow(core.ActStop)
		n.startJob(t.Context(), core.Action{Kind: core.ActStop})
		pass(time.Second)
		n.fencePostgres(t.Context())
		n.lanes.wait()
		o := n.observation()
		if o.Job != nil || len(o.Finished) != 1 || o.Finished[0].Outcome != core.OutcomeUnknown {
			t.Errorf("job %+v, finished %+v", o.Job, o.Finished)
		}
		if o.Postgres == nil || o.Postgres.Status != cluster.StatusCrashed {
			t.Errorf("PostgreSQL %+v", o.Postgres)
		}
	})
}
