// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// Ensure the only member of a cluster restarts its PostgreSQL in place, also when settings are to
// be lowered.
func TestRestartOfOnlyMember(t *testing.T) {
	for _, story := range []string{"run 10", "quorum 1 0; run 10", "run 10; lower a"} {
		w := tellWorld(t, story+"; restart-postgres; run 5; primary a", "a")
		if r := w.view().Restart.Value; r.State != cluster.Done {
			t.Errorf("%s: %s %s: %s", story, r, r.State, r.Result)
		}
		if w.node("a").pg.HasHigherSettings {
			t.Errorf("%s: the settings are not lower", story)
		}
	}
}

// Ensure at most one server is down at a time, whichever member the leader is.
func TestOneServerAtATime(t *testing.T) {
	for _, story := range []string{"born; run 1", "quorum 1 1; born; run 1", "born; run 1; switchover c; run 5"} {
		w := tellWorld(t, story+"; restart-postgres", "a", "b", "c", "d")
		restarted := 0
		w.run(20*cluster.Second, func() bool {
			down := 0
			for _, n := range w.nodes {
				if !n.pg.Running || !n.pg.Ready {
					down++
				}
			}
			if down > 1 {
				t.Fatalf("%s: %d servers are down", story, down)
			}
			restarted = max(restarted, strings.Count(w.view().Restart.Value.Result, ","))
			return w.view().Restart.Value.State != cluster.Pending
		})
		if r := w.view().Restart.Value; r.State != cluster.Done || restarted != 3 {
			t.Errorf("%s: %s %s: %s", story, r, r.State, r.Result)
		}
	}
}

// Ensure a restart that is cancelled touches no further member.
func TestCancelRestart(t *testing.T) {
	w := tellWorld(t, "born; run 1; restart-postgres; run 0.3; cancel; run 5", "a", "b", "c")
	if w.primary() != "a" {
		t.Errorf("%q leads", w.primary())
	}
	if r := w.view().Restart.Value; r.State != cluster.Failed || !strings.HasPrefix(r.Result, "cancelled by an operator") {
		t.Errorf("%s %s", r.State, r.Result)
	}
}

// Ensure the result of a scheduled restart that is cancelled says nothing about an earlier restart.
func TestCancelScheduledRestart(t *testing.T) {
	v := &cluster.View{Members: []cluster.Versioned[cluster.Member]{{Rev: 1, Value: cluster.Member{Name: "a", Postmaster: "2/2"}}}}
	v.Restart.Value = cluster.RollingRestart{
		Operation: cluster.Operation{ID: "earlier", Kind: cluster.Restart, State: cluster.Done},
		Targets:   []cluster.RestartTarget{{Name: "a", Postmaster: "1/1"}},
	}
	v.Schedule.Value.Operations = []cluster.ScheduledOperation{
		{Operation: cluster.Operation{ID: "later", Kind: cluster.Restart, State: cluster.Scheduled}},
	}
	c, refusal := operation.Plan(Recall(State{}, Observation{View: v}, Policy{}), operation.Request{Kind: operation.Cancel, To: "later", By: "anna"})
	if op := c.Operation; refusal != nil || op.Result != "cancelled by anna" {
		t.Errorf("%q, %v", op.Result, refusal)
	}
}

// Ensure a request cannot fill the DCS by naming the same members again and again.
func TestScheduledRestartNamesMembersOnce(t *testing.T) {
	n := tellWorld(t, "born; run 1", "a", "b").node("a")
	r := operation.Request{ID: "x", Kind: cluster.Restart, Restart: cluster.RestartRequest{Members: []string{"a", "b", "a"}}}
	_, refusal := operation.Plan(n.situation(), r.Between(n.o.Wall, n.o.Wall+1))
	if refusal == nil || !strings.Contains(refusal.Reason, "more than once") {
		t.Errorf("%v", refusal)
	}
}

// Ensure a name is checked as it is stored.
func TestScheduledSwitchoverNamesMember(t *testing.T) {
	w := tellWorld(t, "born; run 1", "a", "b")
	for _, name := range []string{" b", "a b", " "} {
		due := int64(w.now.Add(cluster.Second))
		expectRefusal(t, w.send(operation.Request{Kind: cluster.Switchover, To: name}.Between(due, due+1)), "there is no member "+name)
	}
}
