// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// Ensure an operator can name a new leader while the cluster has none, whatever state the cluster
// was left in. Ensure a request that cannot succeed is refused.
func TestAdmitFailover(t *testing.T) {
	const allDown = "kill-host a; kill-host b; kill-host c"
	for _, c := range []struct {
		name, story, candidate string
		force                  bool
		refused                string
	}{
		{"paused, and every host was restarted", "born; pause; run 3; " + allDown + "; boot b; boot c; run 20", "b", false, ""},
		{"the same, quorum", "quorum 1 1; born; pause; run 3; " + allDown + "; boot a; boot b; boot c; run 20", "c", false, ""},
		{"paused, one standby restarted, the leader lost", "born; pause; run 3; kill-host a; kill-host b; boot b; run 20", "b", false, ""},
		{"it alone is left, and was being copied", "quorum 1 1; born; reinit c; run 1; " + allDown + "; boot c; run 20", "c", true, ""},
		{"its data were to be replaced, but nobody leads any more", "born; reinit b; run 0.4; kill-host a; kill-host c; delete leader; run 20", "b", false, ""},
		{"it alone is left, and tagged", "nofailover b; born; kill-host a; kill-host c; run 20", "b", false, ""},
		{"it may lack commits", "quorum 1 1; born; reinit c; run 1; " + allDown + "; boot c; run 20", "c", false, "--accept-data-loss"},
		{"it has no data", "uncopyable c; run 10; kill-host a; kill-host b; run 20", "c", true, "has no data"},
		{"it has other data", "born; " + allDown + "; foreign c 5; boot c; run 20", "c", true, "of another cluster"},
		{"it has the data of a backup", "end a; end c; foreign b 7; run 5", "b", true, ""},
		{"the same, without consent", "end a; end c; foreign b 7; run 5", "b", false, "--accept-data-loss"},
		{"it leads", "born", "a", true, "leads already"},
		{"it is lost", "born; " + allDown + "; boot b; run 20", "c", true, "is silent"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld("a", "b", "c")
			for _, command := range strings.Split(c.story, ";") {
				if err := w.perform(strings.Fields(command)); err != nil {
					t.Fatal(err)
				}
			}
			op := cluster.Operation{ID: "1", Kind: cluster.Failover, To: c.candidate, Force: c.force, State: cluster.Pending}
			n := w.node(c.candidate)
			if !n.up {
				n = w.node("b")
			}
			_, refusal := operation.Plan(n.situation(), operation.Request{Kind: op.Kind, To: op.To, Force: op.Force})
			if c.refused != "" {
				if refusal == nil || !strings.Contains(refusal.Reason, c.refused) {
					t.Errorf("refused with %v, want %q", refusal, c.refused)
				}
				return
			}
			if refusal != nil {
				t.Fatal(refusal)
			}
			leads := func() bool { return n.pg.Running && n.pg.Primary }
			if LeadershipInForce(n.state, n.o, n.policy) && n.o.View.Leader.Value.Holder == c.candidate || leads() {
				t.Fatalf("%s leads already", c.candidate)
			}
			w.ask(op)
			if w.run(20*cluster.Second, leads); !leads() {
				t.Errorf("%s does not lead but says %s", c.candidate, n.rule)
			}
		})
	}
}
