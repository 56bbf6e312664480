// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// A scheduled operation waits in a record of its own. When it is due, the leader requests it. One
// transaction removes it from the schedule and writes the request, so it begins at most once. If it
// cannot begin before its time is over, the leader records that it was missed.
//
// Only the beginning depends on the wall clock. From then on, the operation is like any other one.

// ScheduleChange returns the transaction that writes a schedule.
func ScheduleChange(v *cluster.View, s cluster.Schedule) ([]cluster.Compare, []cluster.Write) {
	return []cluster.Compare{{Key: cluster.KeySchedule, Rev: v.Schedule.Rev}}, []cluster.Write{{Key: cluster.KeySchedule, Record: s}}
}

// AddToSchedule returns the schedule with one more operation, or the reason why the operation is
// refused.
func AddToSchedule(s State, o Observation, p Policy, x cluster.ScheduledOperation) (cluster.Schedule, *cluster.Refusal) {
	f := gatherFacts(s, o, p)
	old := f.view.Schedule.Value
	x.State = cluster.Scheduled
	switch {
	case !dcsReachable.holds(f):
		return old, newRefusal("the DCS cannot be reached")
	case x.Kind != cluster.Switchover && x.Kind != cluster.Restart:
		return old, newRefusal("a %s cannot be scheduled", x.Kind)
	case x.Due < o.Wall:
		return old, newRefusal("the time of the operation is over already")
	case len(old.Waiting()) >= mostScheduled:
		return old, newRefusal("%d operations wait for their time already", mostScheduled)
	case len(x.Restart.Members) > len(f.view.Members): // the record would grow without a limit
		return old, newRefusal("the request names a member more than once")
	}
	for _, name := range append([]string{x.From, x.To}, x.Restart.Members...) {
		if name != "" && !f.view.Member(name).Exists() {
			return old, newRefusal("there is no member %s", name)
		}
	}
	return old.With(x), nil
}

// beginScheduled requests the first scheduled operation that is due, or records that it was missed.
func (f *facts) beginScheduled() Plan {
	if !f.holdsLeadership() || !pgPrimary.holds(f) {
		return nil
	}
	schedule := f.view.Schedule.Value
	for _, x := range schedule.Waiting() {
		if f.o.Wall < x.Due {
			continue
		}
		compares, writes, refusal := f.requestNow(x)
		if f.o.Wall >= x.Until {
			x.State, x.Result = cluster.Missed, missedResult(refusal)
			return Plan{f.changeOperation(ScheduleChange(&f.view, schedule.With(x)))}
		}
		if refusal == nil {
			c, w := ScheduleChange(&f.view, schedule.Without(x.ID))
			return Plan{f.changeOperation(append(compares, c...), append(writes, w...))}
		}
	}
	return nil
}

func missedResult(refusal *cluster.Refusal) string {
	if refusal == nil {
		return "no leader could begin the operation in time"
	}
	return refusal.Reason
}

// requestNow returns the transaction that requests a scheduled operation, or the reason why the
// operation cannot begin now.
func (f *facts) requestNow(x cluster.ScheduledOperation) ([]cluster.Compare, []cluster.Write, *cluster.Refusal) {
	if clusterPaused.holds(f) {
		return nil, nil, newRefusal("the cluster was paused")
	}
	op := x.Operation
	op.State = cluster.Pending
	if op.Kind == cluster.Restart {
		r, refusal := f.planRestart(op, x.Restart)
		if refusal != nil {
			return nil, nil, refusal
		}
		compares, writes := RestartChange(&f.view, r)
		return compares, writes, nil
	}
	if refusal := ValidateOperation(f.s, f.o, f.p, op); refusal != nil {
		return nil, nil, refusal
	}
	compares, writes := OperationChange(&f.view, op)
	return compares, writes, nil
}

// scheduledToCancel returns the only operation that waits for its time.
func scheduledToCancel(v *cluster.View) (cluster.Operation, *cluster.Refusal) {
	waiting := v.Schedule.Value.Waiting()
	switch len(waiting) {
	case 0:
		return cluster.Operation{}, newRefusal("no operation is pending")
	case 1:
		return waiting[0].Operation, nil
	}
	return cluster.Operation{}, &cluster.Refusal{Reason: fmt.Sprintf(
		"%d operations are scheduled: name one by its ID, as in pgvigil cancel %s", len(waiting), waiting[0].ID,
	)}
}

// mostScheduled limits how many operations can wait for their time.
const mostScheduled = 20
