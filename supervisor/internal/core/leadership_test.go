// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// leading returns the state of member a, which took the leadership at the instant 10 s, and a view
// of the DCS that shows this leadership.
func leading(l cluster.Leader) (State, *cluster.View) {
	l.Holder, l.Token, l.Epoch, l.TTL, l.Renewal = "a", "t-a", 3, 3*cluster.Second, 7
	v := &cluster.View{
		Revision: 40, SeenAt: cluster.Instant(11 * cluster.Second), Epoch: cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 3, Timeline: 4}, Rev: 20},
		Leader: cluster.Versioned[cluster.Leader]{
			Value: l,
			Rev:   40,
		}, Cohort: cluster.Versioned[cluster.Cohort]{Value: cluster.Cohort{Epoch: 3}, Rev: 20}, Config: cluster.Versioned[cluster.Config]{Value: cluster.Config{Paused: l.Paused}, Rev: 10}, Identity: cluster.Versioned[cluster.Identity]{Value: cluster.Identity{SystemID: 7}, Rev: 1},
	}
	return State{Durable: Durable{OfBoot{Hold: newHold(l, 20, 40, genPolicy()), Promoted: 3}, OfDisk{SystemID: 7}}}, v
}

// Ensure a supervisor that was restarted during a pause does not end the pause before it has read
// the DCS.
func TestRestartInPause(t *testing.T) {
	s, _ := leading(cluster.Leader{SentAt: cluster.Instant(10 * cluster.Second), Paused: true})
	_, plan, r := Decide(s, Observation{Now: cluster.Instant(20 * cluster.Second), WatchdogReady: true}, genPolicy())
	for _, a := range plan {
		if a.Commit != nil && a.Commit.Leader() != nil && !a.Commit.Leader().Paused {
			t.Errorf("%s writes %+v", r.Rule, *a.Commit.Leader())
		}
	}
}

// Ensure a leader does not give up its leadership because of an old report. An administrator has
// just started PostgreSQL in a pause, and then the pause ends, or somebody asks for another leader.
func TestStartedBeforeResume(t *testing.T) {
	resume := func(v *cluster.View) { v.Config.Value.Paused = false }
	failover := func(v *cluster.View) {
		v.Operation = cluster.Versioned[cluster.Operation]{Value: cluster.Operation{ID: "1", Kind: cluster.Failover, To: "b", State: cluster.Pending}, Rev: 41}
	}
	for _, request := range []func(*cluster.View){resume, failover} {
		s, v := leading(cluster.Leader{SentAt: cluster.Instant(10 * cluster.Second), Paused: true})
		s.WalEpoch = 3
		down := &Postgres{At: cluster.Instant(11 * cluster.Second), Status: cluster.StatusStopped, Role: cluster.RolePrimary, Empty: true, SystemID: 7, Timeline: 4, LSN: 9}
		o := Observation{Now: cluster.Instant(11 * cluster.Second), WatchdogReady: true, View: v, Postgres: down}
		s, _, r := Decide(s, o, genPolicy())
		if r.Rule != "P-205" {
			t.Fatalf("in the pause: %s", r.Rule)
		}
		after := *v
		after.Revision++
		request(&after)
		o.Now, o.View = o.Now.Add(cluster.Second/2), &after
		if s, _, r = Decide(s, o, genPolicy()); r.Rule != "P-030" {
			t.Errorf("with an old report: %s", r.Rule)
		}
		again := *down
		again.At = o.Now.Add(1)
		o.Now, o.Postgres = again.At, &again
		if _, _, r = Decide(s, o, genPolicy()); r.Rule != "P-210" {
			t.Errorf("with a new report: %s", r.Rule)
		}
	}
}

// Ensure a restarted supervisor does not think that the DCS has lost records if its first view of
// the DCS is older than its first renewal.
func TestFirstViewBeforeRenewal(t *testing.T) {
	s, v := leading(cluster.Leader{SentAt: cluster.Instant(10 * cluster.Second)})
	s.PromotedPID, s.Memory = 99, cluster.Memory{Epoch: 3, SystemID: 7, Members: []string{"a"}}
	o := Observation{Now: cluster.Instant(11 * cluster.Second), WatchdogReady: true}
	s, plan, _ := Decide(s, o, genPolicy())
	if len(plan) == 0 || plan[0].Commit == nil || plan[0].Commit.Leader() == nil {
		t.Fatalf("the supervisor does not renew its leadership first: %v", plan.Kinds())
	}
	o.View, o.Postgres = v, &Postgres{
		At: o.Now, Status: cluster.StatusRunning, Role: cluster.RolePrimary, PostmasterPID: 99, SystemID: 7, Timeline: 4,
	}
	o.Committed = []Committed{{Purpose: CommitLeader, Outcome: OutcomeDone, Revision: 41, Leader: plan[0].Commit.Leader()}}
	if _, _, r := Decide(s, o, genPolicy()); r.Rule != "P-100" {
		t.Errorf("%s: %s", r.Rule, r.Sentence)
	}
}

// Ensure the deadline of a leadership that the supervisor finds in the DCS counts from when that
// record was sent, and not from when a later record was sent.
func TestAdoptedDeadline(t *testing.T) {
	sent := cluster.Instant(10 * cluster.Second)
	_, v := leading(cluster.Leader{SentAt: sent})
	late := v.Leader.Value
	late.SentAt = sent.Add(900 * cluster.Millisecond) // the same renewal, sent again, without an answer
	o := Observation{
		Now:           cluster.Instant(11 * cluster.Second),
		WatchdogReady: true,
		View:          v,
		Committed:     []Committed{{Purpose: CommitLeader, Outcome: OutcomeUnknown, Leader: &late}},
	}
	s, _, _ := Decide(State{Durable: Durable{OfDisk: OfDisk{SystemID: 7}}}, o, genPolicy())
	if want := sent.Add(genPolicy().TTL.ShorterByDrift(genPolicy().DriftPPM)); s.Hold.Epoch != 3 ||
		s.Hold.Deadline != want {
		t.Errorf("epoch %d until %s, want 3 until %s", s.Hold.Epoch, s.Hold.Deadline.Sub(0), want.Sub(0))
	}
}

// promoting returns the state and the observation of a leader whose PostgreSQL was told to promote,
// and still reports that it is a standby.
func promoting() (State, Observation) {
	s, v := leading(cluster.Leader{SentAt: cluster.Instant(10 * cluster.Second)})
	s.PromotedPID = 99
	return s, Observation{
		Now:           cluster.Instant(11 * cluster.Second),
		WatchdogReady: true,
		View:          v,
		Postgres: &Postgres{
			At:            cluster.Instant(11 * cluster.Second),
			Status:        cluster.StatusRunning,
			Role:          cluster.RoleStandby,
			PostmasterPID: 99,
			SystemID:      7,
		},
	}
}

// Ensure PostgreSQL counts as writable after a previous supervisor process began a promotion, until
// the postmaster has ended.
func TestPromotionOutlivesProcess(t *testing.T) {
	s, o := promoting()
	s, plan, r := Decide(s, o, genPolicy())
	if !s.Writable {
		t.Errorf("%s takes it for a standby", r.Rule)
	}
	for _, a := range plan {
		if a.Commit != nil && a.Commit.Leader() != nil && a.Commit.Leader().Released {
			t.Errorf("%s releases", r.Rule)
		}
	}
}

// Ensure the supervisor starts PostgreSQL even if the DCS cannot be read, and sends an epoch that
// the plugins accept.
func TestStartWithoutDCS(t *testing.T) {
	s := State{Durable: Durable{OfDisk: OfDisk{SystemID: 7, Memory: cluster.Memory{Epoch: 3}}}}
	pg := Postgres{
		At:       cluster.Instant(11 * cluster.Second),
		Status:   cluster.StatusStopped,
		Role:     cluster.RoleStandby,
		Empty:    true,
		SystemID: 7,
		LSN:      100,
		Timeline: 2,
	}
	_, plan, r := Decide(s, Observation{Now: cluster.Instant(11 * cluster.Second), WatchdogReady: true, Postgres: &pg}, genPolicy())
	if len(plan) != 1 || plan[0].Kind != ActStart || plan[0].Epoch != 3 {
		t.Errorf("%s: %+v", r.Rule, plan)
	}
}

// Ensure the member record does not call PostgreSQL a standby after it was told to promote.
// Otherwise another member could take over as well when the DCS has lost the cluster's records.
func TestPromotingIsNoStandby(t *testing.T) {
	s, o := promoting()
	_, plan, _ := Decide(s, o, genPolicy())
	said := false
	for _, a := range plan {
		if a.Kind == ActCommit && a.Commit.Purpose == CommitMember {
			said = true
			if m := a.Commit.Writes[0].Record.(cluster.Member); m.Role == cluster.RoleStandby {
				t.Errorf("the member record says %s", m.Role)
			}
		}
	}
	if !said {
		t.Error("no member record")
	}
}

// Ensure a restart of the supervisor does not change the member record or the routes. What the
// previous process published stays until the new process knows more.
func TestRestartIsSilent(t *testing.T) {
	s, v := leading(cluster.Leader{SentAt: cluster.Instant(10 * cluster.Second)})
	own := cluster.Member{Name: "a", Token: "t-a", Status: cluster.StatusRunning, Role: cluster.RolePrimary, SystemID: 7}
	v.Members = []cluster.Versioned[cluster.Member]{{Value: own, Rev: 39}}
	look := func(at cluster.Span, pg *Postgres) (says bool) {
		now := *v
		now.SeenAt = cluster.Instant(at)
		var plan Plan
		s, plan, _ = Decide(s, Observation{Now: now.SeenAt, WatchdogReady: true, View: &now, Postgres: pg}, genPolicy())
		return slices.ContainsFunc(
			plan,
			func(a Action) bool { return a.Commit != nil && a.Commit.Purpose == CommitMember },
		)
	}
	if look(11*cluster.Second, nil) || s.Routed != nil {
		t.Errorf("says more than it knows; routers were told %+v", s.Routed)
	}
	known := s
	look(12*cluster.Second, &Postgres{At: cluster.Instant(12 * cluster.Second), Status: cluster.StatusRunning, Role: cluster.RolePrimary, SystemID: 7})
	if s.Routed == nil || s.Routed.Primary == nil || s.Routed.OwnRole != cluster.RolePrimary {
		t.Errorf("routers were told %+v", s.Routed)
	}
	s = known
	if !look(11*cluster.Second+genPolicy().MemberTTL(), nil) || s.Routed == nil || s.Routed.Primary != nil {
		t.Errorf("after a long time without a word of PostgreSQL routers were told %+v", s.Routed)
	}
}
