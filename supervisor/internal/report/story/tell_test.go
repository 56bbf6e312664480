// SPDX-License-Identifier: Apache-2.0

package story_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/events"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/story"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// noon is the time from which the events of a test are counted.
var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// seen is an event in the notation of the tests: what a member recorded, and when.
type seen struct {
	ms     int
	member string
	kind   events.Kind
	detail string
	bytes  uint64
}

// scene is a cluster of n1, n2 and n3 after n2 has replaced n1 in epoch 8.
type scene struct {
	name  string
	rule  cluster.RuleID
	cause cluster.Cause
	seen  []seen
	// stale and forgotten are members that are not there any more.
	stale, forgotten string
	// These fields are what the history says about the election and the promotion.
	unconfirmed, fromFiles bool
	namesake               cluster.LSN
}

func (s scene) snapshot() *status.Snapshot {
	history := []cluster.History{
		{Epoch: 7, Leader: "n1", Rule: "R-260", Cause: cluster.CauseLost, At: noon.Add(-time.Hour).UnixNano()},
		{
			Epoch: 8, Leader: "n2", Rule: s.rule, Cause: s.cause, At: noon.Add(2 * time.Second).UnixNano(),
			Confirmed: !s.unconfirmed, WholeParent: s.cause.Planned(), SwitchLSN: 1 << 24, Namesake: s.namesake,
			FromFiles: s.fromFiles,
		},
	}
	if s.cause == cluster.CauseFirst {
		history = history[1:]
	}
	v := &cluster.View{Epoch: cluster.Versioned[cluster.EpochRecord]{Value: cluster.EpochRecord{Epoch: 8}, Rev: 1}}
	for _, h := range history {
		v.History = append(v.History, cluster.Versioned[cluster.History]{Value: h, Rev: 1})
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		if name != s.forgotten {
			v.Members = append(v.Members, cluster.Versioned[cluster.Member]{Value: cluster.Member{Name: name, Streaming: name != "n2"}, Rev: 1})
		}
	}
	return &status.Snapshot{Cluster: "demo", LeaderLive: true, View: v, Stale: []string{s.stale}}
}

// records returns what the members have published. The stale member has published nothing.
func (s scene) records() []events.Record {
	var out []events.Record
	for _, name := range []string{"n1", "n2", "n3"} {
		r := events.Record{Member: name, Epoch: 8}
		for _, x := range s.seen {
			if x.member != name {
				continue
			}
			e := events.Event{
				At: noon.Add(time.Duration(x.ms) * time.Millisecond), Member: name, About: name, Epoch: 8,
				Kind: x.kind, Detail: x.detail, Bytes: x.bytes, Text: x.detail + " asked for another leader.",
			}
			switch x.kind {
			case events.LeaderSilent, events.LeaderSuspected, events.LeaseExpired, events.Voted, events.GaveUp:
				e.About = "n1"
			case events.Rewinding, events.Follows, events.Routed:
				e.About = "n2"
			}
			r.Events = append(r.Events, e)
		}
		if name != s.stale && name != s.forgotten {
			out = append(out, r)
		}
	}
	return out
}

// lost is how n2 and n3 replace a leader that does not answer.
func lost(more ...seen) []seen {
	return append([]seen{
		{1000, "n2", events.LeaderSilent, "", 0}, {1010, "n3", events.LeaderSilent, "", 0},
		{1600, "n2", events.LeaderSuspected, events.Silent, 0}, {1620, "n3", events.LeaderSuspected, events.Silent, 0},
		{1650, "n2", events.Voted, "", 0},
		{1715, "n3", events.Voted, "", 0}, // the clock of n3 is 15 ms ahead of the one of n2
		{1700, "n2", events.TookOver, "R-260", 0}, {2000, "n2", events.Opened, "", 0},
		{2100, "n3", events.Follows, "", 0},
	}, more...)
}

func scenes() []scene {
	expired := []seen{
		{1000, "n2", events.LeaderSilent, "", 0}, {6000, "n2", events.LeaseExpired, "", 0},
		{6020, "n2", events.TookOver, "V-240", 49152}, {6500, "n2", events.Opened, "", 0},
	}
	return []scene{
		{name: "host_lost", rule: "R-260", cause: cluster.CauseLost, seen: lost(), stale: "n1"},
		{name: "host_back", rule: "R-260", cause: cluster.CauseLost, seen: lost(
			seen{50400000, "n1", events.CameBack, events.RestartedHost, 0}, seen{50402000, "n1", events.Rewinding, "", 4096},
			seen{50404000, "n1", events.Follows, "", 0}, seen{50500000, "n1", events.Copying, "", 0},
			seen{50500000, "n3", events.Copying, "", 0},
		)},
		{name: "not_confirmed", rule: "R-260", cause: cluster.CauseLost, seen: lost(), stale: "n1", unconfirmed: true},
		{name: "namesake", rule: "R-260", cause: cluster.CauseLost, seen: lost(), stale: "n1", namesake: 1<<24 + 2048},
		{name: "only_copy", rule: "R-260", cause: cluster.CauseLost, stale: "n1", seen: []seen{
			{1700, "n2", events.TookOver, "R-260", 0}, {2000, "n2", events.Opened, "", 0},
			{900000, "n3", events.KeptData, "", 8192},
		}},
		{name: "async_crash", rule: "V-190", cause: cluster.CauseCrash, seen: []seen{
			{1000, "n1", events.PrimaryCrashed, "", 0}, {1060, "n2", events.TookOver, "V-190", 0}, {1200, "n2", events.Opened, "", 0},
		}},
		{name: "host_forgotten", rule: "R-260", cause: cluster.CauseLost, seen: lost(), forgotten: "n1"},
		{name: "cut_off", rule: "R-260", cause: cluster.CauseLost, seen: lost(
			seen{1000, "n1", events.DCSLost, "", 0}, seen{5400, "n1", events.PrimaryKilled, "F-010", 0},
			seen{9000, "n1", events.CameBack, events.Reconnected, 0}, seen{9800, "n1", events.Follows, "", 0},
		)},
		{name: "postgres_killed", rule: "R-160", cause: cluster.CauseCrash, seen: []seen{
			// The clock of n1 is 3 s behind the one of n2.
			{1000, "n1", events.PrimaryCrashed, "", 0}, {1050, "n1", events.GaveUp, "crash of PostgreSQL", 0},
			{4055, "n2", events.GaveUp, "crash of PostgreSQL", 0}, {4060, "n2", events.TookOver, "R-160", 0}, {4200, "n2", events.Opened, "", 0},
			{2400, "n1", events.Follows, "", 0},
		}},
		{name: "switchover", rule: "V-190", cause: cluster.CauseSwitchover, seen: []seen{
			{900, "n1", events.HandoverRequested, "alice", 0}, {1000, "n1", events.PrimaryStopping, "", 0},
			// The clock of n1 is 20 ms ahead of the one of n2.
			{1215, "n1", events.GaveUp, "switchover", 0}, {1195, "n2", events.GaveUp, "switchover", 0}, {1200, "n2", events.TookOver, "V-190", 0},
			{1300, "n2", events.Opened, "", 0}, {1310, "n2", events.Routed, "", 0}, {1330, "n3", events.Routed, "", 0},
			{1340, "n2", events.PoolersResumed, "412ms", 0},
		}},
		{name: "failover_with_loss", rule: "R-130", cause: cluster.CauseFailover, stale: "n1", seen: []seen{
			{-88000, "n2", events.LeaderSilent, "", 0}, {-87400, "n2", events.LeaderSuspected, events.Silent, 0},
			{1000, "n2", events.HandoverRequested, "alice", 0}, {1100, "n2", events.TookOver, "R-130", 49152},
			{1300, "n2", events.Opened, "", 0},
		}},
		{name: "dcs_lost_by_leader", rule: "V-240", cause: cluster.CauseLost, seen: append([]seen{
			{900, "n1", events.DCSLost, "", 0}, {5300, "n1", events.PrimaryKilled, "F-010", 0},
			{9000, "n1", events.CameBack, events.Reconnected, 0}, {9100, "n1", events.Rewinding, "", 1 << 21},
			{9900, "n1", events.Follows, "", 0},
		}, expired...)},
		{name: "async_nothing_lost", rule: "V-240", cause: cluster.CauseLost, seen: append([]seen{
			{6020, "n2", events.TookOver, "V-240", 0}, {6500, "n2", events.Opened, "", 0},
			{9000, "n1", events.CameBack, events.RestartedHost, 0}, {9900, "n1", events.Follows, "", 0},
		}, expired[:2]...)},
		{name: "async_host_lost", rule: "V-240", cause: cluster.CauseLost, seen: expired, stale: "n1"},
		{name: "first_leader", rule: "V-140", cause: cluster.CauseFirst, seen: []seen{
			{1000, "n2", events.TookOver, "V-140", 0}, {3000, "n2", events.Opened, "", 0},
		}},
		{name: "without_records", rule: "R-260", cause: cluster.CauseLost, stale: "n1"},
	}
}

// TestStories compares the stories of all kinds of changes. Nobody recorded the events in the order
// in which they happened, because the clocks of the members differ.
func TestStories(t *testing.T) {
	for _, s := range scenes() {
		t.Run(s.name, func(t *testing.T) {
			e, found := story.Tell(s.snapshot(), s.records(), 0)
			if !found {
				t.Fatal("no story")
			}
			golden.Compare(t, "testdata/"+s.name+".txt", e.String()+"missing: "+strings.Join(e.Missing, ", ")+"\n")
			if i := slices.IndexFunc(e.Phases, func(p story.Phase) bool { return p.Seconds < 0 }); i >= 0 {
				t.Errorf("negative duration: %+v", e.Phases[i])
			}
			if _, found := story.Tell(s.snapshot(), s.records(), 5); found {
				t.Error("there is a story of an epoch that the history does not have")
			}
		})
	}
}

// TestUnknownIsNotClaimed ensures that the story says nothing that the records do not prove.
func TestUnknownIsNotClaimed(t *testing.T) {
	expired := []seen{
		{1000, "n2", events.LeaderSilent, "", 0}, {6000, "n2", events.LeaseExpired, "", 0},
		{6020, "n2", events.TookOver, "V-240", 0}, {6500, "n2", events.Opened, "", 0},
	}
	for _, c := range []struct {
		name   string
		scene  scene
		change func(*status.Snapshot)
		want   string
	}{
		{"the old primary began to record after it had come back", scene{
			rule: "V-240", cause: cluster.CauseLost, seen: append(expired, seen{90000, "n1", events.Follows, "", 0}),
		}, nil, "Acknowledged commits may be lost: nobody knows whether n2 had all WAL of n1."},
		{"the old primary was rewound before it knew its position", scene{
			rule: "V-240", cause: cluster.CauseLost, seen: append(slices.Clone(expired), seen{9000, "n1", events.Rewinding, "", 0},
				seen{9900, "n1", events.Follows, "", 0}),
		}, nil, "Acknowledged commits may be lost: nobody knows whether n2 had all WAL of n1."},
		{"the rewind had nothing to remove", scene{
			rule: "V-240", cause: cluster.CauseLost, seen: append(slices.Clone(expired),
				seen{9000, "n1", events.Rewinding, events.EndsBeforeFork, 0}, seen{9900, "n1", events.Follows, "", 0}),
		}, nil, "No commit was lost: n1 came back, and had no WAL that n2 lacked."},
		{"the election trusted one disk", scene{rule: "R-260", cause: cluster.CauseLost, seen: lost(), fromFiles: true}, nil,
			"It is not known whether commits were lost: the election relied on WAL in files, while other members were " +
				"away. Nothing was lost unless a voter's disk had lost WAL."},
		{"a member came back with more than that disk had", scene{
			rule: "R-260", cause: cluster.CauseLost, seen: lost(seen{9000, "n1", events.Rewinding, "", 3000}), fromFiles: true,
		}, nil, "Acknowledged commits may be lost: the election relied on WAL in files, and n1 came back with 3 kB of " +
			"WAL that n2 lacked. Its state_dir has this WAL."},
		{"the winner came back late, and its ballot was needed", scene{rule: "R-260", cause: cluster.CauseLost, seen: []seen{
			{-30000, "n3", events.LeaderSilent, "", 0}, {-29400, "n3", events.LeaderSuspected, events.Silent, 0},
			{-29300, "n3", events.Voted, "", 0}, {1600, "n2", events.LeaderSuspected, events.Silent, 0},
			{1650, "n2", events.Voted, "", 0}, {1700, "n2", events.TookOver, "R-260", 0}, {2000, "n2", events.Opened, "", 0},
		}}, nil, "There was no primary for 32.0 s: 0.7 s until the loss was certain, 31.0 s for the election, which " +
			"waited for the ballot of n2, 0.3 s until PostgreSQL was open."},
		{"somebody shut PostgreSQL down", scene{rule: "V-190", cause: cluster.CauseCrash, seen: []seen{
			{1000, "n1", events.PrimaryCrashed, events.ShutDown, 0},
		}}, nil, "n2 replaced n1, because somebody shut PostgreSQL on n1 down."},
		{"somebody restarted a host that was cut off", scene{rule: "R-260", cause: cluster.CauseLost, seen: lost(
			seen{1000, "n1", events.DCSLost, "", 0}, seen{5400, "n1", events.PrimaryKilled, "F-010", 0},
			seen{90000, "n1", events.CameBack, events.RestartedHost, 0},
		)}, nil, "n2 replaced n1, because n1 was cut off from the other members."},
		{"nobody knows how PostgreSQL ended", scene{rule: "V-190", cause: cluster.CauseCrash}, nil,
			"n2 replaced n1, because PostgreSQL on n1 ended."},
		{"the DCS was empty", scene{rule: "P-012", cause: cluster.CauseFirst}, nil,
			"n2 became the leader, because the DCS had lost the records of the cluster."},
		{"the DCS lost its records while a primary ran", scene{rule: "F-023", cause: cluster.CauseLost, seen: expired}, nil,
			"The records do not say how long there was no primary."},
		{"the DCS does not answer here", scene{rule: "V-190", cause: cluster.CauseLost}, func(s *status.Snapshot) {
			s.Name, s.LeaderLive, s.TTL, s.At = "n3", false, cluster.Second, cluster.Instant(cluster.Second)
		}, "n3 does not know who leads now, because the DCS does not answer."},
		{"the old primary was lost again later", scene{rule: "R-260", cause: cluster.CauseLost, stale: "n1"},
			func(s *status.Snapshot) { s.View.Members[0].Value.Memory.Epoch = 8 },
			"The supervisor of n1 does not answer now."},
	} {
		s, records := c.scene.snapshot(), c.scene.records()
		if c.change != nil {
			c.change(s)
		}
		if e, _ := story.Tell(s, records, 0); !strings.Contains(e.String(), c.want+"\n") {
			t.Errorf("%s: the story lacks %q:\n%s", c.name, c.want, e)
		}
	}
}

// TestLeaderThatNeverOpened ensures that the story knows two takeovers: n3 took over from n1 and
// may have lost commits, but never accepted writes. Then n2 took over with all WAL of n3.
func TestLeaderThatNeverOpened(t *testing.T) {
	c := scene{rule: "V-190", cause: cluster.CauseGaveUp, seen: []seen{
		{1000, "n3", events.LeaderSilent, "", 0}, {6000, "n3", events.LeaseExpired, "", 0}, {6020, "n3", events.TookOver, "V-240", 0},
		{9000, "n2", events.GaveUp, string(cluster.CauseGaveUp), 0}, {9010, "n2", events.TookOver, "V-190", 0},
		{9500, "n2", events.Opened, "", 0},
	}}
	s, records := c.snapshot(), c.records()
	s.View.History[1].Value.Epoch = 9
	for i := range records[1].Events {
		records[1].Events[i].Epoch = 9
	}
	e, _ := story.Tell(s, records, 0)
	if e.Lost != story.Possible || e.Title != "n2 replaced n1, because n1 did not renew its leadership" {
		t.Errorf("got %s:\n%s", e.Lost, e)
	}
	if e, _ = story.Tell(s, nil, 0); e.Lost != story.Unknown || e.Title != "n2 replaced n1" {
		t.Errorf("without records, got %s:\n%s", e.Lost, e)
	}
}

// TestEveryTakeoverIsJudged ensures that the story knows for every rule by which a member takes
// over whether acknowledged commits can be lost.
func TestEveryTakeoverIsJudged(t *testing.T) {
	takes := regexp.MustCompile(`[Tt]his member takes (over|the leadership)|becomes the first leader|leads now|begins a new epoch`)
	judged := 0
	for _, section := range core.RulesBySection() {
		for _, r := range section.Rules {
			if !takes.MatchString(r.Why) {
				continue
			}
			judged++
			if e, _ := story.Tell(scene{rule: r.ID, cause: cluster.CauseShutdown}.snapshot(), nil, 0); e.Lost == story.Unknown {
				t.Errorf("rule %s (%s): the story does not know whether commits can be lost", r.ID, r.Why)
			}
		}
	}
	if judged < 10 {
		t.Errorf("only %d rules take over", judged)
	}
}

// TestRoutersOfFormerPrimary ensures that a story does not end with the routers learning the primary
// that was lost.
func TestRoutersOfFormerPrimary(t *testing.T) {
	s := scene{rule: "R-260", cause: cluster.CauseLost, seen: lost(seen{1710, "n2", events.Routed, "", 0})}
	records := s.records()
	own := records[1].Events
	own[len(own)-1].About = "n1"
	if e, _ := story.Tell(s.snapshot(), records, 0); strings.Contains(e.String(), "routers") {
		t.Error(e)
	}
}
