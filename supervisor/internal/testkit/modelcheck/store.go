// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// store is the DCS with the keys on which elections and durability depend. Member records and
// history are stored elsewhere. They are written and seen at once, because safety does not depend
// on them.
type store struct {
	rev       cluster.Revision
	epoch     cluster.Versioned[cluster.EpochRecord]
	leader    cluster.Versioned[cluster.Leader]
	cohort    cluster.Versioned[cluster.Cohort]
	operation cluster.Versioned[cluster.Operation]
	// paused says that an operator has paused the cluster.
	paused  bool
	ballots [maxNodes]cluster.Versioned[cluster.Ballot]
}

// revisionOf returns the revision of a key.
func (s *store) revisionOf(key string) cluster.Revision {
	switch key {
	case cluster.KeyEpoch:
		return s.epoch.Rev
	case cluster.KeyLeader:
		return s.leader.Rev
	case cluster.KeyCohort:
		return s.cohort.Rev
	case cluster.KeyOperation:
		return s.operation.Rev
	}
	if name, ok := strings.CutPrefix(key, cluster.KeyBallots); ok {
		return s.ballots[indexOf(name)].Rev
	}
	panic("key " + key)
}

// comparesHold reports whether all compares of a commit hold. Revisions only grow, so a commit
// whose compares fail once can never be applied.
func (m *model) comparesHold(s *store, of id) bool {
	for _, c := range m.commits.get(of).Compares {
		rev := s.revisionOf(c.Key)
		if name, ok := strings.CutPrefix(c.Key, cluster.KeyBallots); ok && m.mutant.ForgetsWithdrawals &&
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
func (s store) withWrites(ws []cluster.Write) store {
	s.rev++
	for _, w := range ws {
		switch r := w.Record.(type) {
		case cluster.EpochRecord:
			s.epoch = cluster.Versioned[cluster.EpochRecord]{Value: r, Rev: s.rev}
		case cluster.Leader:
			s.leader = cluster.Versioned[cluster.Leader]{Value: r, Rev: s.rev}
		case cluster.Cohort:
			s.cohort = cluster.Versioned[cluster.Cohort]{Value: r, Rev: s.rev}
		case cluster.Operation:
			s.operation = cluster.Versioned[cluster.Operation]{Value: r, Rev: s.rev}
		case cluster.Ballot:
			s.ballots[indexOf(r.Name)] = cluster.Versioned[cluster.Ballot]{Value: r, Rev: s.rev}
		default:
			panic("write to " + w.Key)
		}
	}
	return s
}

// validBallot returns the ballot of a node, and whether the ballot counts in the present epoch.
func (s *store) validBallot(i int) (cluster.Ballot, bool) {
	b := s.ballots[i]
	return b.Value, b.Exists() && !b.Value.Withdrawn && b.Value.Epoch == s.epoch.Value.Epoch
}

// viewOf returns what a node reads, with the current member records and history.
func (s *store) viewOf(ms []cluster.Versioned[cluster.Member], hs []cluster.History) *cluster.View {
	v := &cluster.View{
		Revision: s.rev, AskedAt: now, SeenAt: now, Epoch: s.epoch, Leader: s.leader,
		Cohort: s.cohort, Operation: s.operation,
		Identity: cluster.Versioned[cluster.Identity]{Value: cluster.Identity{SystemID: systemID}, Rev: 1},
		Members:  ms,
	}
	if s.paused {
		v.Config = cluster.Versioned[cluster.Config]{Value: cluster.Config{Paused: true}, Rev: 1}
	}
	for _, b := range s.ballots {
		if b.Exists() {
			v.Ballots = append(v.Ballots, b)
		}
	}
	for _, h := range hs {
		v.History = append(v.History, cluster.Versioned[cluster.History]{Value: h, Rev: 1})
	}
	return v
}
