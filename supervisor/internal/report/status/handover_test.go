// SPDX-License-Identifier: Apache-2.0

package status

import (
	"slices"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// passage simulates a handover from node1 to node2: a series of views of the DCS, with times in
// milliseconds.
type passage struct {
	t *testing.T
	v cluster.View
	h Handover
}

func begin(t *testing.T) *passage {
	p := &passage{t: t, v: cluster.View{
		Epoch:  cluster.Versioned[cluster.EpochRecord]{Rev: 1, Value: cluster.EpochRecord{Epoch: 4}},
		Leader: cluster.Versioned[cluster.Leader]{Rev: 1, Value: cluster.Leader{Holder: "node1", Epoch: 4}},
		Operation: cluster.Versioned[cluster.Operation]{
			Rev:   1,
			Value: cluster.Operation{ID: "op1", Kind: cluster.Switchover, State: cluster.Pending},
		},
		Members: []cluster.Versioned[cluster.Member]{
			{
				Rev:   1,
				Value: cluster.Member{Name: "node1", Status: cluster.StatusRunning, Role: cluster.RolePrimary, Pools: true},
			},
			{
				Rev:   1,
				Value: cluster.Member{Name: "node2", Status: cluster.StatusRunning, Role: cluster.RoleStandby, Pools: true},
			},
		},
	}}
	p.at(0, func() {})
	return p
}

func (p *passage) at(ms cluster.Span, change func()) {
	p.v.Members = slices.Clone(p.v.Members)
	change()
	p.h = p.h.WithView(&p.v, cluster.Instant(ms*cluster.Millisecond))
}

func (p *passage) taken() {
	p.v.Epoch.Value.Epoch, p.v.Leader.Value = 5, cluster.Leader{Holder: "node2", Epoch: 5}
	p.v.Operation.Value.State = cluster.Done
}

func (p *passage) want(gap, wait cluster.Span, took ...cluster.Span) {
	p.t.Helper()
	for i := range took {
		took[i] *= cluster.Millisecond
	}
	if !slices.Equal(p.h.StageTimes, took) || p.h.Gap() != gap*cluster.Millisecond || p.h.Wait() != wait*cluster.Millisecond {
		p.t.Errorf("stages took %v, gap %s, wait %s", p.h.StageTimes, p.h.Gap(), p.h.Wait())
	}
}

// Ensure each stage of a handover is measured if poolers hold clients back.
func TestStagesOfHandover(t *testing.T) {
	p := begin(t)
	node1, node2 := func() *cluster.Member { return &p.v.Members[0].Value }, func() *cluster.Member { return &p.v.Members[1].Value }
	p.at(100, func() { p.v.Leader.Value.Handover = "op1" })
	p.want(0, 0, 100)
	p.at(110, func() { node1().Held, node2().Held = "op1", "op1" })
	p.at(120, func() { node1().Status = cluster.StatusStopping })
	p.at(200, func() { p.v.Leader.Value.Released = true })
	p.at(230, p.taken)
	if p.h.IsOver() {
		t.Error("over before it opened")
	}
	p.at(300, func() { node2().Role = cluster.RolePrimary })
	p.at(310, func() { node1().Held = "" })
	p.want(0, 0, 100, 20, 80, 30, 70)
	p.at(320, func() { node2().Held = "" })
	p.want(180, 220, 100, 20, 80, 30, 70, 20)
	p.at(999, func() { p.v.Leader.Value.Released = true })
	if !p.h.IsOver() || len(p.h.StageTimes) != int(stageCount) || p.h.From != "node1" {
		t.Errorf("%+v", p.h)
	}
}

// Ensure the time counts only once if several stages end at the same time. Ensure the stages of
// poolers take no time if there are no poolers.
func TestHandoverWithoutPoolers(t *testing.T) {
	p := begin(t)
	p.at(50, func() { p.v.Leader.Value.Released = true })
	p.at(80, func() { p.taken(); p.v.Members[1].Value.Role = cluster.RolePrimary })
	p.want(30, 0, 50, 0, 0, 30, 0, 0)
}

// Ensure a cancelled handover never counts as over, and the next handover starts a new measurement.
func TestHandoverCalledOff(t *testing.T) {
	p := begin(t)
	p.at(50, func() { p.v.Leader.Value.Handover = "op1" })
	p.at(60, func() { p.v.Operation.Value.State = cluster.Failed })
	p.at(70, func() { p.taken(); p.v.Members[1].Value.Role = cluster.RolePrimary })
	if !p.h.calledOff || p.h.IsOver() {
		t.Errorf("%+v", p.h)
	}
	p.at(80, func() {
		p.v.Operation.Value = cluster.Operation{ID: "op2", Kind: cluster.Switchover, State: cluster.Pending}
	})
	if p.h.ID != "op2" || p.h.calledOff || len(p.h.StageTimes) != 0 || p.h.From != "node2" {
		t.Errorf("%+v", p.h)
	}
}
