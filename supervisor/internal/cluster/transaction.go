// SPDX-License-Identifier: Apache-2.0

package cluster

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

func (Identity) isRecord() {}

func (Config) isRecord() {}

func (EpochRecord) isRecord() {}

func (Leader) isRecord() {}

func (Cohort) isRecord() {}

func (Ballot) isRecord() {}

func (Member) isRecord() {}

func (Operation) isRecord() {}

func (Reinits) isRecord() {}

func (RollingRestart) isRecord() {}

func (Schedule) isRecord() {}

func (PastOperations) isRecord() {}

func (ClusterSettings) isRecord() {}

func (History) isRecord() {}
