// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// With asynchronous durability, another member may take over as soon as the leadership has expired.
// So a leader that cannot reach the DCS ends its PostgreSQL before that. With Policy.Failsafe it
// may go on, because nobody can take over:
//
//   - The cohort record lists the members that may take over from this leader. Every takeover
//     compares this record. So a member that joins later cannot take over (isCandidate).
//   - The leader goes on only while all of these members promise not to take over (promisesNeeded).
//   - For the member that promised, the promise extends the lease of the leader (leaderLive).
//   - A promise cannot bring back a leadership that has expired (updateState). A member may have sent
//     a takeover since then, and the DCS may apply this takeover much later.

// promisesNeeded returns how many promises prevent an election, and the members that can give them.
// With quorum durability, too few members are left for an election after K promises. Otherwise all
// candidates must promise. It returns 0 if promises cannot prevent an election.
func promisesNeeded(c cluster.Cohort, leader string) (from []string, n int) {
	if len(c.Members) > 0 {
		return c.Members, c.K
	}
	from = withoutName(c.Candidates, leader)
	return from, len(from)
}

// wantedCandidates returns the members that this leader should list as candidates: all members,
// including those that are away. If one of them is away, it cannot promise, but it can take over as
// soon as it is back.
func (f *facts) wantedCandidates() []string {
	others := f.otherMembers()
	if !f.p.Failsafe || len(others) == 0 {
		return nil
	}
	return withNames(others, f.p.Self.Name)
}

// isCandidate reports whether this member may take over when the leadership has expired. If the
// leader did not list this member, the leader may go on without its promise. A leader that released
// its leadership has no primary any more. An operator who accepts a loss confirms the same.
func (f *facts) isCandidate() bool {
	listed := f.view.Cohort.Value.Candidates
	if len(listed) == 0 || slices.Contains(listed, f.p.Self.Name) || f.leader.Released {
		return true
	}
	return namedByOperator.holds(f) && lossAccepted.holds(f)
}
