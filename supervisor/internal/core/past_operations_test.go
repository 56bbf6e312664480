// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// Ensure the results of replaced operations stay in the DCS, each once.
func TestPastOperations(t *testing.T) {
	w := tellWorld(t, "born; run 1", "a", "b", "c")
	for _, r := range []operation.Request{
		{Kind: cluster.Switchover, To: "b"},
		{Kind: cluster.Restart, Restart: cluster.RestartRequest{Members: []string{"a"}}},
		{Kind: cluster.Reinit, To: "a"},
		{Kind: cluster.Switchover, To: "c"},
		{Kind: cluster.Restart, Restart: cluster.RestartRequest{Members: []string{"c"}}},
	} {
		r.ID = fmt.Sprint(w.now)
		expectRefusal(t, w.send(r), "")
		w.tellStory(t, "run 5")
	}
	var got []string
	for _, p := range w.view().Past.Value.Operations {
		got = append(got, p.String()+" "+string(p.State))
	}
	want := []string{"switchover to b done", "restart of a done", "reinit of a done", "switchover to c done"}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
