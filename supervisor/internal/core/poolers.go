// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// During a handover, the poolers of all hosts hold the transactions of clients back, so that
// clients wait instead of failing. The leader writes the operation into its record. The other
// members tell their poolers and confirm it in their records. Then the leader stops PostgreSQL. The
// poolers continue when a new primary is open or the handover is called off, and in any case after
// HoldBackSpan.

// HoldBackPatience is how long poolers wait for transactions that are running.
func (p Policy) HoldBackPatience() cluster.Span { return 3 * cluster.Second }

// HoldBackSpan is how long poolers hold clients back at most.
func (p Policy) HoldBackSpan() cluster.Span { return 10 * cluster.Second }

// Poolers is the state of the poolers of this host.
type Poolers struct {
	// Any says that this host has a pooler.
	Any bool
	// Held is the last operation for which the poolers were asked to hold clients back, after they
	// have answered. Stuck is the reason why a pooler cannot hold clients back.
	Held, Stuck string
}

// handoverToSay returns the operation that the leader record should name for the poolers. The
// record does not change while PostgreSQL stops.
func (f *facts) handoverToSay() string {
	said := f.s.Hold.Record.Handover
	switch {
	case !pgPrimary.holds(f) || f.o.View == nil:
		return said
	case f.o.Stopping && said != "":
		return said
	case f.o.Stopping && f.handoverCandidate() != "" && len(f.membersWithPoolers()) > 0:
		return f.stopHandover()
	case !f.handoverAsked() || f.handoverBlocker() != "":
		return ""
	case said == f.op.ID, checkpointed.holds(f) && f.candidateCaughtUp() && len(f.membersWithPoolers()) > 0:
		return f.op.ID
	}
	return ""
}

// stopHandover takes the place of an operation's ID when the leader's supervisor is stopped.
func (f *facts) stopHandover() string { return fmt.Sprintf("stop-%d", f.s.Hold.Epoch) }

// stopAwaitsPoolers reports whether a leader that is asked to stop still waits until the poolers have
// answered. A pooler that is stuck cannot call a stop off.
func (f *facts) stopAwaitsPoolers() bool {
	id := f.handoverToSay()
	if id == "" || !dcsReachable.holds(f) || f.hasLasted(f.s.StoppingSince, f.p.HoldBackPatience()+cluster.Second) {
		return false
	}
	return slices.ContainsFunc(f.membersWithPoolers(), func(m cluster.Member) bool { return m.Held != id })
}

// membersWithPoolers returns the live members that have a pooler.
func (f *facts) membersWithPoolers() []cluster.Member {
	var out []cluster.Member
	for _, m := range f.view.Members {
		if m.Value.Pools && f.memberAlive(m.Value.Name) {
			out = append(out, m.Value)
		}
	}
	return out
}

// clientsHeld reports whether all poolers hold clients back for the pending handover, or the
// operator has forced the handover.
func (f *facts) clientsHeld() bool {
	for _, m := range f.membersWithPoolers() {
		if m.Held != f.op.ID || m.Stuck != "" && !f.op.Force {
			return false
		}
	}
	return true
}

// poolerStuck returns why a pooler cannot hold clients back for the pending handover. It is empty
// if every pooler can.
func (f *facts) poolerStuck() string {
	for _, m := range f.membersWithPoolers() {
		if m.Held == f.op.ID && m.Stuck != "" && !f.op.Force {
			return "clients cannot be held back on " + m.Name + ": " + m.Stuck
		}
	}
	return ""
}

// holdClientsBack makes the poolers of this host hold clients back, or let them go when there is a
// primary again.
func (f *facts) holdClientsBack() Plan {
	if !dcsReachable.holds(f) {
		return nil
	}
	said, asked := f.leader.Handover, f.s.HeldBack
	switch {
	case said != "" && said != asked && f.o.Poolers.Any:
		return Plan{{Kind: ActHoldBack, Epoch: f.currentEpoch(), Operation: said}}
	case said == "" && asked != "":
		if r := f.currentRoutes(); r.Primary != nil {
			return Plan{{Kind: ActLetGo, Epoch: f.currentEpoch(), Routes: &r}}
		}
	}
	return nil
}
