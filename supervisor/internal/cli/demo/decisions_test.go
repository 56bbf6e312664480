// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"testing"
	"time"
)

func TestNotableGap(t *testing.T) {
	after := func(ms int, rule string, plan ...string) decision {
		return decision{at: noon.Add(time.Duration(ms) * time.Millisecond), rule: rule, plan: plan}
	}
	got := ""
	for _, d := range notableDecisions([]decision{
		after(0, "A"), after(1000, "B", "commit"), after(1050, "C", "stop"), after(1060, "D"), after(1100, "C", "stop"),
		after(1200, "E"), after(1250, "F", "commit"),
	}) {
		got += d.rule
	}
	if got != "ACF" {
		t.Errorf("kept %s: what only passes, and what repeats, is not worth telling", got)
	}
}

func TestNewestOfAllNodes(t *testing.T) {
	got := newestDecisions(
		[]decision{{at: noon.Add(3), node: "a"}, {at: noon, node: "a"}, {at: noon.Add(2), node: "b"}},
		2,
	)
	if len(got) != 2 || got[0].node != "b" || got[1].node != "a" {
		t.Errorf("newest: %v", got)
	}
}
