// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"flag"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

var (
	only   = flag.String("scope", "", "search only the scopes whose names contain this")
	states = flag.Int("states", 50_000, "stop a search after so many states; 0 is never")
)

// TestMain makes the garbage collector run less often, because the search allocates much
// short-lived memory. Without a limit on the number of states, memory is more important than speed.
func TestMain(m *testing.M) {
	flag.Parse()
	if *states > 0 {
		debug.SetGCPercent(400)
	}
	m.Run()
}

// TestCore searches every scope: completely, or up to the number of states in the flag -states. The
// search is breadth-first, so it has then tried all shorter sequences of events.
func TestCore(t *testing.T) {
	for _, s := range allScopes() {
		if !strings.Contains(s.name, *only) {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			s.bounds.States = *states
			r := s.search(t, Mutant{})
			if r.Broken != "" {
				t.Errorf("broken:\n%s", r.Story)
			}
		})
	}
}

// TestMemberRegainsVote ensures that the search covers the way back to a vote: a member that was
// rewound may lack WAL. When it has caught up, it gets its vote back and joins the cohort.
func TestMemberRegainsVote(t *testing.T) {
	m := newModel(Bounds{Nodes: 3, K: 1, Epochs: 2}, Mutant{})
	lacking := func(w *world) bool { return m.nodes.get(w.nodes[a]).state.MayLackWAL }
	w := scriptedStart(rewinding, func(p *player) {
		p.do(evJobDone, a)
		if !lacking(p.w) {
			t.Error("A was rewound and lacks nothing")
		}
		p.runCalm(a, b, c)
	})(m)
	if lacking(&w) {
		t.Error("A has caught up and lacks something")
	}
	if s := m.stores.get(w.store); cohortNodes(s.cohort.Value).len() != 3 || !m.nodes.get(w.nodes[a]).pg.streaming {
		t.Errorf("the cluster is not whole: %s", s)
	}
}

// TestWaitForRestart ensures that the search covers members that hear that the PostgreSQL of the
// leader is gone. B knows that the leader restarts PostgreSQL in place, and waits. C does not know
// this yet, and begins to vote.
func TestWaitForRestart(t *testing.T) {
	m := newModel(Bounds{Nodes: 3, K: 1, Epochs: 2, Gone: true}, Mutant{})
	w := scriptedStart(steadyWithOperation(restartInPlace), func(p *player) {
		p.do(evView, a)
		p.do(evApply, a, 3)
		p.do(evAnswer, a, 3)
		p.do(evView, b)
		p.do(evQuiet, b)
		p.do(evQuiet, c)
	})(m)
	for i, want := range []core.ActionKind{b: "", c: core.ActDetach} {
		if got := m.nodes.get(w.nodes[i]).job.kind; got != want {
			t.Errorf("%s: %q is under way, want %q", names[i], got, want)
		}
	}
}

// search searches a scope and logs the result.
func (s scope) search(t *testing.T, mu Mutant) Result {
	began := time.Now()
	m := newModel(s.bounds, mu)
	r := m.explore(s.start(m))
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	t.Logf("%d states, depth %d, complete %t, %s, %d MB; %d nodes, %d stores, %d ticks", r.States, r.Depth, r.Complete,
		time.Since(began).Round(time.Millisecond), mem.HeapInuse>>20, len(m.nodes.all), len(m.stores.all), len(m.steps))
	return r
}
