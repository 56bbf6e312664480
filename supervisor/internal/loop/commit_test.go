// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

func beatCommit(purpose core.CommitPurpose, rev cluster.Revision) *core.Commit {
	key := cluster.KeyMember("a")
	if purpose == core.CommitLeader {
		key = cluster.KeyLeader
		return &core.Commit{
			Purpose:  purpose,
			Compares: []cluster.Compare{{Key: key, Rev: rev}},
			Writes:   []cluster.Write{{Key: key, Record: cluster.Leader{Holder: "a", Renewal: 7}}},
		}
	}
	return &core.Commit{
		Purpose:  purpose,
		Compares: []cluster.Compare{{Key: key, Rev: rev}},
		Writes:   []cluster.Write{{Key: key, Record: cluster.Member{Name: "a"}}},
	}
}

// committed returns the results of the commits since the last call.
func (n *node) committed() []core.Committed {
	return n.inbox.takeObservation(n.clock(), n.dog, n.peers).Committed
}

// Ensure only one commit of each purpose is sent at a time, and commits of other purposes do not
// wait for it.
func TestCommitLanes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.dcs.Set(func(r *dcstest.Register) { r.Fault = dcstest.Hangs })
		n.startCommit(t.Context(), beatCommit(core.CommitMember, 0))
		n.startCommit(t.Context(), beatCommit(core.CommitMember, 0))
		n.startCommit(t.Context(), beatCommit(core.CommitLeader, 0))
		synctest.Wait()
		leader, member := n.dcs.Under(cluster.KeyLeader), n.dcs.Under("members/a")
		if leader != 1 || member != 1 {
			t.Errorf("under way: %d, %d", leader, member)
		}
		began := time.Now()
		n.lanes.wait()
		timeout := time.Duration(n.Policy.TTL / 4)
		if took := time.Since(began); took != timeout+retryPause {
			t.Errorf("lanes free after %s, patience is %s", took, timeout)
		}
		got := n.committed()
		if len(got) != 2 {
			t.Fatalf("reports %+v", got)
		}
		for _, c := range got {
			if c.Outcome != core.OutcomeUnknown || (c.Purpose == core.CommitLeader) != (c.Leader != nil) {
				t.Errorf("report %+v", c)
			}
		}
		if len(n.committed()) != 0 {
			t.Error("reported twice")
		}
	})
}

// Ensure the result of a commit is reported correctly, and every result but success makes the
// reader read the DCS.
func TestCommitOutcomes(t *testing.T) {
	cases := map[string]struct {
		fault dcstest.Fault
		rev   cluster.Revision
		want  core.Committed
		asks  bool
	}{
		"done":     {dcstest.Works, 0, core.Committed{Outcome: core.OutcomeDone, Revision: 1}, false},
		"conflict": {dcstest.Works, 99, core.Committed{Outcome: core.OutcomeRefused, Conflict: true}, true},
		"not sent": {dcstest.Down, 0, core.Committed{Outcome: core.OutcomeRefused}, true},
		"lost":     {dcstest.Loses, 0, core.Committed{Outcome: core.OutcomeUnknown}, true},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t, "a", dcstest.New())
				go n.DCS.Run(t.Context(), func(*cluster.View) {})
				pass(10 * latency)
				before, _ := n.dcs.Counts()
				n.dcs.Set(func(r *dcstest.Register) { r.Fault = c.fault })
				n.startCommit(t.Context(), beatCommit(core.CommitLeader, c.rev))
				pass(10 * latency)
				after, _ := n.dcs.Counts()
				n.lanes.wait()
				all := n.committed()
				if len(all) != 1 {
					t.Fatalf("reports %+v", all)
				}
				got := all[0]
				if got.Outcome != c.want.Outcome || got.Conflict != c.want.Conflict ||
					got.Revision != c.want.Revision ||
					got.Leader.Renewal != 7 {
					t.Errorf("report %+v, want %+v", got, c.want)
				}
				if asked := after > before; asked != c.asks {
					t.Errorf("reader asked: %t", asked)
				}
			})
		})
	}
}

// Ensure a plan that was made before the result of a commit was known does not send the next
// commit. Its compare would fail, and a renewal that fails in this way means that another member
// leads.
func TestStalePlanNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "a", dcstest.New())
		n.startCommit(t.Context(), beatCommit(core.CommitLeader, 0))
		n.lanes.wait()
		n.startCommit(t.Context(), beatCommit(core.CommitLeader, 0)) // decided while the first commit was in flight
		n.lanes.wait()
		if got := n.committed(); len(got) != 1 || got[0].Outcome != core.OutcomeDone {
			t.Errorf("reports %+v", got)
		}
		n.startCommit(t.Context(), beatCommit(core.CommitLeader, 1))
		n.lanes.wait()
		if got := n.committed(); len(got) != 1 || got[0].Outcome != core.OutcomeDone {
			t.Errorf("reports %+v", got)
		}
	})
}

// Ensure runLatest runs only the last of the functions that wait in a lane.
func TestLaneLatest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lanes
		var ran []int
		for i := range 4 {
			l.runLatest("one", func() { pass(time.Second); ran = append(ran, i) })
		}
		l.wait()
		if diff := cmp.Diff([]int{0, 3}, ran); diff != "" {
			t.Error(diff)
		}
	})
}

// Ensure the loop runs a tick as soon as a lane is free again, if the lane has dropped a function
// before.
func TestLaneWakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		woken := 0
		l := lanes{wake: func() { woken++ }}
		work := func() { pass(time.Second) }
		if !l.runIfFree("one", work) || l.runIfFree("one", work) || l.runIfFree("one", work) ||
			!l.runIfFree("other", work) {
			t.Error("lanes mixed up")
		}
		l.wait()
		if woken != 1 || !l.runIfFree("one", work) {
			t.Errorf("woken %d times", woken)
		}
		l.wait()
	})
}
