// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// tellStory performs commands of a transcript, separated by semicolons.
func (w *world) tellStory(t *testing.T, story string) {
	t.Helper()
	for _, command := range strings.Split(story, ";") {
		if err := w.perform(strings.Fields(command)); err != nil {
			t.Fatalf("%s: %v", command, err)
		}
	}
}

// depart does what the loop does for members that have to leave. It returns the names of those that
// have left.
func (w *world) depart() (left []string) {
	for _, n := range w.nodes {
		if n.frozen {
			continue
		}
		switch DepartureDue(n.state, n.o, n.policy) {
		case DepartStopped:
			n.o.Stopping, n.wake = true, w.now
		case DepartRunning:
			n.frozen = true
		}
		if n.o.Stopping && n.rule == "Q-080" {
			n.frozen = true
			for _, write := range cluster.RemoveMember(w.view(), n.name).Writes {
				w.dcs.rev++
				if delete(w.dcs.keys, write.Key); write.Record != nil {
					w.dcs.apply([]cluster.Write{write})
				}
			}
		}
		if n.frozen {
			left = append(left, n.name)
		}
	}
	return left
}

// Ensure the members leave a cluster in the right order, and the last primary keeps running without
// a supervisor, a deadman and synchronous standbys. A restart of supervisors changes nothing.
func TestDismantle(t *testing.T) {
	for name, c := range map[string]struct{ before, during string }{
		"async":             {"born", "run 0.01"},
		"quorum":            {"quorum 1 1; born", "run 0.01"},
		"all standbys sync": {"quorum 2 2; born", "run 0.01"},
		"restarts":          {"quorum 2 2; born", "run 0.05; restart a; restart b; run 0.05; restart c"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld("a", "b", "c")
			w.tellStory(t, c.before)
			a := w.node("a")
			w.tellStory(t, "restart a; run 0.1") // the leader itself knows at once that it leads
			commit, refusal := operation.Plan(a.situation(), operation.Request{Kind: operation.Dismantle})
			if refusal != nil {
				t.Fatal(refusal)
			}
			w.dcs.apply(commit.Writes)
			w.tellStory(t, c.during)
			var left []string
			w.run(30*cluster.Second, func() bool {
				w.write()
				left = append(left, w.depart()...)
				return len(left) == 3
			})
			if len(left) != 3 || left[2] != "a" {
				t.Fatalf("%v have left; %s", left, w.out.String())
			}
			w.run(20*cluster.Second, nil)
			if !a.pg.Running || !a.pg.Primary || a.pg.SyncNames != "" || a.armed != 0 {
				t.Errorf("the last primary: %+v, deadman %d", a.pg, a.armed)
			}
			for _, n := range w.nodes[1:] {
				if n.pg.Running {
					t.Errorf("PostgreSQL of %s runs", n.name)
				}
			}
			if len(w.violations) > 0 {
				t.Error(w.violations)
			}
		})
	}
}

// Ensure a cluster is not dismantled while a member is missing, or while something else is under
// way.
func TestBeginDismantling(t *testing.T) {
	for story, want := range map[string]string{
		"born; kill-host c; run 20":                          "the supervisor of c is silent",
		"quorum 1 1; born; kill-host a; kill-host c; run 10": "no member leads",
		"born; uncopyable c; reinit c; run 0.05":             "a reinit is under way",
		"born; dcs down; run 10":                             "the DCS cannot be reached",
		"born; restart b; run 0.1":                           "PostgreSQL of the leader a does not accept writes yet",
	} {
		w := newWorld("a", "b", "c")
		w.tellStory(t, story)
		b := w.node("b")
		_, refusal := operation.Plan(b.situation(), operation.Request{Kind: operation.Dismantle})
		if refusal == nil || !strings.Contains(refusal.Reason, want) {
			t.Errorf("%s: refused with %v, want %q", story, refusal, want)
		}
	}
}

// Ensure the leader tries again to drop the slot of a member that is gone, but not all the time.
func TestLeftoverSlot(t *testing.T) {
	w := newWorld("a", "b")
	w.tellStory(t, "born; run 10")
	a := w.node("a")
	plans := func(slots ...string) bool {
		pg := *a.o.Postgres
		pg.Slots = slots
		o := a.o
		o.Postgres = &pg
		_, plan, _ := Decide(a.state, o, a.policy)
		return slices.Contains(plan.Kinds(), ActApply)
	}
	if plans("b") || !plans("b", "c") {
		t.Errorf("applies again: %t without a leftover slot, %t with one", plans("b"), plans("b", "c"))
	}
	a.state.LastJobEnd = a.o.Now
	if plans("b", "c") {
		t.Error("applies again at once")
	}
}
