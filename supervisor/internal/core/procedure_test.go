// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// beginProcedure returns a cluster of a, b and c in which the procedure "p" has just been requested.
func beginProcedure(t *testing.T, story string, steps ...cluster.Step) *world {
	t.Helper()
	w := tellWorld(t, story, "a", "b", "c")
	expectRefusal(t, w.send(operation.Request{Kind: operation.Procedure, ID: "p", By: "anna", Steps: steps}), "")
	return w
}

func restartOf(member string) cluster.Step {
	return cluster.Step{Kind: cluster.Restart, Restart: cluster.RestartRequest{Members: []string{member}}}
}

func (w *world) procedure() cluster.Procedure { return w.view().Procedure.Value }

func (w *world) confirm(question string) string {
	return w.send(operation.Request{Kind: operation.Confirm, To: "p", From: question})
}

func (w *world) expectEnd(t *testing.T, state cluster.OperationState, result string) {
	t.Helper()
	w.run(200*cluster.Second, func() bool { return w.procedure().State != cluster.Pending })
	if p := w.procedure(); p.State != state || !strings.HasPrefix(p.Result, result) {
		t.Errorf("%s: %q, want %s: %q", p.State, p.Result, state, result)
	}
	if len(w.violations) > 0 {
		t.Error(w.violations)
	}
}

func (w *world) expectPosition(t *testing.T, want string) {
	t.Helper()
	if got := w.procedure().Result; got != want {
		t.Errorf("the procedure is at %q, want %q", got, want)
	}
}

// Ensure each step happens once, whenever the supervisors restart.
func TestProcedureOutlivesRestarts(t *testing.T) {
	for delay := cluster.Span(0); delay < 6*cluster.Second; delay += 130 * cluster.Millisecond {
		w := beginProcedure(t, "quorum 1 1; born; run 1",
			restartOf("b"), cluster.Step{Kind: cluster.Switchover, To: "b"}, cluster.Step{Kind: cluster.Reinit, To: "c"})
		w.run(delay, nil)
		w.tellStory(t, "restart a; restart b; restart c")
		w.expectEnd(t, cluster.Done, "all steps are done")
		w.tellStory(t, "healthy 10")
		var past []string
		for _, p := range w.view().Past.Value.Operations {
			past = append(past, p.ID+" "+p.String()+" by "+p.By)
		}
		const want = "p.1 restart of b by anna, p.2 switchover to b by anna"
		if got := strings.Join(past, ", "); got != want || w.primary() != "b" || w.view().Epoch.Value.Epoch != 2 {
			t.Fatalf("restart after %s: %q leads in epoch %d after %s", delay, w.primary(), w.view().Epoch.Value.Epoch, got)
		}
	}
}

// Ensure a procedure waits for an answer without a limit, also when the leader is lost, and an
// answer counts only for its own question.
func TestProcedureWaitsForAnswer(t *testing.T) {
	w := beginProcedure(t, "quorum 1 1; born; run 1",
		cluster.Step{Question: "first?"}, cluster.Step{Question: "second?"}, cluster.Step{Kind: operation.Pause})
	w.tellStory(t, "run 100; kill-host a; run 100")
	const notAsked = "no operation with the ID p asks this question"
	expectRefusal(t, w.confirm("second?"), notAsked)
	expectRefusal(t, w.confirm("first?"), "")
	expectRefusal(t, w.confirm("first?"), notAsked)
	w.tellStory(t, "run 10")
	if w.view().Config.Value.Paused {
		t.Fatal("a step was taken before the answer")
	}
	expectRefusal(t, w.confirm("second?"), "")
	w.expectEnd(t, cluster.Done, "all steps are done")
	if !w.view().Config.Value.Paused {
		t.Error("the last step was left out")
	}
}

// Ensure a procedure ends with the step that is refused, fails or is replaced.
func TestProcedureFails(t *testing.T) {
	pause := cluster.Step{Kind: operation.Pause}
	for _, c := range []struct {
		story  string
		step   cluster.Step
		result string
	}{
		{"run 1", cluster.Step{Kind: cluster.Switchover, To: "x"}, "step 2 of 3, switchover: there is no member x"},
		{"uncopyable c", cluster.Step{Kind: cluster.Reinit, To: "c"}, "step 2 of 3, reinit: given up after 3 attempts"},
		{"slow a; run 1; failover c", cluster.Step{Kind: cluster.Switchover, To: "b"}, "step 2 of 3, switchover: another operation has replaced it"},
	} {
		w := beginProcedure(t, "born; run 1", cluster.Step{Kind: operation.Resume}, c.step, pause)
		w.tellStory(t, c.story)
		w.expectEnd(t, cluster.Failed, c.result)
		if w.view().Config.Value.Paused {
			t.Errorf("%s: the next step was taken", c.result)
		}
	}
}

// Ensure other planned work waits for a procedure, and cancelling it also cancels its step.
func TestCancelProcedure(t *testing.T) {
	w := beginProcedure(t, "born; run 1; refuse c", cluster.Step{Kind: cluster.Reinit, To: "c"}, restartOf("b"))
	w.tellStory(t, "run 1")
	const busy = "procedure is under way: wait for the end, or run pgvigil cancel"
	expectRefusal(t, w.request(cluster.Restart, ""), busy)
	expectRefusal(t, w.request(operation.Procedure, ""), busy)
	expectRefusal(t, w.cancel(""), "")
	w.expectEnd(t, cluster.Failed, "cancelled by an operator after 0 of 2 steps")
	if w.tellStory(t, "run 10"); len(operation.Pending(w.view())) > 0 || w.view().Restart.Exists() {
		t.Errorf("work goes on: %v", operation.Pending(w.view()))
	}
	expectRefusal(t, w.send(operation.Request{Kind: operation.Procedure, Steps: []cluster.Step{restartOf("x")}}), "there is no member x")
	twice := []cluster.Step{{Question: "go?"}, {Question: "go?"}}
	expectRefusal(t, w.send(operation.Request{Kind: operation.Procedure, Steps: twice}), `an answer must belong to one step, but two steps ask "go?"`)
	forced := []cluster.Step{{Kind: cluster.Failover, To: "b"}}
	expectRefusal(t, w.send(operation.Request{Kind: operation.Procedure, Steps: forced}), `"failover" cannot be a step`)
}

// Ensure the cluster is given back to Patroni only by a paused leader whose standbys all run.
func TestPlanGiveBack(t *testing.T) {
	for story, want := range map[string]string{
		"born; pause; run 1": "",
		"born; run 1":        "the cluster is not paused: run pgvigil pause first",
		"born; switchover b; run 5; pause; run 1":  `"b" is the leader: run this command on the host of the leader`,
		"born; pause; kill-host c; run 20":         "c is no running standby: repair this member, or remove it with pgvigil forget",
		"born; refuse c; reinit c; pause; run 0.5": "reinit of c is under way: wait for the end, or run pgvigil cancel",
	} {
		expectRefusal(t, tellWorld(t, story, "a", "b", "c").request(operation.GiveBack, "patroni1"), want)
	}
}

// Ensure an operator's pause holds a procedure, but its own pause does not.
func TestProcedureInPause(t *testing.T) {
	w := beginProcedure(t, "born; pause; run 1", cluster.Step{Question: "go?"},
		cluster.Step{Kind: operation.Pause}, cluster.Step{Kind: cluster.Switchover, To: "b"}, cluster.Step{Kind: operation.Resume})
	w.tellStory(t, "resume; run 2; pause; run 1")
	w.expectPosition(t, "step 1 of 4 waits for pgvigil operations confirm p: go?")
	expectRefusal(t, w.confirm("go?"), "")
	w.tellStory(t, "run 100; primary a")
	w.expectPosition(t, "step 2 of 4, pause: the cluster is paused")
	w.tellStory(t, "resume")
	w.expectEnd(t, cluster.Done, "all steps are done")
	w.tellStory(t, "primary b")
}

// Ensure pgvigil cancel ends an operator's handover, and not the procedure beside it.
func TestCancelHandoverBesideProcedure(t *testing.T) {
	w := beginProcedure(t, "born; run 1; slow a", cluster.Step{Question: "go?"})
	expectRefusal(t, w.request(cluster.Switchover, "b"), "")
	expectRefusal(t, w.cancel(""), "")
	if op := w.view().Operation.Value; op.State != cluster.Failed || w.procedure().State != cluster.Pending {
		t.Errorf("the switchover is %s, and the procedure %s", op.State, w.procedure().State)
	}
}

// Ensure a procedure about a member does not keep its own step from forgetting this member.
func TestProcedureForgetsItsMember(t *testing.T) {
	w := tellWorld(t, "born; kill-host c; run 20", "a", "b", "c")
	steps := []cluster.Step{{Question: "go?"}, {Kind: operation.Forget, To: "c"}}
	expectRefusal(t, w.send(operation.Request{Kind: operation.Procedure, ID: "p", To: "c", Steps: steps}), "")
	expectRefusal(t, w.request(operation.Forget, "c"), "procedure of c is under way: cancel it first")
	expectRefusal(t, w.confirm("go?"), "")
	w.expectEnd(t, cluster.Done, "all steps are done")
}
