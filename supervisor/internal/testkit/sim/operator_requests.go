// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// actAsOperator sends a member a request of an operator, such as a switchover or a pause.
func (w *world) actAsOperator(h *host, what faultKind) {
	l := h.supervisor
	if l == nil || h.frozen > 0 || l.o.View == nil || !w.reachesDCS(h) {
		return
	}
	r := operation.Request{Kind: cluster.OperationKind(what)}
	switch what {
	case faultPause, faultResume, faultCancel:
	case faultRestartPG:
		r.Kind, r.Restart = cluster.Restart, w.drawRestart()
	case faultRestartInPlace:
		r.Kind, r.Restart = cluster.Restart, cluster.RestartRequest{InPlace: true, Members: []string{l.o.View.Leader.Value.Holder}}
	case faultSchedule:
		r = w.drawScheduled()
	case faultProcedure:
		r = w.drawProcedure(l.o.View)
	default:
		if r.To = w.drawMember(); what == faultSwitchover && w.chance(0.3) {
			r.To = ""
		}
		r.Force = w.quorum && what == faultFailover && w.chance(0.3)
	}
	r.ID, r.By = strconv.Itoa(w.judge.newSerial()), "operator"
	c, refusal := operation.Plan(core.Recall(l.state, w.observationNow(h), h.policy), r)
	if refusal != nil {
		w.say("operator: %s refused: %s", r.Operation(), refusal.Reason)
		return
	}
	w.say("operator: %s, %s", r.Operation(), c.Operation.State)
	if len(c.Writes) == 0 {
		return
	}
	if _, done := w.applyTransaction("operator", c.Compares, c.Writes); done && what == faultCancel {
		w.judge.checkCancellation(w, c.Operation)
	}
}

func (w *world) drawMember() string { return w.hosts[w.rng.Intn(len(w.hosts))].name }
