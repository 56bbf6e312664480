// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure a leader tells the routers that it is cut off if neither the other members nor the DCS
// answer. Ensure it does not do so while the DCS answers.
func TestCutOff(t *testing.T) {
	for fault, want := range map[string]bool{"deaf": true, "mute": true, "cut": true, "dcsless": false, "end": false} {
		t.Run(fault, func(t *testing.T) {
			w := newWorld("a", "b", "c")
			w.makeQuorum(1, 1)
			for _, n := range w.nodes {
				n.policy.Routers = true
			}
			w.run(20*cluster.Second, w.healthy)
			leader := w.node(w.primary())
			if told := leader.state.Routed; told == nil || told.CutOff {
				t.Fatalf("told the routers of a leader that is well: %+v", told)
			}
			if err := w.inflict(fault, leader); err != nil {
				t.Fatal(err)
			}
			if fault == "end" { // the other supervisors have ended; this supervisor and the DCS still work
				leader.frozen, leader.gone = false, false
				for _, n := range w.nodes {
					n.frozen = n != leader
				}
			}
			w.run(2*cluster.Second, func() bool { return leader.state.Routed.CutOff })
			if got := leader.state.Routed.CutOff; got != want {
				t.Errorf("cut off %t, want %t", got, want)
			}
		})
	}
}

// Ensure the routers learn that only their host cannot connect to the primary.
func TestPrimaryBlocked(t *testing.T) {
	w := newWorld("a", "b", "c")
	w.makeQuorum(1, 1)
	for _, n := range w.nodes {
		n.policy.Routers = true
	}
	w.run(20*cluster.Second, w.healthy)
	a, b, c := w.node("a"), w.node("b"), w.node("c")
	for _, step := range []struct {
		name string
		play func()
		want bool
	}{
		{"firewall on b", func() { b.defects.walledIn = true }, true},
		{"no DCS", func() { w.dcs.down = true }, false},
		{"repair", func() { w.dcs.down, b.defects = false, defects{} }, false},
		{"overload of a", func() { a.defects = defects{overloaded: true, walled: true} }, false},
	} {
		step.play()
		w.run(10*cluster.Second, nil)
		if w.primary() != "a" || b.state.Routed.PrimaryBlocked != step.want || c.state.Routed.PrimaryBlocked {
			t.Errorf("%s: %q leads, b has the routes %+v, c has %+v", step.name, w.primary(), b.state.Routed, c.state.Routed)
		}
	}
}
