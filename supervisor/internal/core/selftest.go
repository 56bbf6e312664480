// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// SelfTest is the result of trying what clients and the next failover need: new connections and
// writes to the disks. The zero value means that nothing is known.
type SelfTest struct {
	// At is when the test began. PostmasterPID is the server that was tested.
	At            cluster.Instant
	PostmasterPID int
	Defect        cluster.Defect
	// RestartCures says that a restart of PostgreSQL removes the defect.
	RestartCures bool
	// Overloaded says that PostgreSQL has more clients than it can accept.
	Overloaded bool
	Warnings   []string
	Failed     []FailedSince
}

// FailedSince is a connection that has failed in every self-test since an instant.
type FailedSince struct {
	cluster.FailedConnection
	Since cluster.Instant
}

// SelfTestRequest says what the next self-test should try.
type SelfTestRequest struct {
	// Self has the address at which clients reach this member. Peers are the other members whose
	// PostgreSQL should accept connections.
	Self  Peer
	Peers []Peer
	// Leader is the member that leads or has led last.
	Leader string
	// Thorough says that a decision may depend on the result, so that nothing may be left out.
	Thorough bool
}

// NextSelfTest returns what to try now. It returns false if nothing should be tried.
func NextSelfTest(s State, o Observation, p Policy) (SelfTestRequest, bool) {
	f := gatherFacts(s, o, p)
	r := SelfTestRequest{
		Self:   Peer{Name: p.Self.Name, Host: p.Self.Host, Port: p.Self.Port},
		Leader: f.leader.Holder, Thorough: s.LeaderDefectSince != 0,
	}
	for _, x := range f.view.Members {
		m := x.Value
		if m.Name == p.Self.Name || !f.memberAlive(m.Name) {
			continue
		}
		r.Thorough = r.Thorough || m.FailedConnectionTo(p.Self.Name, f.pg.postmaster).Blocked
		if m.Status == cluster.StatusRunning && !m.Detached { // a member that has voted may keep standbys out
			r.Peers = append(r.Peers, Peer{Name: m.Name, Host: m.Host, Port: m.Port})
		}
	}
	return r, f.pg.Status == cluster.StatusRunning && f.view.Patroni.Key == ""
}

// SelfTestIsAwaited reports whether the leader waits for a new self-test of this member.
func SelfTestIsAwaited(s State, o Observation) bool { return o.SelfTest.At < s.LeaderDefectSince }

// SelfTestWarnings returns what the self-tests have found, as sentences for operators.
func SelfTestWarnings(s State, o Observation, p Policy) []string {
	f := gatherFacts(s, o, p)
	out := slices.Clone(f.selfTest().Warnings)
	if d := f.ownDefect(); d.Exists() {
		out = append(out, d.Warning())
	}
	for _, c := range f.selfTest().Failed {
		// A lost host is no news here. Only a later record proves that the member is alive.
		if f.stillFails(c) && f.memberSeen(c.Name).At > c.Since {
			out = append(out, "cannot connect to PostgreSQL of "+c.Name+": "+c.Why)
		}
	}
	return out
}

// selfTest returns the last self-test if it is about the running server.
func (f *facts) selfTest() SelfTest {
	if f.pg.Status != cluster.StatusRunning || f.o.SelfTest.PostmasterPID != f.pg.PostmasterPID {
		return SelfTest{}
	}
	return f.o.SelfTest
}

// stillFails reports whether a failed connection is about a server that still runs.
func (f *facts) stillFails(c FailedSince) bool {
	m := f.view.Member(c.Name).Value
	return m.Status == cluster.StatusRunning && m.Postmaster == c.Postmaster && f.memberAlive(c.Name)
}

// failedConnections returns Member.CannotConnect of this member.
func (f *facts) failedConnections() (out []cluster.FailedConnection) {
	for _, c := range f.selfTest().Failed {
		if f.stillFails(c) {
			out = append(out, c.FailedConnection)
		}
	}
	return out
}

// isBlockedFrom reports whether this host cannot connect to the PostgreSQL of a member, while another
// host can. If none can, that PostgreSQL has a defect or too many clients, and no host would serve better.
func (f *facts) isBlockedFrom(server cluster.Member) bool {
	if !slices.ContainsFunc(f.failedConnections(), func(c cluster.FailedConnection) bool { return c.Name == server.Name && c.Blocked }) {
		return false
	}
	return slices.ContainsFunc(f.view.Members, func(x cluster.Versioned[cluster.Member]) bool {
		m := x.Value
		tests := m.Name != f.p.Self.Name && m.Streaming && f.memberAlive(m.Name)
		return tests && !m.FailedConnectionTo(server.Name, func() string { return server.Postmaster }).Blocked
	})
}

// objectionTo returns why the self-tests speak against a member as the next primary. It is empty if
// they do not, or if the members have not reported any.
func (f *facts) objectionTo(name string) string {
	candidate := f.view.Member(name).Value
	if candidate.CannotServe.Exists() {
		return name + " " + candidate.CannotServe.Warning()
	}
	for _, x := range f.view.Members {
		m := x.Value
		c := m.FailedConnectionTo(name, func() string { return candidate.Postmaster })
		// A standby that cannot reach the leader either must not keep all others from leading.
		needed := !m.NoFailover && (m.Streaming || m.Name == f.leader.Holder)
		if c.Name != "" && needed && f.memberAlive(m.Name) {
			return fmt.Sprintf("%s cannot connect to PostgreSQL of %s: %s", m.Name, name, c.Why)
		}
	}
	return ""
}

// switchoverObjection objects to a switchover without a named candidate only if there is an
// objection to every member that could take over. A failover is the operator's way past objections.
func (f *facts) switchoverObjection(op cluster.Operation) (why string) {
	switch {
	case op.Kind != cluster.Switchover || op.Begun || op.IsInPlace():
		return ""
	case op.To != "":
		return f.objectionTo(op.To)
	}
	for _, m := range f.view.Members {
		if f.whyNotPromotable(m.Value.Name) != "" {
			continue
		}
		if why = f.objectionTo(m.Value.Name); why == "" {
			break
		}
	}
	return why
}
