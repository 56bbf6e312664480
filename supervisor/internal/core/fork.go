// SPDX-License-Identifier: Apache-2.0

package core

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// A fork is where this member's WAL and the leader's history part. Two functions answer two
// questions, and each returns false if the answer is not known:
//
//   - walEndsBeforeFork: may this member follow the leader at once? A wrong yes could let the
//     member acknowledge commits that it does not have.
//   - walPastFork: must the data be rewound? A wrong yes could replace data without need.
//
// So "not walEndsBeforeFork" only means that the WAL may go past the fork.

// walPastFork reports whether this member has WAL that is not part of the leader's history. It is
// false if the history is not known far enough back.
func (f *facts) walPastFork() bool { return f.isPastFork(f.walPosition()) }

// isPastFork reports whether WAL that ends at p goes past the fork.
func (f *facts) isPastFork(p cluster.Position) bool {
	for tl := f.leaderTimeline(); tl > p.Timeline; {
		h := f.historyOf(tl)
		switch {
		case h.SwitchLSN == 0 || h.Parent == 0:
			return false // not known
		case p.LSN > h.SwitchLSN, h.Parent < p.Timeline:
			return true
		}
		tl = h.Parent
	}
	return false
}

// leaderTimeline returns the timeline on which the leader writes. Before the leader has opened, it
// returns the timeline that it had when it was elected. It returns 0 when neither is known.
func (f *facts) leaderTimeline() cluster.Timeline {
	for _, h := range f.view.History {
		if h.Value.Epoch == f.leader.Epoch {
			return h.Value.Timeline
		}
	}
	return f.leader.Timeline
}

// historyOf returns the history record of the epoch that wrote on a timeline. It is zero when there
// is none.
func (f *facts) historyOf(tl cluster.Timeline) cluster.History {
	for _, h := range f.view.History {
		if h.Value.Timeline == tl {
			return h.Value
		}
	}
	return cluster.History{}
}

// walEndsBeforeFork reports whether the WAL of this member is known to end before the fork from the
// leader's history. A standby that is past this point would claim to have WAL that the leader
// writes there. This matters only when commits wait for standbys.
func (f *facts) walEndsBeforeFork() bool {
	e := f.view.Epoch.Value
	switch {
	case !hasQuorumDurability(f.o.View) || f.s.MayLackWAL || f.pg.Timeline >= e.Timeline:
		return true // data that was rewound or copied contains no more than the leader had
	case f.pg.LSN == 0:
		return false
	}
	for _, h := range f.view.History {
		if h.Value.Epoch == e.Epoch {
			return f.pg.LSN <= h.Value.SwitchLSN && f.historyReachesBack(h.Value.Parent)
		}
	}
	if f.leader.Epoch != e.Epoch || f.leader.Timeline >= e.Timeline {
		return false
	}
	elected := cluster.Position{Timeline: f.leader.Timeline, LSN: f.leader.LSN}
	return !elected.Before(f.walPosition()) && f.historyReachesBack(f.leader.Timeline)
}

// historyReachesBack reports whether the history from this member's timeline to the timeline tl is
// known and contains all WAL of this member. It returns false after the DCS has lost the history.
func (f *facts) historyReachesBack(tl cluster.Timeline) bool {
	for tl > f.pg.Timeline {
		h := f.historyOf(tl)
		if h.Parent == 0 || f.pg.LSN > h.SwitchLSN {
			return false
		}
		tl = h.Parent
	}
	return true
}
