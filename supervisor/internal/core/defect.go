// SPDX-License-Identifier: Apache-2.0

package core

import (
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// DefectOf returns why this member cannot serve.
func DefectOf(s State, o Observation, p Policy) cluster.Defect {
	return gatherFacts(s, o, p).ownDefect()
}

// ownDefect returns what the last self-test has found. A member cannot see a firewall in front of
// itself, so it also has a defect if most other members cannot connect to it. One witness is not
// enough, because the fault may be on the host of the witness.
func (f *facts) ownDefect() cluster.Defect {
	test := f.selfTest()
	if test.At == 0 || test.Defect.Exists() || test.Overloaded {
		return test.Defect
	}
	others, blocked := 0, []string(nil)
	for _, m := range f.view.Members {
		if m.Value.Name == f.p.Self.Name || !f.memberAlive(m.Value.Name) {
			continue
		}
		others++
		if m.Value.FailedConnectionTo(f.p.Self.Name, f.pg.postmaster).Blocked {
			blocked = append(blocked, m.Value.Name)
		}
	}
	if len(blocked) < 2 || 2*len(blocked) <= others {
		return cluster.Defect{}
	}
	return cluster.Defect{Cause: cluster.DefectAddress, Detail: "new connections from " + strings.Join(blocked, ", ") + " do not reach PostgreSQL"}
}

// electionPriority returns the priority of a candidate. Among candidates with the same WAL, a
// member with a defect comes last. It still takes over if no other member can.
func electionPriority(priority int, d cluster.Defect) int {
	if d.Exists() {
		return priority - highestPriority/2
	}
	return priority
}
