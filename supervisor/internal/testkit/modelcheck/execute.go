// SPDX-License-Identifier: Apache-2.0

package modelcheck

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// executeAction begins an action of a plan. An action that takes no time in this model is done at
// once.
func (t *nodeRun) executeAction(a core.Action) {
	n := t.node
	switch a.Kind {
	case core.ActCommit:
		t.sendCommit(*a.Commit)
	case core.ActFence:
		n.job = job{}
		n.pg.kill()
	case core.ActCancel:
		t.o.Finished = append(t.o.Finished, core.Finished{Kind: n.job.kind, At: now, Outcome: core.OutcomeUnknown})
		n.stopJob()
	case core.ActArm, core.ActDisarm, core.ActPromise, core.ActRoute, core.ActExit, core.ActRefuse:
	default:
		if n.job.kind == "" {
			t.startJob(jobOf(a))
		}
	}
}

// startJob starts a job. A job that affects only this node's own standby is done at once.
func (t *nodeRun) startJob(j job) {
	n := t.node
	switch {
	case j.kind == core.ActStart:
		n.pg.start(j)
		n.pg.standalone = j.peer == nobody && (n.pg.closed || t.bounds.Closed > 0)
	case j.kind == core.ActFollow:
		n.pg.follow(j.peer)
		n.pg.standalone = false
	case j.kind == core.ActStop:
		n.pg.clean = n.pg.clean || n.pg.primary && !t.bounds.Unclean
		n.pg.kill()
	case j.kind == core.ActCheckpoint:
	case j.kind == core.ActApply && !n.pg.primary:
		n.pg.setSyncNames(j.names)
		if j.settles {
			n.pg.dropOlderNames()
		}
	default:
		n.job = j
		return
	}
	t.o.Finished = append(t.o.Finished, core.Finished{Kind: j.kind, Epoch: j.epoch, At: now, Outcome: core.OutcomeDone})
}

// sendCommit sends a commit. A member record arrives at once. A history record is written after the
// tick. All other commits go through a lane.
func (t *nodeRun) sendCommit(c core.Commit) {
	switch c.Purpose {
	case core.CommitMember:
		t.publishMember(c.Writes[0].Record.(cluster.Member))
		return
	case core.CommitRecord:
		t.records = []core.Commit{c}
		return
	}
	l := &t.node.lanes[slices.Index(purposes[:], c.Purpose)]
	if !l.busy {
		*l = lane{busy: true, commit: t.commits.idOf(withoutCounters(c))}
	}
}

// withoutCounters returns a commit without values that only count. Otherwise the number of
// different commits would have no limit.
func withoutCounters(c core.Commit) core.Commit {
	c.Writes = slices.Clone(c.Writes)
	for i, w := range c.Writes {
		if l, ok := w.Record.(cluster.Leader); ok {
			l.Renewal = min(l.Renewal, 2)
			c.Writes[i].Record = l
		}
	}
	return c
}

// publishMember writes the member record if something has changed that other members look at. It
// also writes the record if the last sign of life is old.
func (t *nodeRun) publishMember(r cluster.Member) {
	n := t.node
	at := r.LSN
	r.Beat, r.Message, r.Job, r.ElectionEpoch, r.Streaming, r.LSN, r.Replayed = 0, "", "", 0, false, 0, 0
	r.Postmaster = ""
	i := slices.IndexFunc(n.state.Members, func(m core.MemberSeen) bool { return m.Name == r.Name })
	silent := i >= 0 && n.state.Members[i].At == past
	to := t.members.idOf(r)
	if to == n.published && !silent {
		return
	}
	n.published, n.publishedLSN = to, at*cluster.LSN(t.bounds.Disks)
	if silent {
		n.state.Members = slices.Clone(n.state.Members)
		n.state.Members[i].At = fresh
	}
}
