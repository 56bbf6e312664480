// SPDX-License-Identifier: Apache-2.0

package operation

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// scheduled is an operation that waits for its time. When it is due, the leader requests it. One
// transaction removes it from the schedule and writes the request, so it begins at most once. If it
// cannot begin before its time is over, the leader records that it was missed.
//
// Only the beginning depends on the wall clock. From then on, the operation is like any other one.
type scheduled struct{ cluster.ScheduledOperation }

const (
	// mostScheduled limits how many operations can wait for their time.
	mostScheduled = 20
	// endedInSchedule is how many missed and cancelled operations stay in the schedule.
	endedInSchedule = 10
)

// others returns the schedule without this operation.
func (s scheduled) others(v *cluster.View) cluster.Schedule {
	isThis := func(x cluster.ScheduledOperation) bool { return x.ID == s.ID }
	return cluster.Schedule{Operations: slices.DeleteFunc(slices.Clone(v.Schedule.Value.Operations), isThis)}
}

// rewrite puts the operation at the end of the schedule, and forgets the oldest ended operations.
func (s scheduled) rewrite(v *cluster.View, op cluster.Operation) cluster.Transaction {
	s.Operation = op
	all := s.others(v)
	all.Operations = append(all.Operations, s.ScheduledOperation)
	for len(all.Operations)-len(all.Waiting()) > endedInSchedule {
		i := slices.IndexFunc(all.Operations, func(x cluster.ScheduledOperation) bool { return x.State != cluster.Scheduled })
		all.Operations = slices.Delete(all.Operations, i, i+1)
	}
	return cluster.Replace(cluster.KeySchedule, v.Schedule.Rev, all)
}

func planSchedule(x core.Situation, r Request) (Change, *cluster.Refusal) {
	s := scheduled{cluster.ScheduledOperation{
		Operation: r.Operation(), Restart: r.Restart,
		Due: r.ScheduledAt.UnixNano(), Until: r.ScheduledAt.Add(r.Window).UnixNano(),
	}}
	s.State = cluster.Scheduled
	switch {
	case s.Kind != cluster.Switchover && s.Kind != cluster.Restart:
		return refuse("a %s cannot be scheduled", s.Kind)
	case s.Due < x.Wall:
		return refuse("the time of the operation is over already")
	case len(x.View.Schedule.Value.Waiting()) >= mostScheduled:
		return refuse("%d operations wait for their time already", mostScheduled)
	case len(s.Restart.Members) > len(x.View.Members): // the record would grow without a limit
		return refuse("the request names a member more than once")
	}
	named := slices.DeleteFunc([]string{s.From, s.To}, func(name string) bool { return name == "" })
	if name := firstUnknown(x.View, append(named, s.Restart.Members...)); name != "" {
		return refuse("there is no member %s", name)
	}
	return Change{Operation: s.Operation, Transaction: s.rewrite(x.View, s.Operation)}, nil
}

func (scheduled) want(core.Situation, *core.Intent) {}

func (scheduled) progress(core.Situation) (step string, working bool) { return "", true }

func (s scheduled) advance(t tick) cluster.Transaction {
	if !t.Leads() || t.Wall < s.Due {
		return cluster.Transaction{}
	}
	c, refusal := Plan(t.Situation, Request{
		Kind: s.Kind, From: s.From, To: s.To, Force: s.Force, Restart: s.Restart, ID: s.ID, At: s.At, By: s.By,
	})
	if t.Paused() {
		refusal = &cluster.Refusal{Reason: "the cluster was paused"}
	}
	switch late := t.Wall >= s.Until; {
	case late && refusal != nil:
		return ended(t.View, s, s.Operation, cluster.Missed, refusal.Reason)
	case late:
		return ended(t.View, s, s.Operation, cluster.Missed, "no leader could begin the operation in time")
	case refusal != nil:
		return cluster.Transaction{}
	}
	return c.And(cluster.Replace(cluster.KeySchedule, t.View.Schedule.Rev, s.others(t.View)))
}
