// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Intent is what operations want from this member now. These fields are all that an operation can
// ask of the core. An intent is a wish: the rules for fencing, elections and handovers come first,
// and safety does not depend on any intent being sensible.
type Intent struct {
	// Restart asks to replace the running PostgreSQL server, for as long as it is set. A leader first
	// hands over.
	Restart Restart
	// KeepRunning asks to start a stopped PostgreSQL even though the cluster is paused.
	KeepRunning bool
	// Copies are the members whose data are to be replaced. No leader hands over to them.
	Copies []Copy
	// Standalone asks a leader to make its commits wait for no standby.
	Standalone bool
	// Leave asks this member to leave the cluster as soon as the cluster can do without it.
	Leave bool
}

// Restart is the wish to restart PostgreSQL. It is zero if there is none.
type Restart struct {
	// ID becomes the ID of the leader's handover, so that a leader hands over only once for it.
	ID, By string
	// InPlace makes a leader hand over to itself. Force is Operation.Force of the handover.
	InPlace, Force bool
}

// Copy is the wish to replace the data of a member, once for each ID. From may name the source.
type Copy struct{ ID, Member, From string }

func (in Intent) copyOf(name string) Copy {
	for _, c := range in.Copies {
		if c.Member == name {
			return c
		}
	}
	return Copy{}
}

// withIntent records the intent of this tick. What happened before a copy was asked for does not
// count for this copy.
func (s State) withIntent(in Intent, self string) State {
	if id := in.copyOf(self).ID; id != "" && id != s.Intent.copyOf(self).ID {
		s.Recloned = false
		s.Retries = slices.DeleteFunc(slices.Clone(s.Retries), func(r Retry) bool { return r.Kind == ActClone })
	}
	s.Intent = in
	return s
}

// ownCopy returns the copy that is wanted for this member. It is zero if there is none.
func (f *facts) ownCopy() Copy { return f.s.Intent.copyOf(f.p.Self.Name) }

// restartDue reports whether this member should replace its server now. A restart waits for the end
// of every handover.
func (f *facts) restartDue() bool {
	id := f.s.Intent.Restart.ID
	handedOver := f.leader.Holder == f.p.Self.Name && f.view.Operation.Value.ID == id
	return id != "" && f.op.ID == "" && !handedOver
}

// handOverToRestart requests the handover that replaces the server of this leader.
func (f *facts) handOverToRestart() Plan {
	r := f.s.Intent.Restart
	op := cluster.Operation{
		ID: r.ID, Kind: cluster.Switchover, From: f.p.Self.Name, To: f.handoverCandidate(), Force: r.Force,
		By: r.By, At: f.o.Wall, State: cluster.Pending,
	}
	if r.InPlace {
		op.To = f.p.Self.Name
	}
	return Plan{f.rewriteOperation(op)}
}
