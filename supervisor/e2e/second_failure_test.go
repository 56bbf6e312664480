// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestSecondFailure kills a second host during the takeover that follows the loss of the first one.
func TestSecondFailure(t *testing.T) {
	playSecondFailures(t,
		fault{name: "the first to vote, which comes back first", play: lose(voter, false), registers: true},
		fault{name: "the winner, after the old primary", play: lose(winner, true), registers: true})
}

// TestSecondFailureOrders plays the other orders, which make test leaves to the simulator.
func TestSecondFailureOrders(t *testing.T) {
	playSecondFailures(t,
		fault{name: "the first to vote, after the old primary", play: lose(voter, true), registers: true},
		fault{name: "the winner, which comes back first", play: lose(winner, false), registers: true},
		fault{name: "the next primary, while the old one is rewound to it", play: loseRewinding})
}

func playSecondFailures(t *testing.T, faults ...fault) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum"})
	for _, f := range faults {
		if !t.Run(f.name, func(t *testing.T) { live(t, c, f) }) {
			t.Fatal("the cluster is not fit for the next fault")
		}
	}
}

// record contains the fields that the tests read in ballots, in the leader record and in member
// records.
type record struct {
	Name, Holder       string
	Epoch              uint64
	Withdrawn, Lacking bool
}

// voter returns the member that voted in an epoch, if the record is its ballot. Otherwise it is
// empty.
func voter(key string, r record, epoch uint64) string {
	if !strings.HasPrefix(key, "ballots/") || r.Epoch != epoch || r.Withdrawn {
		return ""
	}
	return r.Name
}

// winner returns the member that took over from the leader of an epoch, if the record is the new
// leader record. Otherwise it is empty.
func winner(key string, r record, epoch uint64) string {
	if key != "leader" || r.Epoch <= epoch {
		return ""
	}
	return r.Holder
}

// lose returns a fault that kills the primary's host, and then a second host as soon as a record in
// the DCS names it. It starts one of the two again. When clients can write, it starts the other
// one.
func lose(who func(key string, r record, epoch uint64) string, primaryFirst bool) func(*story) {
	return func(s *story) {
		struck := s.strike(who)
		s.do(s.primary.KillHost())
		back, late := s.struck(struck), s.primary
		if primaryFirst {
			back, late = late, back
		}
		s.pass(time.Second)
		s.do(back.StartHost())
		s.moreAcks(50)
		s.do(late.StartHost())
	}
}

// loseRewinding kills the PostgreSQL of the primary. When this member is rewound and so has no
// vote, it kills the host of the next primary. Then it starts that host again, because the cluster
// may need the vote of either member.
func loseRewinding(s *story) {
	old, next := s.primary.Name, ""
	struck := s.strike(func(key string, r record, epoch uint64) string {
		if w := winner(key, r, epoch); w != "" {
			next = w
		}
		if key == "members/"+old && r.Lacking {
			return next
		}
		return ""
	})
	s.do(s.primary.KillPostmaster())
	back := s.struck(struck)
	s.pass(time.Second)
	s.do(back.StartHost())
	s.moreAcks(50)
}

// strike watches the DCS and calls who for each new record. It kills the host of the first node
// that who returns, unless this node is the primary.
func (s *story) strike(who func(key string, r record, epoch uint64) string) <-chan *lab.Node {
	s.Helper()
	epoch, err := s.ReadEpoch(s.Context())
	s.do(err)
	first, struck := make(chan struct{}, 1), make(chan *lab.Node, 1)
	first <- struct{}{}
	s.do(s.WatchRecords(s.Context(), func(key string, value []byte) {
		var r record
		if json.Unmarshal(value, &r) != nil {
			return
		}
		n := s.Node(who(key, r, epoch))
		if n == nil || n == s.primary {
			return
		}
		select {
		case <-first:
			if err := n.KillHost(); err != nil {
				s.Error(err)
			}
			struck <- n
		default:
		}
	}))
	return struck
}

// struck waits until strike has killed a node, and returns the node.
func (s *story) struck(killed <-chan *lab.Node) *lab.Node {
	s.Helper()
	select {
	case n := <-killed:
		s.Logf("killed in the middle of it: %s", n.Name)
		return n
	case <-time.After(patience):
		s.Fatalf("no second host to kill within %s", patience)
	}
	return nil
}
