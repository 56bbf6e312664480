// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Ensure the cluster recovers when the supervisors execute only the first actions of some plans.
func TestPlansCutOff(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld("a", "b", "c")
		if rapid.Bool().Draw(t, "quorum") {
			w.makeQuorum(1, 1)
		}
		if err := w.perform([]string{"born"}); err != nil {
			t.Fatal(err)
		}
		cuts := rapid.SliceOfN(rapid.IntRange(0, 3), 1, 40).Draw(t, "cuts")
		w.cutPlan = func(plan Plan) Plan {
			if len(cuts) == 0 {
				return plan
			}
			n := min(cuts[0], len(plan))
			cuts = slices.Delete(cuts, 0, 1)
			return plan[:n]
		}
		what := rapid.SampledFrom([]string{"kill-postmaster", "switchover", "restart", "kill-host"}).Draw(t, "what")
		if err := w.perform([]string{what, "a"}); what != "switchover" && err != nil {
			t.Fatal(err)
		}
		if what == "switchover" {
			_ = w.perform([]string{what, "b"})
		}
		w.run(2*cluster.Second, nil)
		if what == "kill-host" {
			_ = w.perform([]string{"boot", "a"})
		}
		w.cutPlan = nil
		w.run(30*cluster.Second, w.healthy)
		if !w.healthy() || len(w.violations) > 0 {
			t.Fatalf("not healthy: %v\n%s", w.violations, w.out.String())
		}
	})
}
