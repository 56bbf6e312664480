// SPDX-License-Identifier: Apache-2.0

package core

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// handoverAsked reports whether a switchover is pending, or a failover while the leader is alive.
func (f *facts) handoverAsked() bool {
	return f.op.Kind == cluster.Switchover || f.op.Kind == cluster.Failover
}

// handoverBlocker returns why the pending handover cannot happen. It is empty while the handover
// can happen.
func (f *facts) handoverBlocker() string {
	switch {
	case f.op.Kind == cluster.Switchover && f.op.From != "" && f.op.From != f.p.Self.Name:
		return fmt.Sprintf("the leader is %s, not %s", f.p.Self.Name, f.op.From)
	case f.op.To == f.p.Self.Name && !f.op.IsInPlace():
		return fmt.Sprintf("%s leads already", f.op.To)
	case f.s.Operation.At != 0 && f.o.Now.Sub(f.s.Operation.At) >= f.p.OperationTimeout():
		return "the candidate did not catch up in time"
	case f.op.IsInPlace():
		return ""
	case f.op.To == "" && f.handoverCandidate() == "":
		return "no member can take over"
	case f.op.To != "" && f.whyNotPromotable(f.op.To) != "":
		return f.whyNotPromotable(f.op.To)
	case f.hasLasted(f.s.Operation.At, ObjectionPatience):
		return f.objectionToCandidate()
	}
	return ""
}

// objectionToCandidate returns why the self-tests speak against the pending handover.
func (f *facts) objectionToCandidate() string {
	op := f.op
	op.To = f.handoverCandidate()
	return f.switchoverObjection(op)
}

// whyNotPromotable returns why a member cannot take over from this leader now. It is empty if the
// member can take over.
func (f *facts) whyNotPromotable(name string) string {
	m := f.view.Member(name)
	switch {
	case !m.Exists():
		return fmt.Sprintf("there is no member %s", name)
	case !f.memberAlive(name):
		return fmt.Sprintf("the supervisor of %s is silent", name)
	case m.Value.MayLackWAL && hasQuorumDurability(f.o.View):
		return fmt.Sprintf("%s may lack acknowledged commits", name)
	case f.s.Intent.copyOf(name).ID != "":
		return fmt.Sprintf("%s is being reinitialised: wait for the end, or run pgvigil cancel %s", name, name)
	case m.Value.NoFailover:
		return fmt.Sprintf("%s is tagged nofailover", name)
	case m.Value.CannotFence:
		return fmt.Sprintf("the supervisor of %s cannot fence PostgreSQL: pgvigil list says why", name)
	case m.Value.Status != cluster.StatusRunning || m.Value.Role != cluster.RoleStandby:
		return fmt.Sprintf("%s is not a running standby", name)
	case m.Value.Closed:
		return fmt.Sprintf("PostgreSQL of %s accepts no connections", name)
	}
	return ""
}

// handoverCandidate returns who is to take over: the member that the operator named, or else the
// best one. It is empty when there is none.
func (f *facts) handoverCandidate() string {
	if f.op.To != "" {
		return f.op.To
	}
	if fit := f.handoverCandidates(); len(fit) > 0 {
		return fit[0].name
	}
	return ""
}

// handoverCandidates returns the members that can take over from this leader, the best one first.
func (f *facts) handoverCandidates() []standing {
	var fit []standing
	for _, m := range f.view.Members {
		name, priority := m.Value.Name, m.Value.Priority
		if f.whyNotPromotable(name) != "" || f.senderTo(name).State != "streaming" && !f.streamsUnseen(name) {
			continue
		}
		if f.objectionTo(name) != "" {
			priority -= highestPriority
		}
		fit = append(fit, standing{priority: priority, name: name})
	}
	slices.SortFunc(fit, func(a, b standing) int {
		return cmp.Or(
			cmp.Compare(b.priority, a.priority),
			cmp.Compare(f.senderTo(b.name).Flush, f.senderTo(a.name).Flush),
			cmp.Compare(a.name, b.name),
		)
	})
	return fit
}

// handoverPatience is how long the stop of PostgreSQL in a handover may make no progress. No backend has written for
// seconds by then, and the standbys have everything. If PostgreSQL is killed after that, it only
// needs a crash recovery later. A longer wait would leave the clients without a primary.
const handoverPatience = 5 * cluster.Second

// handoverSlack is how far behind the candidate may be when the primary stops. It receives the rest
// during the stop.
const handoverSlack = 1 << 20

// closestAfter is how long the replay of the candidate must not have come closer before a greater
// distance is enough. Under a steady load, it may never come within handoverSlack.
const closestAfter = 3 * cluster.Second

// candidateCaughtUp reports whether the candidate streams, is at most a megabyte behind, and has
// little left to replay. A leader that hands over to itself needs no other member. It is false while
// the self-tests speak against the candidate.
func (f *facts) candidateCaughtUp() bool {
	switch {
	case f.objectionToCandidate() != "":
		return false
	case f.op.IsInPlace(), f.streamsUnseen(f.handoverCandidate()):
		return true
	}
	s := f.senderTo(f.handoverCandidate())
	lag := f.pg.LSN.BytesPast(s.Replay)
	replayed := lag <= handoverSlack || lag <= replayedSoon && f.hasLasted(f.s.Operation.At, closestAfter)
	return s.State == "streaming" && s.Flush+handoverSlack >= f.pg.LSN && replayed
}
