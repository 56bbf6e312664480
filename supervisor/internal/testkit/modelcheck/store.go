// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// store is the DCS with the keys on which elections and durability depend. Member records and
// history are stored elsewhere. They are written and seen at once, because safety does not depend
// on them.
type store struct {
	rev       core.Revision
	epoch     core.Versioned[core.EpochRecord]
	leader    core.Versioned[core.Leader]
	cohort    core.Versioned[core.Cohort]
	operation core.Versioned[core.Operation]
	// paused says that an operator has paused the cluster.
	paused  bool
	ballots [maxNodes]core.Versioned[core.Ballot]
}

// revisionOf returns the revision of a key.
func (s *store) revisionOf(key string) core.Revision {
	switch key {
	case core.KeyEpoch:
		return s.epoch.Rev
	case core.KeyLeader:
		return s.leader.Rev
	case core.KeyCohort:
		return s.cohort.Rev
	case core.KeyOperation:
		return s.operation.Rev
	}
	if name, ok := strings.CutPrefix(key, core.KeyBallots); ok {
		return s.ballots[indexOf(name)].Rev
	}
	panic("key " + key)
}

// comparesHold reports whether all compares of a commit hold. Revisions only grow, so a commit
// whose compares fail once can never be applied.
func (m *model) comparesHold(s *store, of id) bool {
	for _, c := range m.commits.get(of).Compares {
		rev := s.revisionOf(c.Key)
		if name, ok := strings.CutPrefix(c.Key, core.KeyBallots); ok && m.mutant.ForgetsWithdrawals &&
			s.ballots[indexOf(name)].Value.Withdrawn {
			rev = 0
		}
		if rev != c.Rev {
			return false
		}
	}
	return true
}

// withWrites returns the store after a transaction.
func (s store) withWrites(ws []core.Write) store {
	s.rev++
	for _, w := range ws {
		switch r := w.Record.(type) {
		case core.EpochRecord:
			s.epoch = core.Versioned[core.EpochRecord]{Value: r, Rev: s.rev}
		case core.Leader:
			s.leader = core.Versioned[core.Leader]{Value: r, Rev: s.rev}
		case core.Cohort:
			s.cohort = core.Versioned[core.Cohort]{Value: r, Rev: s.rev}
		case core.Operation:
			s.operation = core.Versioned[core.Operation]{Value: r, Rev: s.rev}
		case core.Ballot:
			s.ballots[indexOf(r.Name)] = core.Versioned[core.Ballot]{Value: r, Rev: s.rev}
		default:
			panic("write to " + w.Key)
		}
	}
	return s
}

// validBallot returns the ballot of a node, and whether the ballot counts in the present epoch.
func (s *store) validBallot(i int) (core.Ballot, bool) {
	b := s.ballots[i]
	return b.Value, b.Exists() && !b.Value.Withdrawn && b.Value.Epoch == s.epoch.Value.Epoch
}

// viewOf returns what a node reads, with the current member records and history.
func (s *store) viewOf(ms []core.Versioned[core.Member], hs []core.History) *core.View {
	v := &core.View{
		Revision: s.rev, AskedAt: now, SeenAt: now, Epoch: s.epoch, Leader: s.leader,
		Cohort: s.cohort, Operation: s.operation,
		Identity: core.Versioned[core.Identity]{Value: core.Identity{SystemID: systemID}, Rev: 1},
		Members:  ms,
	}
	if s.paused {
		v.Config = core.Versioned[core.Config]{Value: core.Config{Paused: true}, Rev: 1}
	}
	for _, b := range s.ballots {
		if b.Exists() {
			v.Ballots = append(v.Ballots, b)
		}
	}
	for _, h := range hs {
		v.History = append(v.History, core.Versioned[core.History]{Value: h, Rev: 1})
	}
	return v
}
