// SPDX-License-Identifier: Apache-2.0

package cluster

import "slices"

// Compare holds if the commit with revision Rev was the last one that wrote Key. Rev 0 means that
// Key does not exist.
type Compare struct {
	Key string
	Rev Revision
}

// Write sets Key to Record. It removes Key when Record is nil.
type Write struct {
	Key    string
	Record Record
}

// Refusal is why a request was not taken: one sentence for the operator.
type Refusal struct{ Reason string }

// Error returns the reason.
func (r *Refusal) Error() string { return r.Reason }

// Record is the value of a key in the DCS. The supervisor encodes it as JSON.
type Record interface{ isRecord() }

func (Identity) isRecord()        {}
func (Config) isRecord()          {}
func (EpochRecord) isRecord()     {}
func (Leader) isRecord()          {}
func (Cohort) isRecord()          {}
func (Ballot) isRecord()          {}
func (Member) isRecord()          {}
func (Operation) isRecord()       {}
func (Reinits) isRecord()         {}
func (RollingRestart) isRecord()  {}
func (Schedule) isRecord()        {}
func (PastOperations) isRecord()  {}
func (ClusterSettings) isRecord() {}
func (Procedure) isRecord()       {}
func (History) isRecord()         {}

// Transaction is writes that are applied together if all compares hold.
type Transaction struct {
	Compares []Compare
	Writes   []Write
}

// Replace returns the transaction that writes a record if its key still has a revision.
func Replace(key string, rev Revision, r Record) Transaction {
	return Transaction{[]Compare{{key, rev}}, []Write{{key, r}}}
}

// And returns both transactions as one.
func (t Transaction) And(u Transaction) Transaction {
	return Transaction{slices.Concat(t.Compares, u.Compares), slices.Concat(t.Writes, u.Writes)}
}

// RemoveMember returns the transaction that removes the records of a member. The caller has made
// sure that the cluster does not need the member.
func RemoveMember(v *View, name string) Transaction {
	return Transaction{
		Compares: []Compare{
			{KeyMember(name), v.Member(name).Rev}, {KeyBallot(name), v.Ballot(name).Rev},
			{KeyCohort, v.Cohort.Rev}, {KeyEpoch, v.Epoch.Rev},
		},
		// The ballot is withdrawn, not removed. Otherwise a vote whose answer was lost could still
		// be applied later (ADR 0007).
		Writes: []Write{
			{KeyMember(name), nil},
			{KeyEvents + name, nil},
			{KeyBallot(name), Ballot{Name: name, Epoch: v.Epoch.Value.Epoch, Withdrawn: true}},
		},
	}
}
