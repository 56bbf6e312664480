// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// The time limits of the core count only time without progress, because a recovery or a checkpoint
// of a large database may take hours.

// observedWork starts the time limits again when PostgreSQL has advanced.
func (s State) observedWork(o Observation) State {
	pg := o.Postgres
	if pg == nil || pg.WorkDone == s.WorkDone {
		return s
	}
	s.WorkDone, s.WorkedAt = pg.WorkDone, o.Now
	if s.PositionUnknownSince != 0 {
		s.PositionUnknownSince = o.Now
	}
	if s.HungSince != 0 && pg.Role != cluster.RolePrimary {
		s.HungSince = o.Now
	}
	return s
}

// observedHandover starts the time limit of the pending handover again when the leader's checkpoint
// has advanced, or the candidate has come closer. Other members leave this to a live leader.
func (s State) observedHandover(o Observation, p Policy) State {
	f := gatherFacts(s, o, p)
	switch {
	case !f.handoverAsked():
	case s.Hold.Epoch == 0:
		if f.op.Kind == cluster.Switchover && leaderLive(s, o, p) && f.memberAlive(f.leader.Holder) {
			s.Operation.At = o.Now
		}
	case o.Job != nil && (o.Job.Kind == ActCheckpoint || o.Job.Kind == ActStop):
		s.Operation.At = max(s.Operation.At, s.WorkedAt)
	default:
		lag := f.pg.LSN.BytesPast(f.senderTo(f.handoverCandidate()).Replay)
		if lag > handoverSlack && (s.Operation.Lag == 0 || lag < s.Operation.Lag) {
			s.Operation.At, s.Operation.Lag = o.Now, lag
		}
	}
	return s
}

// runsJob reports whether an action of one of these kinds is under way.
func (f *facts) runsJob(kinds ...ActionKind) bool {
	return f.o.Job != nil && slices.Contains(kinds, f.o.Job.Kind)
}

func cancelJob(f *facts) Plan { return Plan{{Kind: ActCancel, Epoch: f.currentEpoch()}} }
