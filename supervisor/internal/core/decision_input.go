// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// facts contains what the rules look at: the state, the observation, the policy, and a few values
// that many conditions need. It is computed once per decision and never changes.
type facts struct {
	s State
	o Observation
	p Policy

	view   cluster.View   // zero before the first read
	pg     Postgres       // zero before the first report
	leader cluster.Leader // copied from view
	// op is the pending handover. It is zero if none is pending.
	op cluster.Operation
}

// gatherFacts returns the facts. The function is short so that the compiler inlines it. Then a
// caller that does not pass the facts on keeps them on its stack. This leaves less work for the
// garbage collector of an idle supervisor.
func gatherFacts(s State, o Observation, p Policy) *facts {
	f := &facts{s: s, o: o, p: p}
	f.readObservation()
	return f
}

// readObservation sets the fields that follow from the observation.
func (f *facts) readObservation() {
	if f.o.View != nil {
		f.view = *f.o.View
		f.leader = f.view.Leader.Value
		if op := f.view.Operation.Value; op.State == cluster.Pending && op.Kind != cluster.Reinit {
			f.op = op
		}
	}
	if f.o.Postgres != nil {
		f.pg = *f.o.Postgres
	}
}

// currentEpoch returns the epoch to act under. It is the epoch of this member's own leadership, or
// else the one in the DCS. If the DCS is not readable or has lost the epoch, it is the last epoch
// that this member remembers.
func (f *facts) currentEpoch() cluster.Epoch {
	if f.s.Hold.Epoch != 0 {
		return f.s.Hold.Epoch
	}
	if f.o.View == nil || f.s.forgottenBy(f.o.View) {
		return max(f.s.lastEpoch(), f.view.Epoch.Value.Epoch) // plugins refuse calls with an older epoch
	}
	return f.view.Epoch.Value.Epoch
}

// holdsLeadership reports whether this member's leadership is in force, with enough time left to
// end PostgreSQL before the leadership ends.
func (f *facts) holdsLeadership() bool {
	h := f.s.Hold
	return h.Epoch != 0 && (h.Indefinite || f.o.Now < f.fenceAt())
}

// fenceAt returns the instant at which a primary is killed if the leadership is not renewed.
func (f *facts) fenceAt() cluster.Instant { return f.s.Hold.Deadline.Add(-f.p.FenceMargin()) }

// leaderAsSource returns the leader as a source of WAL.
func (f *facts) leaderAsSource() *Peer {
	return f.asSource(f.view.Member(f.leader.Holder).Value)
}

// asSource returns a member as a source of WAL or of a copy.
func (f *facts) asSource(m cluster.Member) *Peer {
	return &Peer{Name: m.Name, Host: m.Host, Port: m.Port, StreamOnly: hasQuorumDurability(f.o.View)}
}

// otherMembers returns the names of the other members, sorted.
func (f *facts) otherMembers() []string {
	var names []string
	for _, m := range f.view.Members {
		if m.Value.Name != f.p.Self.Name {
			names = append(names, m.Value.Name)
		}
	}
	return names
}

// senderTo returns the walsender that serves a member. It is zero when there is none.
func (f *facts) senderTo(name string) Sender {
	i := slices.IndexFunc(f.pg.Senders, func(s Sender) bool { return s.Member == name })
	if i < 0 {
		return Sender{}
	}
	return f.pg.Senders[i]
}

// hasLasted reports whether something that began at since has lasted for d. It returns false if
// since is 0.
func (f *facts) hasLasted(since cluster.Instant, d cluster.Span) bool {
	return since != 0 && f.o.Now.Sub(since) >= d
}

// mayElectNow reports whether the members may elect a leader: the cluster is not paused, an
// operator asked for a new leader, or pgvigil itself left the cluster without a primary.
func (f *facts) mayElectNow() bool {
	return !clusterPaused.holds(f) || f.handoverAsked() || f.primaryOwed()
}

// mayTry reports whether an action may be tried again after a failure.
func (f *facts) mayTry(k ActionKind) bool { return f.o.Now >= f.s.retryOf(k).NotBefore }
