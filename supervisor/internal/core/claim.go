// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// Claim is the progress of this supervisor in making sure that no other supervisor uses its name.
type Claim struct {
	Done      bool
	Duplicate bool
	// Rev is the revision of the record that another supervisor wrote under this name. Since is
	// when this member first saw that record.
	Rev   cluster.Revision
	Since cluster.Instant
}

// observedClaim finds out whether this supervisor may use its name. Another supervisor uses the
// name if it has written the member record within the last TTL. An earlier process with the same
// state directory does not count as another supervisor.
func (s State) observedClaim(v *cluster.View, p Policy) State {
	m := v.Member(p.Self.Name)
	// A record that cannot be verified is empty. It does not prove that another supervisor runs.
	verified := m.Value.Token != "" || m.Value.Instance != ""
	foreign := verified && m.Value.Token != p.Self.Token && m.Value.Instance != p.Self.Instance
	writtenAgain := foreign && m.Rev != s.Claim.Rev
	switch {
	case s.Claim.Done && writtenAgain && v.Revision >= s.LastCommit:
		s.Claim = Claim{Duplicate: true, Rev: m.Rev, Since: v.SeenAt}
	case s.Claim.Done || s.Claim.Duplicate:
	case !foreign:
		s.Claim = Claim{Done: true}
	case s.Claim.Since == 0:
		s.Claim = Claim{Rev: m.Rev, Since: v.SeenAt}
	case m.Rev != s.Claim.Rev:
		s.Claim.Duplicate = true
	case v.SeenAt.Sub(s.Claim.Since) >= p.TTL.LongerByDrift(p.DriftPPM):
		// The silent record stays until this member overwrites it. Only a new record under this
		// name would prove that another supervisor is alive.
		s.Claim.Done = true
	}
	return s
}
