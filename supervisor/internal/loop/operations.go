// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// Submit implements status.Operator.
func (l *Loop) Submit(ctx context.Context, r status.Request) (cluster.Operation, error) {
	snap := l.Snapshot()
	if snap == nil || snap.View == nil {
		return cluster.Operation{}, errors.New("the DCS has not been read yet")
	}
	if !r.ScheduledAt.IsZero() {
		return l.scheduleOperation(ctx, snap.View, r)
	}
	switch r.Kind {
	case status.Pause, status.Resume:
		return cluster.Operation{}, l.setPaused(ctx, snap.View, r.Kind == status.Pause)
	case status.Cancel:
		return l.cancelOperation(ctx, snap.View, r)
	case status.Forget:
		return cluster.Operation{Kind: status.Forget, To: r.To, State: cluster.Done}, l.forgetMember(ctx, r)
	case status.Dismantle:
		return cluster.Operation{Kind: status.Dismantle, State: cluster.Pending}, l.beginDismantling(ctx, snap.View, r)
	case string(cluster.Restart):
		return l.requestRestart(ctx, snap.View, r)
	}
	op := newOperation(r)
	l.awaitEndOfObjection(ctx, op)
	if refusal := l.validateOperation(op); refusal != nil {
		return op, refusal
	}
	return op, l.writeOperation(ctx, snap.View, op)
}

// cancelOperation cancels a pending operation and returns it in its new state.
func (l *Loop) cancelOperation(ctx context.Context, v *cluster.View, r status.Request) (cluster.Operation, error) {
	op, refusal := core.CancelOperation(v, r.To, r.By)
	if refusal != nil {
		return op, refusal
	}
	return op, l.writeOperation(ctx, v, op)
}

func (l *Loop) writeOperation(ctx context.Context, v *cluster.View, op cluster.Operation) error {
	compares, writes := core.OperationChange(v, op)
	return l.DCS.SendRequest(ctx, compares, writes, writes[0].Key)
}

// requestRestart writes the restart that an operator asks for.
func (l *Loop) requestRestart(ctx context.Context, v *cluster.View, r status.Request) (cluster.Operation, error) {
	restart, err := l.PreviewRestart(r)
	if err != nil {
		return restart.Operation, err
	}
	compares, writes := core.RestartChange(v, restart)
	return restart.Operation, l.DCS.SendRequest(ctx, compares, writes, cluster.KeyRestart)
}

// scheduleOperation writes an operation that is to begin later.
func (l *Loop) scheduleOperation(ctx context.Context, v *cluster.View, r status.Request) (cluster.Operation, error) {
	x := cluster.ScheduledOperation{
		Operation: newOperation(r), Restart: r.Restart,
		Due: r.ScheduledAt.UnixNano(), Until: r.ScheduledAt.Add(r.Window).UnixNano(),
	}
	x.State = cluster.Scheduled
	s, o, p := l.lastDecisionInput()
	o.Wall = time.Now().UnixNano()
	schedule, refusal := core.AddToSchedule(s, o, p, x)
	if refusal != nil {
		return x.Operation, refusal
	}
	compares, writes := core.ScheduleChange(v, schedule)
	return x.Operation, l.DCS.SendRequest(ctx, compares, writes, "the schedule")
}

// PreviewRestart implements status.Operator.
func (l *Loop) PreviewRestart(r status.Request) (cluster.RollingRestart, error) {
	s, o, p := l.lastDecisionInput()
	restart, refusal := core.PlanRestart(s, o, p, newOperation(r), r.Restart)
	if refusal != nil {
		return restart, refusal
	}
	return restart, nil
}

// forgetMember removes the records of a member. With DryRun it only checks whether that is allowed.
func (l *Loop) forgetMember(ctx context.Context, r status.Request) error {
	s, o, p := l.lastDecisionInput()
	c, refusal := core.ForgetMember(s, o, p, r.To)
	if refusal != nil {
		return refusal
	}
	if r.DryRun {
		return nil
	}
	l.Log.Warn("member forgotten", "member", r.To, "by", r.By)
	return l.DCS.SendRequest(ctx, c.Compares, c.Writes, "the records of "+r.To)
}

func newOperation(r status.Request) cluster.Operation {
	return cluster.Operation{
		ID: randomName(), Kind: cluster.OperationKind(r.Kind), From: r.From, To: r.To, By: r.By, Force: r.Force,
		At: time.Now().UnixNano(), State: cluster.Pending,
	}
}

// PreviewSwitchover implements status.Operator.
func (l *Loop) PreviewSwitchover(r status.Request) (core.Forecast, error) {
	l.awaitEndOfObjection(context.Background(), newOperation(r))
	s, o, p := l.lastDecisionInput()
	forecast, refusal := core.PreviewSwitchover(s, o, p, newOperation(r))
	if refusal != nil {
		return forecast, refusal
	}
	if forecast.Blocker != "" {
		return forecast, nil
	}
	var successors []core.Peer // without a named candidate, the choice may still change
	for _, record := range o.View.Members {
		m := record.Value
		unfit := slices.ContainsFunc(forecast.Unfit, func(u core.Unfit) bool { return u.Name == m.Name })
		if m.Name == forecast.To || r.To == "" && m.Name != forecast.From && !unfit {
			successors = append(successors, core.Peer{Name: m.Name, Host: m.Host, Port: m.Port})
		}
	}
	forecast.Hindrances = l.askHindrances(successors)
	return forecast, nil
}

// Hindrances returns what a restart in place of the primary, or a reinit of the standby, would
// interrupt or lose.
func (l *Loop) Hindrances() []core.Hindrance { return l.askHindrances(nil) }

func (l *Loop) askHindrances(successors []core.Peer) []core.Hindrance {
	ctx, cancel := context.WithTimeout(context.Background(), hindranceTimeout)
	defer cancel()
	found, err := l.Postgres.Hindrances(ctx, successors)
	if err != nil {
		return []core.Hindrance{{What: "the work and the replication slots of PostgreSQL could not be examined: " + err.Error()}}
	}
	return found
}

// hindranceTimeout is how long PostgreSQL may take to report the reasons against a switchover.
const hindranceTimeout = 3 * time.Second

func (l *Loop) validateOperation(op cluster.Operation) *cluster.Refusal {
	s, o, p := l.lastDecisionInput()
	return core.ValidateOperation(s, o, p, op)
}

// lastDecisionInput returns the state, the observation and the policy of the last decision, with
// the current time.
func (l *Loop) lastDecisionInput() (core.State, core.Observation, core.Policy) {
	l.lastInput.Lock()
	defer l.lastInput.Unlock()
	o := l.lastInput.o
	o.Now = l.Clock()
	return l.lastInput.s, o, l.lastInput.p
}

func (l *Loop) setPaused(ctx context.Context, v *cluster.View, paused bool) error {
	if v.Config.Exists() && v.Config.Value.Paused == paused {
		return nil // if the DCS has lost this record, the members follow what they remember until it is written again
	}
	c := v.Config.Value
	c.Paused, c.Dismantling = paused, c.Dismantling && paused
	compares := []cluster.Compare{{Key: cluster.KeyConfig, Rev: v.Config.Rev}}
	return l.DCS.SendRequest(ctx, compares, []cluster.Write{{Key: cluster.KeyConfig, Record: c}}, cluster.KeyConfig)
}
