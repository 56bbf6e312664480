// SPDX-License-Identifier: Apache-2.0

package status

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Stage is one part of a handover.
type Stage int

// The stages, in their order. Clients of poolers wait from HoldClients to ReleaseClients. All other
// clients see no primary from Stop to Open.
const (
	Prepare        Stage = iota // a checkpoint is made, and the candidate catches up
	HoldClients                 // poolers hold clients back
	Stop                        // the primary shuts down
	Elect                       // the candidate takes the leadership
	Open                        // the candidate is promoted
	ReleaseClients              // the poolers let clients continue on the new primary
	stageCount
)

// String returns the name of the stage for people.
func (s Stage) String() string {
	return [...]string{"prepare", "hold clients", "stop", "elect", "open", "let go"}[s]
}

// Handover records a handover as this member sees it in the DCS. The times are by this member's own
// clock. The zero Handover means that there was none.
type Handover struct {
	// ID is the ID of the operation. From is the leader that hands over.
	ID, From string
	// StageTimes contains the duration of each stage that is over. If this member saw several
	// stages end at the same time, the whole time counts for the first of them.
	StageTimes []cluster.Span

	epoch     cluster.Epoch
	since     cluster.Instant
	calledOff bool // the leader has not changed at the end
}

// IsOver reports whether all stages are over.
func (h Handover) IsOver() bool { return len(h.StageTimes) == int(stageCount) }

// Gap returns how long there was no primary. It returns 0 before the handover is over.
func (h Handover) Gap() cluster.Span { return h.sumStages(Stop, Open) }

// Wait returns how long poolers held clients back. It returns 0 before the handover is over, and if
// there are no poolers.
func (h Handover) Wait() cluster.Span {
	if h.sumStages(HoldClients, HoldClients) == 0 {
		return 0
	}
	return h.sumStages(HoldClients, ReleaseClients)
}

func (h Handover) sumStages(first, last Stage) cluster.Span {
	var sum cluster.Span
	if h.IsOver() {
		for _, took := range h.StageTimes[first : last+1] {
			sum += took
		}
	}
	return sum
}

// WithView returns the Handover after a new view of the DCS.
func (h Handover) WithView(v *cluster.View, now cluster.Instant) Handover {
	if v == nil {
		return h
	}
	op := v.Operation.Value
	if handoverBegins(v) && op.ID != h.ID {
		h = Handover{ID: op.ID, From: v.Leader.Value.Holder, epoch: v.Epoch.Value.Epoch, since: now}
	}
	if h.ID == "" || h.IsOver() || h.calledOff {
		return h
	}
	if op.ID == h.ID && op.State != cluster.Pending && v.Epoch.Value.Epoch == h.epoch {
		h.calledOff = true
		return h
	}
	for passed := h.passedStages(v); len(h.StageTimes) < passed; h.since = now {
		h.StageTimes = append(slices.Clone(h.StageTimes), now.Sub(h.since))
	}
	return h
}

func handoverBegins(v *cluster.View) bool {
	op := v.Operation.Value
	return op.State == cluster.Pending && (op.Kind == cluster.Switchover || op.Kind == cluster.Failover) && v.Leader.Exists() &&
		!v.Leader.Value.Released
}

// passedStages returns how many stages are over.
func (h Handover) passedStages(v *cluster.View) int {
	leader := v.Leader.Value
	lead := v.Member(leader.Holder).Value
	open := lead.Status == cluster.StatusRunning && lead.Role == cluster.RolePrimary
	switch taken := v.Epoch.Value.Epoch > h.epoch; {
	case taken && open && !h.isHoldingClients(v):
		return int(ReleaseClients) + 1
	case taken && open:
		return int(Open) + 1
	case taken:
		return int(Elect) + 1
	case leader.Released:
		return int(Stop) + 1
	case !open:
		return int(HoldClients) + 1
	case leader.Handover == h.ID:
		return int(Prepare) + 1
	}
	return 0
}

// isHoldingClients reports whether a pooler holds clients back or is about to do so.
func (h Handover) isHoldingClients(v *cluster.View) bool {
	return v.Leader.Value.Handover == h.ID ||
		slices.ContainsFunc(v.Members, func(m cluster.Versioned[cluster.Member]) bool { return m.Value.Held == h.ID })
}
