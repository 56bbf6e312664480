// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// A leader that cannot serve asks for an ordinary switchover, which waits for the successor. Two rules
// keep a cause that all members share from moving the leadership in a circle:
//
//   - The successor has passed a self-test that began after the leader reported its defect.
//   - After such a switchover, the new leader must serve for remedyPause before it may ask for the
//     next one. This covers defects that only a primary gets. The same holds for restarts.

const (
	// selfTestPatience is how long a leader with a defect waits for new self-tests of the other
	// members. Members with an earlier release report none.
	selfTestPatience = 5 * cluster.Second
	// ObjectionPatience is how long a switchover waits for self-tests to withdraw their objection.
	ObjectionPatience = 3 * cluster.Second
	// remedyPause is how long a member must be free of defects before a remedy is repeated.
	remedyPause = 60 * cluster.Second
	// remedyPrefix begins the ID of each operation that a leader requests because of a defect.
	remedyPrefix = "defect-"
)

// Remedies says which remedies for a defect must not be repeated yet. Each instant is the beginning
// of a remedyPause, or 0 if the remedy may be used.
type Remedies struct{ Handover, Restart cluster.Instant }

// observedDefects records since when the leader has reported a defect, and which remedies are used
// up.
func (s State) observedDefects(o Observation, p Policy) State {
	f := gatherFacts(s, o, p)
	reported := !f.leader.Released && f.view.Member(f.leader.Holder).Value.CannotServe.Exists()
	s.LeaderDefectSince = trueSince(reported, s.LeaderDefectSince, o.Now)

	pauseBegin := func(before cluster.Instant, underWay, inVain bool) cluster.Instant {
		switch {
		case underWay || before != 0 && inVain:
			return o.Now
		case f.hasLasted(before, remedyPause):
			return 0
		}
		return before
	}
	last, defective := f.view.Operation.Value, f.ownDefect().Exists()
	calledOff := isRemedy(last) && last.State == cluster.Failed && !last.Begun // the leader may try again
	s.Remedies = Remedies{
		Handover: pauseBegin(s.Remedies.Handover, isRemedy(f.op) && !f.op.IsInPlace(), defective && !calledOff),
		Restart:  pauseBegin(s.Remedies.Restart, isRemedy(f.op) && f.op.IsInPlace(), defective),
	}
	return s
}

func isRemedy(o cluster.Operation) bool { return strings.HasPrefix(o.ID, remedyPrefix) }

// testedFor returns Member.TestedFor of this member.
func (f *facts) testedFor() cluster.Epoch {
	if f.s.LeaderDefectSince == 0 || f.selfTest().At < f.s.LeaderDefectSince {
		return 0
	}
	return f.leader.Epoch
}

// defectConfirmed reports whether this leader has reported a defect, and has found it again since
// then. A leader whose disk hangs could not shut down, and makes way as disk_stall.go says.
func (f *facts) defectConfirmed() bool {
	return f.testedFor() != 0 && f.ownDefect().Exists() && !f.waitsForDisk()
}

// servingSuccessor returns the best candidate that does not share the defect of this leader. It is
// empty if there is none, and while a handover must not be repeated.
func (f *facts) servingSuccessor() string {
	if f.s.Remedies.Handover != 0 {
		return ""
	}
	for _, c := range f.handoverCandidates() {
		m := f.view.Member(c.name).Value
		tested := m.TestedFor == f.leader.Epoch || f.hasLasted(f.s.LeaderDefectSince, selfTestPatience)
		replaysSoon := m.LSN.BytesPast(m.Replayed) <= replayedSoon // otherwise the switchover would wait for it
		if f.objectionTo(c.name) == "" && tested && replaysSoon {
			return c.name
		}
	}
	return ""
}

// restartMayCure reports whether this leader should restart PostgreSQL. It first gives the other
// members time to offer a successor.
func (f *facts) restartMayCure() bool {
	return f.selfTest().RestartCures && f.s.Remedies.Restart == 0 && f.hasLasted(f.s.LeaderDefectSince, selfTestPatience)
}

// streamsUnseen reports whether a member says that it streams from this leader, while a defect
// keeps the leader from asking its own PostgreSQL.
func (f *facts) streamsUnseen(name string) bool {
	return f.pg.Closed && f.ownDefect().Exists() && f.isSettledStandby(f.view.Member(name).Value)
}

// cannotCheckpoint reports whether a checkpoint would only delay a handover, because it needs a new
// session and a working disk.
func (f *facts) cannotCheckpoint() bool {
	cause := f.selfTest().Defect.Cause
	return cause == cluster.DefectLogin || cause == cluster.DefectDisk
}

func (f *facts) handOverDefect() Plan { return f.requestRemedy(f.servingSuccessor()) }

func (f *facts) restartDefect() Plan { return f.requestRemedy(f.p.Self.Name) }

// requestRemedy requests a switchover that a pooler cannot call off.
func (f *facts) requestRemedy(to string) Plan {
	return Plan{f.rewriteOperation(cluster.Operation{
		ID:   fmt.Sprintf("%s%d-%d", remedyPrefix, f.s.Hold.Epoch, f.view.Operation.Rev),
		Kind: cluster.Switchover, From: f.p.Self.Name, To: to, Force: true, By: "pgvigil", At: f.o.Wall, State: cluster.Pending,
	})}
}
