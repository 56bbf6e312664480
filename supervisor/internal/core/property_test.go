// SPDX-License-Identifier: Apache-2.0

package core

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

var names = []string{"a", "b", "c"}

func pick[T any](t *rapid.T, label string, from ...T) T {
	return rapid.SampledFrom(from).Draw(t, label)
}

func instant(t *rapid.T, label string) cluster.Instant {
	return cluster.Instant(rapid.Int64Range(0, int64(20*cluster.Second)).Draw(t, label))
}

// genMember draws a member record. The record may contradict itself.
func genMember(t *rapid.T, name string) cluster.Versioned[cluster.Member] {
	m := cluster.Member{
		Name: name, Instance: pick(t, "instance", "i-"+name, "other"), Token: pick(t, "token", "t-"+name, "old"),
		API: name, Host: name, Port: 5432,
		Status: pick(
			t,
			"status",
			cluster.StatusRunning,
			cluster.StatusStopped,
			cluster.StatusAbsent,
			cluster.StatusCrashed,
		), Role: pick(t, "role", cluster.RolePrimary, cluster.RoleStandby, cluster.RoleUnknown),
		SystemID: pick[uint64](t, "sysid", 0, 7, 8), Timeline: cluster.Timeline(rapid.IntRange(0, 3).Draw(t, "tl")),
		LSN: cluster.LSN(rapid.IntRange(0, 5000).Draw(t, "lsn")), WalEpoch: cluster.Epoch(rapid.IntRange(0, 3).Draw(t, "walepoch")),
		NoFailover: rapid.Bool().Draw(t, "nofailover"), ElectionEpoch: cluster.Epoch(rapid.IntRange(0, 3).Draw(t, "race")),
		Priority: rapid.IntRange(0, 2).Draw(t, "priority"), Tags: map[string]string{"zone": pick(t, "zone", "", "1", "2")},
	}
	return cluster.Versioned[cluster.Member]{Value: m, Rev: cluster.Revision(rapid.IntRange(1, 90).Draw(t, "mrev"))}
}

func genView(t *rapid.T) *cluster.View {
	v := &cluster.View{Revision: cluster.Revision(rapid.IntRange(1, 100).Draw(t, "rev")), SeenAt: instant(t, "seen")}
	if rapid.Bool().Draw(t, "identity?") {
		v.Identity = cluster.Versioned[cluster.Identity]{Value: cluster.Identity{SystemID: 7}, Rev: 1}
	}
	if rapid.Bool().Draw(t, "born?") {
		v.Epoch = cluster.Versioned[cluster.EpochRecord]{
			Value: cluster.EpochRecord{Epoch: cluster.Epoch(rapid.IntRange(1, 3).Draw(t, "epoch")), Timeline: 2},
			Rev:   2,
		}
		l := cluster.Leader{
			Holder: pick(
				t,
				"holder",
				names...), Token: pick(t, "ltoken", "t-a", "old"), Epoch: v.Epoch.Value.Epoch, TTL: 3 * cluster.Second,
			Renewal: uint64(
				rapid.IntRange(1, 9).Draw(t, "renewal"),
			), LSN: cluster.LSN(rapid.IntRange(0, 5000).Draw(t, "llsn")), Timeline: 2,
			Paused: rapid.Bool().
				Draw(t, "lpaused"),
			Released: rapid.Bool().Draw(t, "released"), FinalLSN: rapid.Bool().Draw(t, "final"),
			Successor: pick(t, "successor", append([]string{""}, names...)...),
		}
		v.Leader = cluster.Versioned[cluster.Leader]{Value: l, Rev: cluster.Revision(rapid.IntRange(2, 90).Draw(t, "lrev"))}
	}
	if rapid.Bool().Draw(t, "op?") {
		v.Operation = cluster.Versioned[cluster.Operation]{Value: cluster.Operation{
			ID: "1", Kind: pick(t, "opkind", cluster.Switchover, cluster.Failover, cluster.Reinit), To: pick(t, "to", append([]string{""}, names...)...),
			State: pick(t, "opstate", cluster.Pending, cluster.Done),
		}, Rev: 3}
	}
	genQuorum(t, v)
	v.Config.Value.Paused = rapid.Bool().Draw(t, "paused")
	for _, n := range names {
		if rapid.Bool().Draw(t, "member?") {
			v.Members = append(v.Members, genMember(t, n))
		}
	}
	return v
}

// genQuorum draws a cohort and ballots. The records may contradict each other.
func genQuorum(t *rapid.T, v *cluster.View) {
	e := v.Epoch.Value.Epoch
	v.Cohort = cluster.Versioned[cluster.Cohort]{Value: cluster.Cohort{Epoch: e, Members: []string{}}, Rev: 2}
	if rapid.Bool().Draw(t, "quorum?") {
		v.Cohort.Value.Members, v.Cohort.Value.K = pick(
			t,
			"cohort",
			names,
			names[:2],
			names[:1],
			names[1:],
		), rapid.IntRange(0, 2).
			Draw(t, "k")
	}
	for _, n := range names {
		if rapid.Bool().Draw(t, "ballot?") {
			b := cluster.Ballot{
				Name: n, Epoch: pick(t, "bepoch", e, e, 1), Timeline: cluster.Timeline(rapid.IntRange(1, 3).Draw(t, "btl")),
				LSN: cluster.LSN(
					rapid.IntRange(0, 2).Draw(t, "blsn"),
				), Withdrawn: rapid.Bool().Draw(t, "withdrawn"), Priority: rapid.IntRange(0, 1).Draw(t, "prio"),
			}
			v.Ballots = append(v.Ballots, cluster.Versioned[cluster.Ballot]{Value: b, Rev: cluster.Revision(rapid.IntRange(2, 90).Draw(t, "brev"))})
		}
	}
}

// genHeard draws the last messages of the other supervisors, and a probe of one PostgreSQL.
func genHeard(t *rapid.T, o *Observation) {
	for _, n := range names[1:] {
		e := cluster.Epoch(rapid.IntRange(0, 3).Draw(t, "beatepoch"))
		o.Heard = append(o.Heard, Heard{
			Name: n, At: instant(t, "heard"),
			Heartbeat: Heartbeat{
				Name:   n,
				Epoch:  e,
				Open:   rapid.Bool().Draw(t, "open"),
				Gone:   rapid.Bool().Draw(t, "gone"),
				SentAt: instant(t, "sent"),
				Ask:    pick(t, "ask", 0, 3*cluster.Second),
			},
			Promise: Promise{From: n, To: "a", Epoch: e, SentAt: instant(t, "psent"), For: 3 * cluster.Second},
		})
	}
	if rapid.Bool().Draw(t, "probe?") {
		o.Probe = Probe{
			Name:       pick(t, "probed", "b", "c"),
			Since:      instant(t, "since"),
			AnsweredAt: pick(t, "answered", 0, o.Now),
		}
	}
}

func genPostgres(t *rapid.T) *Postgres {
	return &Postgres{
		At: instant(
			t,
			"pgat",
		), Status: pick(t, "pgstatus", cluster.StatusAbsent, cluster.StatusUnusable, cluster.StatusStopped, cluster.StatusCrashed, cluster.StatusStarting, cluster.StatusRunning, cluster.StatusStopping, cluster.StatusHung),
		Role: pick(t, "pgrole", cluster.RolePrimary, cluster.RoleStandby, cluster.RoleUnknown), Empty: rapid.Bool().Draw(t, "empty"),
		HalfRewound: rapid.Bool().Draw(t, "halfrewound"), SettingsTooLow: rapid.Bool().Draw(t, "settingslow"),
		SystemID: pick[uint64](t, "pgsys", 0, 7, 8), Timeline: 2, LSN: cluster.LSN(rapid.IntRange(0, 5000).Draw(t, "pglsn")),
		PostmasterPID: rapid.IntRange(0, 2).
			Draw(t, "pid"),
		Launched: rapid.Bool().Draw(t, "launched"), Upstream: pick(t, "up", "", "b", "c"),
		SyncNames: pick(
			t,
			"sync",
			"",
			`ANY 1 ("b", "c")`,
		), SyncSettled: rapid.Bool().Draw(t, "settled"), SyncBarrier: 200,
		Senders: []Sender{
			{Member: "b", State: "streaming", Flush: 4000},
			{Member: "c", State: "streaming", Flush: 100},
		},
	}
}

func genObservation(t *rapid.T) Observation {
	o := Observation{
		Now:             instant(t, "now"),
		WatchdogReady:   rapid.Bool().Draw(t, "wd"),
		WatchdogPending: rapid.Bool().Draw(t, "wp"),
		Stopping:        rapid.Bool().Draw(t, "stopping"),
	}
	if rapid.Bool().Draw(t, "view?") {
		o.View = genView(t)
	}
	if rapid.Bool().Draw(t, "pg?") {
		o.Postgres = genPostgres(t)
	}
	if rapid.Bool().Draw(t, "job?") {
		o.Job = &Job{Kind: pick(t, "job", PostgresActions()...), Epoch: 1}
	}
	genHeard(t, &o)
	if rapid.Bool().Draw(t, "armed?") {
		o.Deadman = Deadman{Present: true, ArmedUntil: instant(t, "armed")}
	}
	return o
}

func genState(t *rapid.T) State {
	s := State{Claim: Claim{Done: rapid.Bool().Draw(t, "claimed")}, Writable: rapid.Bool().Draw(t, "writable")}
	if rapid.Bool().Draw(t, "hold?") {
		s.Hold = Hold{
			Epoch: cluster.Epoch(
				rapid.IntRange(1, 3).Draw(t, "hepoch"),
			), EpochRev: 2, LeaderRev: cluster.Revision(rapid.IntRange(2, 90).Draw(t, "hrev")),
			RenewedAt: instant(t, "renewed"), Indefinite: rapid.Bool().Draw(t, "indefinite"),
			Record: cluster.Leader{Holder: "a", Token: "t-a", TTL: 3 * cluster.Second, Renewal: 4},
		}
		s.Hold.Deadline = s.Hold.RenewedAt.Add(3 * cluster.Second)
	}
	s.Voted, s.Detached = cluster.Epoch(rapid.IntRange(0, 3).Draw(t, "voted")), cluster.Epoch(rapid.IntRange(0, 3).Draw(t, "detached"))
	s.MayLackWAL, s.Awake = rapid.Bool().Draw(t, "lacking"), instant(t, "awake")
	s.Promised = Promised{cluster.Epoch(rapid.IntRange(0, 3).Draw(t, "promised epoch")), instant(t, "promised")}
	s.Promoted = cluster.Epoch(rapid.IntRange(0, 3).Draw(t, "promoted"))
	s.Durable.SystemID = pick[uint64](t, "known", 0, 7)
	s.Ladder = Ladder{Epoch: 1, Rung: Rung(rapid.IntRange(0, 2).Draw(t, "rung")), Since: instant(t, "ladder")}
	return s
}

func genPolicy() Policy {
	return Policy{
		Self: Self{
			Name:     "a",
			Instance: "i-a",
			Token:    "t-a",
			API:      "a",
			Host:     "a",
			Port:     5432,
			Priority: 1,
			Tags:     map[string]string{"zone": "1"},
		}, TTL: 3 * cluster.Second, DriftPPM: 10_000, PreferOtherZone: true,
		Quorum: true, SyncStandbys: 1, MinSync: 1, SuspectAfter: 800 * cluster.Millisecond, MaximumLag: 1 << 10, StopPatience: cluster.Second, StartTimeout: 60 * cluster.Second, Reclone: true, Routers: true,
	}
}

// genIntent draws any combination of wishes, also those that no operation would have.
func genIntent(t *rapid.T) (in Intent) {
	rarely := func(label string) bool { return rapid.IntRange(0, 3).Draw(t, label) == 3 }
	in.KeepRunning, in.Standalone, in.Leave = rarely("keep running"), rarely("standalone"), rarely("leave")
	if rarely("restart") {
		in.Restart = Restart{ID: "restart", InPlace: rarely("in place"), Force: rarely("force")}
	}
	if rarely("copy") {
		in.Copies = []Copy{{ID: "copy", Member: pick(t, "copied", names...), From: pick(t, "source", "", "b", "nobody")}}
	}
	return in
}

// print formats everything that a decision consists of, including the values behind pointers.
func print(s State, p Plan, r Reason) string {
	text := fmt.Sprintf("%+v\n%+v\n", s, r)
	for _, a := range p {
		text += fmt.Sprintf("%s %d %d %v %v %v\n", a.Kind, a.Epoch, a.Until, a.Peer, a.Members, a.Message)
		if a.Commit != nil {
			text += fmt.Sprintf("%+v\n", *a.Commit)
		}
	}
	return text
}

// Ensure Decide is a pure function: the same input always gives the same output.
func TestDeterminism(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, o, p, in := genState(t), genObservation(t), genPolicy(), genIntent(t)
		s1, plan1, r1 := Observe(s, o, p).Decide(in)
		s2, plan2, r2 := Observe(s, o, p).Decide(in)
		s1.Routed, s2.Routed = nil, nil // a pointer; its value is printed below
		if a, b := print(s1, plan1, r1), print(s2, plan2, r2); a != b {
			t.Fatalf("differs:\n%s\n%s", a, b)
		}
	})
}

// Ensure the order of members, ballots, messages and senders changes neither the rule nor the
// actions.
func TestOrderDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, o, p, in := genState(t), genObservation(t), genPolicy(), genIntent(t)
		_, plan1, r1 := Observe(s, o, p).Decide(in)
		if o.View == nil || o.Postgres == nil {
			return
		}
		mixer := rand.New(rand.NewSource(int64(rapid.Uint32().Draw(t, "mix"))))
		v, pg := *o.View, *o.Postgres
		v.Members, v.Ballots, pg.Senders = slices.Clone(v.Members), slices.Clone(v.Ballots), slices.Clone(pg.Senders)
		o.Heard = slices.Clone(o.Heard)
		mixer.Shuffle(len(v.Ballots), func(i, j int) { v.Ballots[i], v.Ballots[j] = v.Ballots[j], v.Ballots[i] })
		mixer.Shuffle(len(o.Heard), func(i, j int) { o.Heard[i], o.Heard[j] = o.Heard[j], o.Heard[i] })
		mixer.Shuffle(len(v.Members), func(i, j int) { v.Members[i], v.Members[j] = v.Members[j], v.Members[i] })
		mixer.Shuffle(len(pg.Senders), func(i, j int) { pg.Senders[i], pg.Senders[j] = pg.Senders[j], pg.Senders[i] })
		o.View, o.Postgres = &v, &pg
		_, plan2, r2 := Observe(s, o, p).Decide(in)
		if r1.Rule != r2.Rule || !slices.Equal(plan1.Kinds(), plan2.Kinds()) {
			t.Fatalf("%s %v, permuted %s %v", r1.Rule, plan1.Kinds(), r2.Rule, plan2.Kinds())
		}
	})
}

// Ensure each plan is safe in every situation:
//
//   - It promotes PostgreSQL only while the leadership is in force and the deadman and watchdog, if
//     there are any, are armed.
//   - It releases the leadership only while PostgreSQL is proven not to be writable.
//   - It contains at most one PostgreSQL call.
func TestSafetyOfEveryPlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, o, p, in := genState(t), genObservation(t), genPolicy(), genIntent(t)
		next, plan, r := Observe(s, o, p).Decide(in)
		calls := 0
		for _, a := range plan {
			if slices.Contains(PostgresActions(), a.Kind) {
				calls++
			}
			checkPromotion(t, a, next, o, p, r)
			checkRelease(t, a, next, o, r)
			checkAttached(t, a, next, o, r)
			checkPromise(t, a, s, o, r)
			checkDemotion(t, a, o, p, r)
		}
		if calls > 1 {
			t.Fatalf("%s asks for %d PostgreSQL calls at once: %v", r.Rule, calls, plan.Kinds())
		}
	})
}

func checkPromotion(t *rapid.T, a Action, s State, o Observation, p Policy, r Reason) {
	if a.Kind != ActPromote {
		return
	}
	if !s.Hold.Valid(o.Now) || a.Epoch != s.Hold.Epoch {
		t.Fatalf("%s promotes without leadership", r.Rule)
	}
	if !s.Hold.Indefinite && (o.WatchdogPending || o.Postgres.Launched && o.Deadman.ArmedUntil <= o.Now) {
		t.Fatalf("%s promotes unarmed", r.Rule)
	}
	if !s.Writable {
		t.Fatalf("%s promotes without noting that PostgreSQL may be writable from now on", r.Rule)
	}
}

func checkRelease(t *rapid.T, a Action, s State, o Observation, r Reason) {
	if a.Commit == nil || a.Commit.Leader() == nil || !a.Commit.Leader().Released {
		return
	}
	if s.Writable || o.Job != nil {
		t.Fatalf("%s releases while PostgreSQL may be writable (job %v)", r.Rule, o.Job)
	}
}

// checkDemotion checks that the routers are informed before a primary stops, and receive no other
// routes while it stops.
func checkDemotion(t *rapid.T, a Action, o Observation, p Policy, r Reason) {
	mine := func(x Routes) bool {
		return x.OwnRole == cluster.RolePrimary || x.Primary != nil && x.Primary.Name == p.Self.Name
	}
	primary := o.Postgres != nil && o.Postgres.Status == cluster.StatusRunning && o.Postgres.Role == cluster.RolePrimary
	switch {
	case a.Kind == ActStop && primary && (a.Routes == nil || mine(*a.Routes)):
		t.Fatalf("%s stops a primary, and tells the routers %+v before", r.Rule, a.Routes)
	case a.Routes != nil && mine(*a.Routes) && o.Job != nil && o.Job.Kind == ActStop:
		t.Fatalf("%s sends clients to a primary that is being stopped", r.Rule)
	}
}

// Ensure the wall clock does not influence any decision: after a jump of an hour, every rule and
// every action is the same.
func TestWallClockDecidesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, o, p, in := genState(t), genObservation(t), genPolicy(), genIntent(t)
		s1, plan1, r1 := Observe(s, o, p).Decide(in)
		o.Wall += int64(pick(t, "step", -3600*cluster.Second, 3600*cluster.Second))
		s2, plan2, r2 := Observe(s, o, p).Decide(in)
		s1.Routed, s2.Routed = nil, nil
		if fmt.Sprint(s1) != fmt.Sprint(s2) || fmt.Sprint(r1) != fmt.Sprint(r2) ||
			!slices.Equal(plan1.Kinds(), plan2.Kinds()) {
			t.Fatalf("%s %v, with another wall clock %s %v", r1.Rule, plan1.Kinds(), r2.Rule, plan2.Kinds())
		}
	})
}
