// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// outageSteps is how many steps an outage lasts: more than a lease and a promise.
const outageSteps = 10

// TestOutage ensures that nobody takes over while a leader without the DCS counts on promises. It
// tries every event at every step. Without a limit on the number of states, it also tries every two
// events.
func TestOutage(t *testing.T) {
	events := 1
	if *states == 0 {
		events = 2
	}
	for _, scope := range []outageScope{scopeAllAway, scopeOneBack, scopeJoins} {
		t.Run(string(scope), func(t *testing.T) {
			s := &outageSearch{}
			start := s.start(scope, events)
			calm := start.clone()
			for range 2 * outageSteps {
				s.pass(calm)
			}
			if !calm.Members[a].Primary {
				t.Error("the primary does not go on without the DCS")
			}
			r := s.explore(start, outageSteps)
			t.Logf("%d worlds", r.worlds)
			if r.story != "" {
				t.Errorf("broken:\n%s", r.story)
			}
		})
	}
}

// TestOutageMutants ensures that the search finds broken promises.
func TestOutageMutants(t *testing.T) {
	for _, x := range []struct {
		name   string
		scope  outageScope
		mutant Mutant
	}{
		{"a member forgets its promise", scopeAllAway, Mutant{
			Decided: func(_ core.State, _ core.Observation, s *core.State, plan core.Plan) core.Plan {
				s.Promised, s.PromisedIn = core.Promised{}, 0
				return plan
			},
		}},
		{"one promise is enough", scopeOneBack, Mutant{Observe: func(_ *node, o *core.Observation) {
			for i := range o.Heard {
				if p := o.Heard[(i+1)%len(o.Heard)].Promise; o.Heard[i].Promise.SentAt < p.SentAt {
					p.From = o.Heard[i].Name
					o.Heard[i].Promise = p
				}
			}
		}}},
		{"a member takes over although it is no candidate", scopeJoins, Mutant{Observe: func(_ *node, o *core.Observation) {
			if o.View != nil && o.Postgres.Role == cluster.RoleStandby {
				o.View.Cohort.Value.Candidates = nil
			}
		}}},
	} {
		t.Run(x.name, func(t *testing.T) {
			s := &outageSearch{}
			start := s.start(x.scope, 1)
			s.mutant = x.mutant
			r := s.explore(start, outageSteps)
			t.Logf("%d worlds\n%s", r.worlds, r.story)
			if r.story == "" {
				t.Error("not found")
			}
		})
	}
}
