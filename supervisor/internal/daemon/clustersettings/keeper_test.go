// SPDX-License-Identifier: Apache-2.0

package clustersettings

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// testCluster is a DCS with the members that use it.
type testCluster struct {
	*testing.T
	record   cluster.Versioned[cluster.ClusterSettings]
	systemID uint64
	members  []*member
	leader   *member
	now      cluster.Instant
}

// member is a Keeper with its PostgreSQL. It implements Plugin and Loop.
type member struct {
	*Keeper
	cluster *testCluster
	name    string
	away    bool
	// refuses are the values that PostgreSQL of this member refuses.
	refuses string
	// uses are the parameters that PostgreSQL uses.
	uses map[string]string
}

func newCluster(t *testing.T, names ...string) *testCluster {
	c := &testCluster{T: t, systemID: 1, now: 1}
	for _, name := range names {
		m := &member{cluster: c, name: name}
		m.start(filepath.Join(t.TempDir(), "settings.json"))
		c.members = append(c.members, m)
	}
	c.leader = c.members[0]
	return c
}

// start starts the supervisor of a member.
func (m *member) start(path string) {
	m.Keeper = New(path, slog.New(slog.DiscardHandler))
	m.Connect(m, m, func() {})
	m.uses = m.Parameters()
}

func (m *member) Check(_ context.Context, parameters map[string]string) (map[string]string, error) {
	refused := map[string]string{}
	for name, value := range parameters {
		if value == m.refuses {
			refused[name] = name + " cannot be " + value + "."
		}
	}
	return refused, nil
}

func (m *member) Use(context.Context) error {
	m.uses = m.Parameters()
	return nil
}

func (m *member) WriteSettings(_ context.Context, rev cluster.Revision, s cluster.ClusterSettings) error {
	if rev != m.cluster.record.Rev {
		return &cluster.Refusal{Reason: "conflict"}
	}
	m.cluster.record = cluster.Versioned[cluster.ClusterSettings]{Rev: rev + 1, Value: s}
	return nil
}

func (c *testCluster) snapshot(m *member) *status.Snapshot {
	s := &status.Snapshot{At: c.now, LeaderLive: c.leader != nil, View: &cluster.View{Settings: c.record}}
	s.View.Identity.Value.SystemID = c.systemID
	for _, other := range c.members {
		record := cluster.Member{Name: other.name, Settings: other.Published()}
		s.View.Members = append(s.View.Members, cluster.Versioned[cluster.Member]{Value: record})
		if other.away {
			s.Stale = append(s.Stale, other.name)
		}
	}
	if m == c.leader {
		s.Hold = core.Hold{Epoch: 1, Deadline: c.now.Add(cluster.Second)}
		s.Postgres = &core.Postgres{Role: cluster.RolePrimary}
	}
	return s
}

// settle gives every living member some turns.
func (c *testCluster) settle() {
	c.Helper()
	for range 5 {
		for _, m := range c.members {
			if m.away {
				continue
			}
			m.OnTick(c.snapshot(m))
			if err := m.takeTurn(c.Context(), m.snapshot.Load()); err != nil {
				c.Fatal(err)
			}
		}
	}
}

// set asks a member for a change.
func (c *testCluster) set(m *member, name, value string) (cluster.SettingsRevision, error) {
	m.OnTick(c.snapshot(m))
	return m.Change(c.Context(), status.SettingsChange{Parameters: map[string]*string{name: &value}})
}

func (c *testCluster) mustSet(m *member, name, value string) {
	c.Helper()
	if _, err := c.set(m, name, value); err != nil {
		c.Fatal(err)
	}
}

// expectUse fails the test if PostgreSQL of a member uses other parameters.
func (c *testCluster) expectUse(want map[string]string, members ...*member) {
	c.Helper()
	for _, m := range members {
		if diff := cmp.Diff(want, m.uses); diff != "" {
			c.Errorf("%s uses (-want +got):\n%s", m.name, diff)
		}
	}
}

// newest returns the newest revision.
func (c *testCluster) newest() cluster.SettingsRevision {
	return c.record.Value.Revisions[len(c.record.Value.Revisions)-1]
}

func isRefusal(err error) bool { return errors.As(err, new(*cluster.Refusal)) }

// Ensure a revision is in force only after every living member has accepted it, and one change
// waits for the other.
func TestMembersCheckRevision(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.settle()
	c.mustSet(c.members[1], "work_mem", "8MB")
	if _, err := c.set(c.members[2], "jit", "off"); !isRefusal(err) {
		t.Error("a second change was accepted while the first one was pending:", err)
	}
	c.expectUse(nil, c.members...)
	c.settle()
	accepted := map[string]string{"work_mem": "8MB"}
	c.expectUse(accepted, c.members...)

	c.members[2].refuses = "17MB"
	c.mustSet(c.members[1], "work_mem", "17MB")
	c.settle()
	c.expectUse(accepted, c.members...)
	if r := c.newest(); r.State != cluster.Failed || r.Result != "c: work_mem cannot be 17MB." {
		t.Errorf("the revision ended as %s: %s", r.State, r.Result)
	}
	if n := c.record.Value.InForce().Number; n != 1 {
		t.Errorf("revision %d is in force", n)
	}
}

// Ensure a change is refused if somebody else has changed the settings that it is based on, and if
// nobody leads.
func TestRefusedChanges(t *testing.T) {
	c := newCluster(t, "a")
	c.settle()
	c.mustSet(c.leader, "work_mem", "8MB")
	c.settle()
	old := uint64(0)
	change := status.SettingsChange{Base: &old, Replace: true}
	c.leader.OnTick(c.snapshot(c.leader))
	if _, err := c.leader.Change(t.Context(), change); !isRefusal(err) {
		t.Error("a change of an old revision was accepted:", err)
	}
	asked := c.leader
	c.leader = nil
	if _, err := c.set(asked, "jit", "off"); !isRefusal(err) {
		t.Error("a change was accepted without a leader:", err)
	}
}

// Ensure a member that was away uses the revision when it is back, except for a value that its
// PostgreSQL refuses. Ensure it uses this value as soon as PostgreSQL accepts it.
func TestMemberComesBack(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.settle()
	c.mustSet(c.leader, "work_mem", "8MB")
	c.settle()
	back := c.members[1]
	back.away, back.refuses = true, "17MB"
	if _, err := c.leader.Change(t.Context(), status.SettingsChange{}); err != nil {
		t.Error("a change of nothing:", err)
	}
	c.mustSet(c.leader, "work_mem", "17MB")
	c.settle()
	c.mustSet(c.leader, "jit", "off")
	c.settle()
	c.expectUse(map[string]string{"work_mem": "17MB", "jit": "off"}, c.leader)
	back.away = false
	c.settle()
	c.expectUse(map[string]string{"work_mem": "8MB", "jit": "off"}, back)
	if text := strings.Join(back.Warnings(), ""); !strings.Contains(text, "work_mem cannot be 17MB.") {
		t.Errorf("the warning is %q", text)
	}
	back.refuses = ""
	back.SetFiles(map[string]string{})
	c.settle()
	c.expectUse(map[string]string{"work_mem": "17MB", "jit": "off"}, back)
	if text := back.Warnings(); len(text) > 0 {
		t.Error("still a warning:", text)
	}
}

// Ensure the next leader ends a revision that the former leader has left pending. Ensure a member
// that never answers makes the revision fail.
func TestLeaderChangesDuringCheck(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.settle()
	c.mustSet(c.leader, "work_mem", "8MB")
	c.leader.away, c.leader = true, c.members[1]
	c.settle()
	c.expectUse(map[string]string{"work_mem": "8MB"}, c.leader)

	c.members[0].away = false
	c.settle()
	c.mustSet(c.leader, "work_mem", "9MB")
	silent := c.members[0]
	turn := func() {
		t.Helper()
		c.leader.OnTick(c.snapshot(c.leader))
		if err := c.leader.takeTurn(t.Context(), c.leader.snapshot.Load()); err != nil {
			t.Fatal(err)
		}
	}
	turn()
	turn()
	if r := c.newest(); r.State != cluster.Pending {
		t.Fatalf("the revision is %s before %s has answered", r.State, silent.name)
	}
	c.now = c.now.Add(checkLimit)
	turn()
	if r := c.newest(); r.State != cluster.Failed || !strings.Contains(r.Result, "from a") {
		t.Errorf("the revision ended as %s: %s", r.State, r.Result)
	}
}

// Ensure the members write the revisions again after the DCS has lost them. Ensure a restarted
// supervisor begins with the parameters, and a new cluster begins without them.
func TestSettingsSurvive(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.settle()
	c.mustSet(c.leader, "work_mem", "8MB")
	c.settle()
	before := c.record.Value
	c.record = cluster.Versioned[cluster.ClusterSettings]{Rev: 100}
	c.settle()
	if diff := cmp.Diff(before, c.record.Value); diff != "" {
		t.Errorf("the DCS has other settings than before:\n%s", diff)
	}
	c.leader.start(c.leader.path)
	c.expectUse(map[string]string{"work_mem": "8MB"}, c.leader)

	c.systemID, c.record = 2, cluster.Versioned[cluster.ClusterSettings]{Rev: 200}
	c.settle()
	c.expectUse(nil, c.members...)
	if len(c.record.Value.Revisions) > 0 {
		t.Error("the new cluster has settings of the old one")
	}
}

// Ensure a member names the settings in its files that differ from the leader's, and the parameters
// for the whole cluster that its files set, too.
func TestDrift(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.settle()
	c.mustSet(c.leader, "work_mem", "8MB")
	files := map[string]string{"postgres.hba": "1", "postgres.parameters.jit": "2"}
	c.leader.SetFiles(files)
	other := maps.Clone(files)
	other["postgres.hba"], other["postgres.parameters.work_mem"] = "3", "4"
	c.members[1].SetFiles(other)
	c.settle()
	got := c.members[1].Published()
	if !slices.Equal(got.Differing, []string{"postgres.hba", "postgres.parameters.work_mem"}) ||
		!slices.Equal(got.Own, []string{"work_mem"}) {
		t.Errorf("b publishes %+v", got)
	}
	if got := c.leader.Published(); got.Differing != nil || got.Own != nil {
		t.Errorf("the leader publishes %+v", got)
	}
}

// Ensure a change is refused if the files of every live member override it. Ensure such a value can
// still be removed.
func TestChangeWithoutEffect(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.leader.SetFiles(map[string]string{"postgres.parameters.work_mem": "1"})
	c.members[1].SetFiles(map[string]string{"postgres.default_parameters.work_mem": "1"})
	c.settle()
	c.mustSet(c.leader, "work_mem", "8MB")
	c.settle()

	c.members[1].away = true
	before := c.record.Rev
	if _, err := c.set(c.leader, "Work_Mem", "9MB"); !isRefusal(err) || !strings.Contains(err.Error(), "work_mem in postgres.parameters") {
		t.Error("a change without effect:", err)
	}
	if c.record.Rev != before {
		t.Error("the refused change was written")
	}
	c.mustSet(c.leader, "jit", "off")
	c.settle()
	c.mustSet(c.leader, "jit", "on")
	c.settle()
	if _, err := c.leader.Change(t.Context(), status.SettingsChange{Parameters: map[string]*string{"work_mem": nil}}); err != nil {
		t.Error("removal:", err)
	}
	c.settle()
	c.expectUse(map[string]string{"jit": "on"}, c.leader)
}
