// SPDX-License-Identifier: Apache-2.0

package cluster

// Revision is a revision of the DCS. A key with revision 0 does not exist.
type Revision int64

// Versioned is a record together with its revision in the DCS. Rev 0 means that the record does not
// exist, and Value is zero.
type Versioned[T any] struct {
	Value T
	Rev   Revision
}

// Exists reports whether the record exists.
func (v Versioned[T]) Exists() bool { return v.Rev != 0 }

// View is the content of the DCS at one revision.
type View struct {
	Revision Revision
	// Era counts how often the DCS went back to older revisions since this process started.
	// Revisions of different eras cannot be compared.
	Era uint64
	// AskedAt is an instant before the read was sent, so the view is not older than that. SeenAt is
	// when the answer arrived.
	AskedAt Instant
	SeenAt  Instant
	// Patroni says whether Patroni still decides about PostgreSQL.
	Patroni Patroni

	Identity  Versioned[Identity]
	Config    Versioned[Config]
	Epoch     Versioned[EpochRecord]
	Leader    Versioned[Leader]
	Cohort    Versioned[Cohort]
	Operation Versioned[Operation]
	Reinits   Versioned[Reinits]
	Restart   Versioned[RollingRestart]
	Schedule  Versioned[Schedule]
	Procedure Versioned[Procedure]
	Past      Versioned[PastOperations]
	Settings  Versioned[ClusterSettings]
	// Members and Ballots are sorted by name, and History is sorted by epoch.
	Members []Versioned[Member]
	Ballots []Versioned[Ballot]
	History []Versioned[History]
}

// Patroni is what the supervisor knows about a Patroni that led this database cluster before
// pgvigil. It is zero if there was none, or if pgvigil holds Patroni's leader key and no Patroni
// runs here.
type Patroni struct {
	// Key is the name of Patroni's leader key. It is empty if pgvigil holds this key.
	Key string
	// Leader is the member of Patroni that leads. It is empty if none does.
	Leader string
	// RunsHere says that a member of Patroni supervises the local PostgreSQL.
	RunsHere bool
}

// Ballot returns a member's ballot. It does not exist if the member has none.
func (v *View) Ballot(name string) Versioned[Ballot] {
	for _, b := range v.Ballots {
		if b.Value.Name == name {
			return b
		}
	}
	return Versioned[Ballot]{}
}

// Member returns the record of a member. It does not exist if there is no such member.
func (v *View) Member(name string) Versioned[Member] {
	for _, m := range v.Members {
		if m.Value.Name == name {
			return m
		}
	}
	return Versioned[Member]{}
}
