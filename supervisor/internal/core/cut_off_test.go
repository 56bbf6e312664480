// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"testing"

	. "github.com/pgvigil/pgvigil/supervisor/internal/core"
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
			w.run(20*Second, w.healthy)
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
			w.run(2*Second, func() bool { return leader.state.Routed.CutOff })
			if got := leader.state.Routed.CutOff; got != want {
				t.Errorf("cut off %t, want %t", got, want)
			}
		})
	}
}

// Ensure the routers learn that their host cannot connect to the primary, and that this is over.
func TestPrimaryBlocked(t *testing.T) {
	w := newWorld("a", "b", "c")
	w.makeQuorum(1, 1)
	for _, n := range w.nodes {
		n.policy.Routers = true
	}
	w.run(20*Second, w.healthy)
	for _, step := range []struct {
		commands []string
		want     bool
	}{{[]string{"overload", "wall"}, true}, {[]string{"mend"}, false}} {
		for _, command := range step.commands {
			if err := w.inflict(command, w.node("a")); err != nil {
				t.Fatal(err)
			}
		}
		w.run(10*Second, nil)
		own, other := w.node("a").state.Routed, w.node("b").state.Routed
		if w.primary() != "a" || own.PrimaryBlocked || other.PrimaryBlocked != step.want {
			t.Errorf("after %s: %s leads, a has the routes %+v, b has %+v", step.commands, w.primary(), own, other)
		}
	}
}
