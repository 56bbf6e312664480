// SPDX-License-Identifier: Apache-2.0

package sim

import "github.com/pgvigil/pgvigil/supervisor/internal/cluster"

// loseRecords removes records of the cluster from the DCS. Either somebody deletes one or all of
// them, or the DCS is rebuilt empty and counts its revisions from the beginning.
func (w *world) loseRecords(kind faultKind) {
	w.recordsLost = true
	v := *w.store.view
	switch kind {
	case faultDeleteLeader:
		v.Leader = cluster.Versioned[cluster.Leader]{}
	case faultDeleteCohort:
		v.Cohort = cluster.Versioned[cluster.Cohort]{}
	default:
		v = cluster.View{Revision: v.Revision, Era: v.Era}
	}
	v.Revision++
	if kind == faultRebuild {
		v.Revision, v.Era = 1, v.Era+1
	}
	w.store.view = &v
	for _, h := range w.hosts {
		w.sendViewTo(h, &v)
	}
}

func eraOf(v *cluster.View) uint64 {
	if v == nil {
		return 0
	}
	return v.Era
}

// acceptEpochAfterLoss accepts an epoch that begins because the DCS has lost records. It returns
// false for any other epoch. A primary that is open may begin such an epoch, and stays open in it.
// The ledger checks that no acknowledged commit is lost.
func (j *judge) acceptEpochAfterLoss(w *world, by string, e cluster.Epoch, was *cluster.View) bool {
	h := w.host(by)
	own := was.Leader.Value.Holder == by && !was.Leader.Value.Released
	deleted := h != nil && !was.Leader.Exists() && h.pg.epoch == was.Epoch.Value.Epoch
	goesOn := h != nil && (own || deleted) && h.pg.IsWritable()
	if h == nil || was.Epoch.Exists() && !goesOn {
		return false
	}
	if h.pg.IsWritable() {
		w.say("%s: its open PostgreSQL goes on in epoch %d", by, e)
		h.pg.epoch, j.promotionTargets[e], j.openedBy[e], j.timelineEpochs[h.pg.WAL.Timeline()] = e, by, by, e
	}
	return true
}
