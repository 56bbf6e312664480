// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/pgmodel"
)

// judge knows the true state of the cluster and checks that none of these things happens:
//
//   - Two PostgreSQLs can acknowledge a commit, or a new epoch begins while a PostgreSQL of the old
//     epoch can.
//   - An epoch does not follow the last one, an epoch has two promotions, or a timeline number is
//     used twice.
//   - PostgreSQL is promoted, or the leader record is written, after the leadership was released.
//   - A member takes over as if it had all the WAL of a leader that released, but lacks some.
//   - A handover is cancelled while its leader is already being stopped.
//   - A data directory is replaced while the leader is not open.
//   - PostgreSQL is restarted for lower settings before a leader opens, except once after a planned
//     handover.
//   - PostgreSQL is started in a paused cluster although somebody else than pgvigil ended it.
//   - A scheduled operation begins twice, or before its time, or after somebody cancelled it.
//   - A member replaces a leader that restarts PostgreSQL in place, although nothing is wrong with
//     the leader (undisturbed).
//   - The next primary lacks an acknowledged write, although the schedule has only faults that must
//     not lose writes (strict).
//
// There is one exception: if the leader of a paused cluster is silent, an operator can force a
// failover. The operator then confirms that the old leader no longer accepts writes.
type judge struct {
	violations       []string
	brokenInvariant  string // the first invariant that any member violated
	strict           bool
	undisturbed      bool
	serial           int
	promotionTargets map[cluster.Epoch]string
	openedBy         map[cluster.Epoch]string
	timelineEpochs   map[cluster.Timeline]cluster.Epoch
	released         map[cluster.Epoch]pgmodel.WAL // the WAL of leaders that released their leadership, by epoch
	takenOverFrom    map[cluster.Epoch]cluster.Epoch
	forced           map[string]bool
	planned          map[cluster.Epoch]bool // epochs in which an operator requested a switchover or stopped the leader
	lastOpen         map[string]cluster.Instant
	greatestEpoch    cluster.Epoch
	ledger           ledger
	// promised contains the longest promise of each member. promisedUntil is when this promise
	// ends, in true time.
	promised      map[string]core.Promise
	promisedUntil map[string]cluster.Instant
}

func (j *judge) allocateMaps() {
	j.promotionTargets, j.openedBy, j.timelineEpochs = map[cluster.Epoch]string{}, map[cluster.Epoch]string{}, map[cluster.Timeline]cluster.Epoch{}
	j.released, j.takenOverFrom, j.forced, j.lastOpen = map[cluster.Epoch]pgmodel.WAL{}, map[cluster.Epoch]cluster.Epoch{}, map[string]bool{}, map[string]cluster.Instant{}
	j.promised, j.promisedUntil, j.planned = map[string]core.Promise{}, map[string]cluster.Instant{}, map[cluster.Epoch]bool{}
	j.ledger.acked, j.ledger.ackedBy = map[cluster.Epoch]pgmodel.WAL{}, map[cluster.Epoch]string{}
}

func (j *judge) newSerial() int {
	j.serial++
	return j.serial
}

func (j *judge) fail(w *world, format string, args ...any) {
	if j.brokenInvariant == "" {
		j.brokenInvariant = format
	}
	text := fmt.Sprintf(format, args...)
	w.say("WRONG: %s", text)
	j.violations = append(j.violations, fmt.Sprintf("%s %s", w.now.Sub(0), text))
}

// checkTransaction checks a transaction of the DCS.
func (j *judge) checkTransaction(w *world, by string, was, is *cluster.View) {
	if is.Epoch.Rev != was.Epoch.Rev {
		j.checkNewEpoch(w, by, was, is)
		j.checkRestartInPlace(w, by, was)
	}
	j.checkSchedule(w, was, is)
	j.checkProcedure(w, by, was, is)
	if op := is.Operation.Value; op.Kind == cluster.Switchover && op.State == cluster.Pending {
		j.planned[is.Epoch.Value.Epoch] = true
	}
	if is.Leader.Rev == was.Leader.Rev {
		return
	}
	l := is.Leader.Value
	if was.Leader.Value.Released && was.Leader.Value.Epoch == l.Epoch {
		j.fail(w, "%s wrote the leader record of epoch %d after it was released", by, l.Epoch)
	}
	if l.Released {
		w.say("%s: has released epoch %d", by, l.Epoch)
		h := w.host(l.Holder)
		if h.pg.IsWritable() {
			j.fail(w, "%s released epoch %d while its PostgreSQL is writable", by, l.Epoch)
		}
		j.released[l.Epoch] = h.pg.WAL
	}
	if l.Paused != was.Leader.Value.Paused {
		w.say("%s: leader record says paused %t", by, l.Paused)
	}
}

func (j *judge) checkNewEpoch(w *world, by string, was, is *cluster.View) {
	e := is.Epoch.Value.Epoch
	w.say("%s: has taken epoch %d", by, e)
	if e != was.Epoch.Value.Epoch+1 && !w.recordsLost || e <= j.greatestEpoch {
		j.fail(w, "epoch %d follows %d", e, j.greatestEpoch)
	}
	j.greatestEpoch = e
	// The supervisor may have been asked to stop while it took over.
	if h := w.host(by); h.supervisor != nil && h.supervisor.stopping {
		j.planned[e] = true
	}
	if w.recordsLost && j.acceptEpochAfterLoss(w, by, e, was) {
		return
	}
	old := was.Leader.Value
	if old.Released && old.FinalLSN {
		j.takenOverFrom[e] = old.Epoch
	}
	if old.Paused && !old.Released && was.Operation.Value.Kind == cluster.Failover &&
		was.Operation.Value.State == cluster.Pending {
		w.say("an operator overrules %s", old.Holder)
		j.forced[old.Holder] = true
	}
	if len(was.Cohort.Value.Members) > 0 {
		j.checkElection(w, e, was)
		return
	}
	for _, h := range w.hosts {
		if w.mayWrite(h) && !j.forced[h.name] {
			j.fail(w, "epoch %d begins while PostgreSQL of %s is writable under epoch %d", e, h.name, h.pg.epoch)
		}
	}
}

// checkPluginCall checks a call of the plugin.
func (j *judge) checkPluginCall(w *world, h *host, a core.Action) {
	switch {
	case a.Kind == core.ActPromote:
		if who := j.promotionTargets[a.Epoch]; who != "" && who != h.name {
			j.fail(w, "epoch %d promotes %s and %s", a.Epoch, who, h.name)
		}
		j.promotionTargets[a.Epoch] = h.name
	case a.Kind == core.ActStop && h.supervisor.rule == "P-173":
		j.checkSettingsRestart(w, h, a.Epoch)
	case a.Kind == core.ActStart && h.pg.endedByOthers && h.followsInPause() && !h.isRestartRequested():
		j.fail(w, "%s starts PostgreSQL in a paused cluster, and somebody else had stopped it", h.name)
	case a.Kind == core.ActClone && a.Replace && !h.pg.HalfRewound: // half rewound data are worthless
		at, ok := j.lastOpen[a.Peer.Name]
		if slack := h.policy.MemberTTL() + 3*cluster.Second; !ok || w.now.Sub(at) > slack {
			j.fail(w, "%s replaces its data from %s, which is not open", h.name, a.Peer.Name)
		}
	}
}

// checkCancellation checks the cancellation of an operation.
func (j *judge) checkCancellation(w *world, op cluster.Operation) {
	h := w.host(w.store.view.Leader.Value.Holder)
	handover := w.store.view.Operation.Value.ID == op.ID
	if !handover || h == nil || h.supervisor == nil || h.supervisor.job == nil || h.supervisor.stopping {
		return
	}
	if h.supervisor.job.action.Kind == core.ActStop {
		j.fail(w, "%s is cancelled while %s is being stopped for it", op, h.name)
	}
}

// checkPromotion checks a PostgreSQL that has just opened for writes.
func (j *judge) checkPromotion(w *world, h *host) {
	e, v := h.pg.epoch, w.store.view
	j.lastOpen[h.name] = w.now
	if who, ok := j.openedBy[e]; ok {
		j.fail(w, "epoch %d opens a second time, on %s after %s", e, h.name, who)
	}
	j.openedBy[e] = h.name
	if v.Epoch.Value.Epoch != e && !w.quorum && !j.forced[h.name] {
		j.fail(w, "%s opens under epoch %d, which is over: %d is in force", h.name, e, v.Epoch.Value.Epoch)
	}
	if v.Epoch.Value.Epoch == e && v.Leader.Value.Released {
		j.fail(w, "%s opens under epoch %d, which it has released", h.name, e)
	}
	tl := h.pg.WAL.Timeline()
	if other, ok := j.timelineEpochs[tl]; ok {
		j.fail(w, "timeline %d is used by epochs %d and %d", tl, other, e)
	}
	j.timelineEpochs[tl] = e
	if l := h.supervisor; l != nil && l.state.TakenBy == "V-190" && l.state.Hold.Epoch == e {
		if old, ok := j.released[j.takenOverFrom[e]]; ok && !h.pg.WAL.Contains(old) {
			j.fail(w, "%s took over as having all the WAL of epoch %d, and has not", h.name, j.takenOverFrom[e])
		}
	}
}

// checkPrimaries checks that no two primaries are writable now.
func (j *judge) checkPrimaries(w *world) {
	open := ""
	for _, h := range w.hosts {
		if !w.mayWrite(h) {
			if h.pg.promoting == nil {
				delete(j.forced, h.name)
			}
			continue
		}
		j.lastOpen[h.name] = w.now
		if j.forced[h.name] {
			continue
		}
		if open != "" && !w.quorum {
			j.fail(w, "two writable primaries: %s and %s", open, h.name)
		}
		open = h.name
	}
}

// currentPrimary returns the host whose PostgreSQL is writable and that holds the leadership. It
// returns nil if there is none.
func (w *world) currentPrimary() *host {
	h := w.host(w.store.view.Leader.Value.Holder)
	if h == nil || !h.pg.IsWritable() || h.pg.epoch != w.store.view.Epoch.Value.Epoch ||
		w.store.view.Leader.Value.Released {
		return nil
	}
	return h
}

// isSettled reports whether the cluster is healthy, the cohort is complete, and no operation is
// pending, unless it waits for a person.
func (w *world) isSettled() bool {
	v := w.store.view
	pending := len(operation.Pending(v))
	if v.Procedure.Value.Question() != "" {
		pending--
	}
	busy := pending > 0 || len(v.Schedule.Value.Waiting()) > 0
	return !busy && w.isHealthy() && w.isCohortComplete()
}

// isHealthy reports whether there is a primary and all other members stream from it.
func (w *world) isHealthy() bool {
	p := w.currentPrimary()
	for _, h := range w.hosts {
		if p == nil || h != p && w.streamSource(h) != p {
			return false
		}
	}
	return true
}
