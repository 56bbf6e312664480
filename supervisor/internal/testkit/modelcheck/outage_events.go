// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcsmodel"
)

// outageEvent is something that happens to a member between two steps. It returns false if it would
// change nothing.
type outageEvent struct {
	name   string
	happen func(s *outageSearch, w *outage, i int) bool
}

var outageEvents = []outageEvent{
	{"%s loses or finds the DCS", func(_ *outageSearch, w *outage, i int) bool {
		w.Members[i].NoDCS = !w.Members[i].NoDCS
		return true
	}},
	{"%s loses or finds the other members", func(_ *outageSearch, w *outage, i int) bool {
		w.Members[i].Cut = !w.Members[i].Cut
		return true
	}},
	{"the supervisor of %s starts again", func(s *outageSearch, w *outage, i int) bool {
		m := &w.Members[i]
		d := m.State.Durable
		if s.mutant.Restart != nil {
			s.mutant.Restart(&d)
		}
		m.State, m.View, m.Heard, m.Started = core.State{Durable: d}, cluster.View{}, nil, true
		return true
	}},
	{"the host of %s starts again", func(_ *outageSearch, w *outage, i int) bool {
		m := &w.Members[i]
		m.kill()
		m.Boots++
		m.State = core.State{Durable: core.Durable{OfDisk: m.State.OfDisk}}
		m.View, m.Heard, m.Started = cluster.View{}, nil, true
		return true
	}},
	{"the supervisor of %s sleeps", func(_ *outageSearch, w *outage, i int) bool {
		w.Members[i].Asleep = true
		return w.Members[i].Started
	}},
	{"the DCS applies a late change of %s", func(s *outageSearch, w *outage, i int) bool {
		late := w.Members[i].Late
		w.Members[i].Late = nil
		return len(late) > 0 && s.apply(w, i, late[0])
	}},
	{"an operator asks for a failover to %s", func(_ *outageSearch, w *outage, i int) bool {
		if w.Store.Operation.Exists() {
			return false
		}
		w.Store.Revision++
		dcsmodel.PutRecord(&w.Store, cluster.Operation{ID: "op", Kind: cluster.Failover, To: names[i], State: cluster.Pending})
		return true
	}},
}

// outageResult is what a search found. Story is empty if no promise was broken.
type outageResult struct {
	worlds int
	story  string
}

// explore tries every event at every step, up to a number of steps.
func (s *outageSearch) explore(start *outage, steps int) outageResult {
	type known struct {
		world *outage
		story []string
	}
	level, n := []known{{start, nil}}, 0
	for range steps {
		seen := map[[32]byte]bool{}
		var next []known
		visit := func(from known, w *outage, what string) bool {
			story := from.story
			if what != "" {
				story = append(story[:len(story):len(story)], fmt.Sprintf("step %d: %s", w.Step-start.Step, what))
			}
			if s.broken == "" {
				s.pass(w)
			}
			if s.broken != "" {
				next = []known{{w, append(story[:len(story):len(story)], fmt.Sprintf("step %d: %s", w.Step-start.Step, s.broken))}}
				return false
			}
			if k := w.key(); !seen[k] {
				seen[k] = true
				next = append(next, known{w, story})
				n++
			}
			return true
		}
		for _, from := range level {
			if !visit(from, from.world.clone(), "") {
				return outageResult{n, strings.Join(next[0].story, "\n")}
			}
			for e := 0; from.world.Left > 0 && e < len(outageEvents)*outageNodes; e++ {
				event, i := outageEvents[e/outageNodes], e%outageNodes
				w := from.world.clone()
				w.Left--
				if event.happen(s, w, i) && !visit(from, w, fmt.Sprintf(event.name, names[i])) {
					return outageResult{n, strings.Join(next[0].story, "\n")}
				}
			}
		}
		level = next
	}
	return outageResult{worlds: n}
}

// outageScope says where C is when A and B lose the DCS.
type outageScope string

const (
	// scopeAllAway means that C has lost the DCS, too.
	scopeAllAway outageScope = "nobody reaches the DCS"
	// scopeOneBack means that only C reaches the DCS.
	scopeOneBack outageScope = "one member reaches the DCS"
	// scopeJoins means that C reaches the DCS, but its supervisor has never run. So A does not know C.
	scopeJoins outageScope = "a member joins"
)

// start returns a healthy cluster with the leader A, in which A and B lose the DCS now. The real
// core made this cluster.
func (s *outageSearch) start(scope outageScope, events int) *outage {
	w := &outage{Store: cluster.View{Revision: 1}, Left: events}
	for i := range w.Members {
		w.Members[i] = member{Started: i != c || scope != scopeJoins, Running: true, Primary: i == a, PID: 1, Timeline: 1}
		if i != a {
			w.Members[i].Upstream = names[a]
		}
	}
	for range 12 {
		s.pass(w)
	}
	for i := range w.Members {
		w.Members[i].NoDCS = i != c || scope == scopeAllAway
	}
	return w
}
