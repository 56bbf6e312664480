// SPDX-License-Identifier: Apache-2.0

package core_test

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// Ensure a member can be forgotten when it is gone, but not while the cluster still needs it.
func TestForgetMember(t *testing.T) {
	for _, c := range []struct {
		name, story, member, refused string
	}{
		{"alive", "born", "c", "is running"},
		{"itself", "born", "a", "is running"},
		{"unknown", "born", "d", "there is no member d"},
		{"gone", "born; kill-host c; run 20", "c", ""},
		{"gone, quorum", "quorum 1 1; born; kill-host c; run 20", "c", ""},
		{"needed for commits", "quorum 2 2; born; kill-host c; run 20", "c", "commits still wait for c"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld("a", "b", "c")
			for _, command := range strings.Split(c.story, ";") {
				if err := w.perform(strings.Fields(command)); err != nil {
					t.Fatal(err)
				}
			}
			n := w.node("a")
			commit, refusal := operation.Plan(n.situation(), operation.Request{Kind: operation.Forget, To: c.member})
			if c.refused != "" {
				if refusal == nil || !strings.Contains(refusal.Reason, c.refused) {
					t.Errorf("refused with %v, want %q", refusal, c.refused)
				}
				return
			}
			if refusal != nil {
				t.Fatal(refusal)
			}
			withdrawn := false
			for _, write := range commit.Writes {
				if b, ok := write.Record.(cluster.Ballot); ok && b.Withdrawn && write.Key == cluster.KeyBallot(c.member) {
					withdrawn = true
					continue
				}
				if write.Record != nil {
					t.Errorf("%s is written", write.Key)
				}
				delete(w.dcs.keys, write.Key)
			}
			if !withdrawn {
				t.Error("the ballot is not withdrawn")
			}
			w.dcs.rev++
			w.run(10*cluster.Second, nil)
			if got := n.o.View.Member(c.member); got.Exists() {
				t.Errorf("%v is there again", got.Value)
			}
			if strings.Contains(n.state.Applied, c.member) {
				t.Errorf("the leader keeps a slot for it: %q", n.state.Applied)
			}
		})
	}
}
