// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// ForgetMember returns the transaction that removes a member that will not come back. It removes
// the member's record and withdraws its ballot. The leader then drops the member's replication
// slot. ForgetMember refuses to remove a member that is alive, the leader or the last leader, a
// member that an operation names, and a member whose acknowledgement a commit may still need.
func ForgetMember(s State, o Observation, p Policy, name string) (Commit, *cluster.Refusal) {
	f := gatherFacts(s, o, p)
	m := f.view.Member(name)
	switch {
	case !dcsReachable.holds(f):
		return Commit{}, newRefusal("the DCS cannot be reached")
	case !m.Exists():
		return Commit{}, newRefusal("there is no member %s", name)
	case name == p.Self.Name || f.memberAlive(name):
		return Commit{}, newRefusal("the supervisor of %s is running: stop and disable pgvigil there first", name)
	case f.leader.Holder == name:
		return Commit{}, newRefusal("%s led last, and no other member has taken over", name)
	case f.view.PendingReinit(name).ID != "":
		return Commit{}, newRefusal("reinit of %s is under way: cancel it first", name)
	case f.view.Restart.Value.State == cluster.Pending && slices.Contains(f.view.Restart.Value.Members(), name):
		return Commit{}, newRefusal("%s is under way: cancel it first", f.view.Restart.Value)
	case f.op.To == name || f.op.From == name:
		return Commit{}, newRefusal("%s %s is under way: cancel it first", f.op.Kind, name)
	case hasQuorumDurability(o.View) && slices.Contains(f.view.Cohort.Value.Members, name):
		return Commit{}, newRefusal(
			"commits still wait for %s: the leader stops waiting as soon as min_sync and the other "+
				"standbys allow",
			name,
		)
	}
	return RemoveMember(&f.view, name), nil
}

// RemoveMember returns the transaction that removes the records of a member and withdraws its
// ballot. The caller has made sure that the cluster does not need the member.
func RemoveMember(v *cluster.View, name string) Commit {
	return Commit{
		Purpose: CommitRecord,
		Compares: []cluster.Compare{
			{Key: cluster.KeyMember(name), Rev: v.Member(name).Rev}, {Key: cluster.KeyBallot(name), Rev: v.Ballot(name).Rev},
			{Key: cluster.KeyCohort, Rev: v.Cohort.Rev}, {Key: cluster.KeyEpoch, Rev: v.Epoch.Rev},
		},
		// The ballot is withdrawn, not removed. Otherwise a vote whose answer was lost could still
		// be applied later (ADR 0007).
		Writes: []cluster.Write{
			{Key: cluster.KeyMember(name), Record: nil},
			{Key: cluster.KeyEvents + name, Record: nil},
			{Key: cluster.KeyBallot(name), Record: cluster.Ballot{Name: name, Epoch: v.Epoch.Value.Epoch, Withdrawn: true}},
		},
	}
}
