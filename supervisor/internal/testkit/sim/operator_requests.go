// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"strconv"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// actAsOperator sends a member a request of an operator, such as a switchover or a pause.
func (w *world) actAsOperator(h *host, what faultKind) {
	l := h.supervisor
	if l == nil || h.frozen > 0 || l.o.View == nil || !w.reachesDCS(h) {
		return
	}
	v := l.o.View
	switch what {
	case faultPause, faultResume:
		if v.Config.Value.Paused != (what == faultPause) {
			w.applyTransaction(
				"operator",
				[]cluster.Compare{{Key: cluster.KeyConfig, Rev: v.Config.Rev}},
				[]cluster.Write{{Key: cluster.KeyConfig, Record: cluster.Config{Paused: what == faultPause}}},
			)
		}
		return
	case faultRestartPG:
		w.requestRestart(h, w.drawRestart())
		return
	case faultRestartInPlace:
		w.requestRestart(h, cluster.RestartRequest{InPlace: true, Members: []string{v.Leader.Value.Holder}})
		return
	case faultSchedule:
		w.scheduleOperation(h)
		return
	case faultCancel:
		op, refusal := core.CancelOperation(v, "", "operator")
		if refusal != nil {
			w.say("operator: cancel refused: %s", refusal.Reason)
			return
		}
		w.say("operator: cancels %s", op)
		compares, writes := core.OperationChange(v, op)
		if _, done := w.applyTransaction("operator", compares, writes); done {
			w.judge.checkCancellation(w, op)
		}
		return
	}
	op := cluster.Operation{ID: strconv.Itoa(w.judge.newSerial()), Kind: cluster.OperationKind(what), State: cluster.Pending}
	if op.To = w.hosts[w.rng.Intn(len(w.hosts))].name; what == faultSwitchover && w.chance(0.3) {
		op.To = ""
	}
	op.Force = w.quorum && what == faultFailover && w.chance(0.3)
	if refusal := core.ValidateOperation(l.state, w.observationNow(h), h.policy, op); refusal != nil {
		w.say("operator: %s to %s refused: %s", what, op.To, refusal.Reason)
		return
	}
	w.say("operator: %s to %s", what, op.To)
	compares, writes := core.OperationChange(v, op)
	w.applyTransaction("operator", compares, writes)
}
