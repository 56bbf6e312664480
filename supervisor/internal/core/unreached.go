// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Unreached is another member whose REST interface has not accepted a connection from this host
// since an instant.
type Unreached struct {
	Name  string
	Since cluster.Instant
}

// observedUnreached records since when other members have been alive although their REST interfaces
// accept no connection. A member is certainly alive if it wrote its record while its REST interface
// did not accept connections. A record may arrive a moment after its host was lost, so only a later
// one counts.
func (s State) observedUnreached(o Observation, p Policy) State {
	before := s.Unreached
	s.Unreached = nil
	f := gatherFacts(s, o, p)
	for _, u := range o.Unreached {
		if !f.memberAlive(u.Name) || f.memberSeen(u.Name).At.Sub(u.Since) < p.UnreachedGrace() {
			continue
		}
		at := o.Now
		if i := slices.IndexFunc(before, func(m MemberAt) bool { return m.Name == u.Name }); i >= 0 {
			at = before[i].At
		}
		s.Unreached = append(s.Unreached, MemberAt{u.Name, at})
	}
	return s
}

// UnreachedMembers returns the members that are alive although their REST interfaces have accepted
// no connection from this host for a while. A load balancer on this host sends no clients to them.
func UnreachedMembers(s State, o Observation, p Policy) []string {
	var out []string
	for _, m := range s.Unreached {
		// A supervisor that was just restarted may write its record before the next check.
		if o.Now.Sub(m.At) >= p.UnreachedGrace() {
			out = append(out, m.Name)
		}
	}
	return out
}

// unreachedBy returns the live members that cannot reach the REST interface of a member.
func (f *facts) unreachedBy(name string) []string {
	var out []string
	for _, m := range f.view.Members {
		if m.Value.Name != f.p.Self.Name && f.memberAlive(m.Value.Name) && slices.Contains(m.Value.Unreached, name) {
			out = append(out, m.Value.Name)
		}
	}
	if slices.Contains(UnreachedMembers(f.s, f.o, f.p), name) {
		out = append(out, f.p.Self.Name)
	}
	return out
}

// reachedByFew reports whether most of the other live members cannot reach the REST interface of
// this leader. It is false while it is not known.
func (f *facts) reachedByFew() bool {
	others := 0
	for _, m := range f.view.Members {
		if m.Value.Name != f.p.Self.Name && f.memberAlive(m.Value.Name) {
			others++
		}
	}
	return 2*len(f.unreachedBy(f.p.Self.Name)) > others
}

// reachedSuccessor returns the best candidate whose REST interface every live member can reach. It
// is empty if there is none.
func (f *facts) reachedSuccessor() string {
	for _, c := range f.handoverCandidates() {
		if len(f.unreachedBy(c.name)) == 0 && f.objectionTo(c.name) == "" {
			return c.name
		}
	}
	return ""
}

// unreachedOperation is the ID of the handover that a leader requests if load balancers do not find
// it. Each leader requests one such handover at most.
func (f *facts) unreachedOperation() string { return fmt.Sprintf("unreached-%d", f.s.Hold.Epoch) }

// requestHandover requests a switchover to a member that load balancers find.
func (f *facts) requestHandover() Plan {
	return Plan{f.rewriteOperation(cluster.Operation{
		ID: f.unreachedOperation(), Kind: cluster.Switchover, From: f.p.Self.Name, To: f.reachedSuccessor(),
		By: "pgvigil", At: f.o.Wall, State: cluster.Pending,
	})}
}
