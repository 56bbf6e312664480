// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// request asks the supervisor of the first node for an operation. It returns the refusal, which is
// empty if the operation is pending now.
func (w *world) request(kind cluster.OperationKind, to string) string {
	return w.submit(cluster.Operation{ID: string(kind) + " " + to, Kind: kind, To: to, State: cluster.Pending})
}

func (w *world) submit(op cluster.Operation) string {
	if refusal := w.send(operation.Request{ID: op.ID, Kind: op.Kind, From: op.From, To: op.To}); refusal != "" {
		return refusal
	}
	w.run(2*step, nil)
	return ""
}

func (w *world) isCopying(name string) bool {
	job := w.node(name).job
	return job != nil && job.action.Kind == ActClone
}

// tellWorld returns a world after some commands: see perform.
func tellWorld(t *testing.T, story string, names ...string) *world {
	t.Helper()
	w := newWorld(names...)
	for _, command := range strings.Split(story, ";") {
		if err := w.perform(strings.Fields(command)); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

func expectRefusal(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("refused with %q, want %q", got, want)
	}
}

// Ensure members are copied at the same time, a switchover waits for none of them, and each reinit
// ends by itself.
func TestReinitsAtTheSameTime(t *testing.T) {
	w := tellWorld(t, "born", "a", "b", "c", "d", "e")
	expectRefusal(t, w.request(cluster.Reinit, "b"), "")
	expectRefusal(t, w.request(cluster.Reinit, "c"), "")
	expectRefusal(t, w.request(cluster.Reinit, "c"), "reinit of c is under way: wait for the end, or run pgvigil cancel c")
	both := func() bool { return w.isCopying("b") && w.isCopying("c") }
	if w.run(2*cluster.Second, both); !both() {
		t.Fatal("b and c are not copied at the same time")
	}
	expectRefusal(t, w.request(cluster.Switchover, "b"), "b is being reinitialised: wait for the end, or run pgvigil cancel b")
	expectRefusal(t, w.request(cluster.Switchover, "d"), "")
	led := func() bool { return w.primary() == "d" }
	if w.run(cluster.Second, led); !led() {
		t.Fatalf("%q leads, want d", w.primary())
	}
	if len(operation.Pending(w.view())) != 2 {
		t.Error("the switchover waited for a reinit, or ended a reinit")
	}
	w.run(20*cluster.Second, func() bool { return len(operation.Pending(w.view())) == 0 })
	for _, name := range []string{"b", "c"} {
		if op := w.view().Reinits.Value.Of(name); op.State != cluster.Done {
			t.Errorf("%s: %s %s", op, op.State, op.Result)
		}
	}
}

// Ensure the last standby that can take over is not copied together with others. Ensure a standby
// that cannot take over is copied at any time.
func TestReinitOfLastStandby(t *testing.T) {
	w := tellWorld(t, "born", "a", "b", "c")
	expectRefusal(t, w.request(cluster.Reinit, "b"), "")
	const needed = "the cluster needs c while the data of b are replaced: wait for the end"
	expectRefusal(t, w.request(cluster.Reinit, "c"), needed)
	w.run(2*cluster.Second, func() bool { return w.isCopying("b") })
	w.cancel("b")
	w.run(2*step, nil)
	expectRefusal(t, w.request(cluster.Reinit, "c"), needed) // the copy that has begun goes on
	w.run(20*cluster.Second, w.healthy)
	expectRefusal(t, w.request(cluster.Reinit, "c"), "")

	w = tellWorld(t, "born; kill-host c; foreign c 4711; boot c; run 5", "a", "b", "c")
	expectRefusal(t, w.request(cluster.Reinit, "b"), "")
	expectRefusal(t, w.request(cluster.Reinit, "c"), "")
}

// Ensure min_sync standbys are left while members are copied.
func TestReinitKeepsMinSync(t *testing.T) {
	w := tellWorld(t, "quorum 2 2; born; run 5", "a", "b", "c", "d", "e")
	expectRefusal(t, w.request(cluster.Reinit, "b"), "")
	expectRefusal(t, w.request(cluster.Reinit, "c"), "")
	expectRefusal(t, w.request(cluster.Reinit, "d"), "the cluster needs d while the data of b are replaced: wait for the end")
}

// Ensure each reinit can be cancelled, and the others go on.
func TestCancelReinit(t *testing.T) {
	w := tellWorld(t, "born; refuse b; refuse c; reinit b; reinit c; run 1", "a", "b", "c", "d")
	expectRefusal(t, w.cancel(""), "2 reinits are pending: name the member, as in pgvigil cancel b")
	w.cancel("b")
	w.run(cluster.Second, nil)
	if b, c := w.view().Reinits.Value.Of("b"), w.view().Reinits.Value.Of("c"); b.Result != "cancelled by an operator" || c.State != cluster.Pending {
		t.Errorf("%s is %s, %s is %s", b, b.Result, c, c.State)
	}
	w.cancel("")
	if left := operation.Pending(w.view()); len(left) != 0 {
		t.Errorf("still pending: %v", left)
	}
}

// Ensure an operator can name the member to copy. Ensure no other member is copied if that one
// cannot be reached.
func TestReinitFrom(t *testing.T) {
	w := tellWorld(t, "born; clonefrom d; run 3", "a", "b", "c", "d")
	copyTo := func(to, from string) string {
		return w.submit(cluster.Operation{ID: "from " + from, Kind: cluster.Reinit, From: from, To: to, State: cluster.Pending})
	}
	ended := func() bool { return len(operation.Pending(w.view())) == 0 }
	expectRefusal(t, copyTo("c", "c"), "c cannot be copied: this member is to be replaced")
	expectRefusal(t, copyTo("c", "x"), "x cannot be copied: there is no such member")
	for _, from := range []string{"b", "a"} {
		expectRefusal(t, copyTo("c", from), "")
		if from == "b" {
			expectRefusal(t, w.request(cluster.Reinit, "b"), "the data of b are needed for the reinit of c from b: wait for the end")
		}
		w.run(20*cluster.Second, ended)
		if op := w.view().Reinits.Value.Of("c"); op.Result != "cloned from "+from {
			t.Errorf("%s: %s %s", op, op.State, op.Result)
		}
		w.run(20*cluster.Second, w.healthy)
	}
	expectRefusal(t, copyTo("c", "b"), "")
	w.node("c").apart = "b"
	w.run(100*cluster.Second, ended)
	if op := w.view().Reinits.Value.Of("c"); op.State != cluster.Failed || !w.healthy() {
		t.Errorf("%s: %s %s", op, op.State, op.Result)
	}
}

// Ensure a reinit in the record of an earlier version is carried out and ends there.
func TestReinitOfEarlierVersion(t *testing.T) {
	w := tellWorld(t, "born", "a", "b", "c")
	w.dcs.apply([]cluster.Write{{Key: cluster.KeyOperation, Record: cluster.Operation{ID: "1", Kind: cluster.Reinit, To: "b", State: cluster.Pending}}})
	w.run(5*cluster.Second, func() bool { return w.view().Operation.Value.State != cluster.Pending })
	if op := w.view().Operation.Value; op.State != cluster.Done || op.Result != "cloned from a" {
		t.Errorf("%s: %s %s", op, op.State, op.Result)
	}
}
