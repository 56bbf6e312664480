// SPDX-License-Identifier: Apache-2.0

package notifications

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// leader returns the snapshot of m1, which leads in epoch 3. The member m2 is a standby.
func leader() *status.Snapshot {
	standby := cluster.Member{Name: "m2", Status: cluster.StatusRunning, Role: cluster.RoleStandby, Streaming: true}
	return &status.Snapshot{
		Cluster: "demo", Name: "m1", At: cluster.Instant(100 * cluster.Second), DCSSeen: cluster.Instant(100 * cluster.Second),
		TTL: 60 * cluster.Second, LeaderLive: true,
		Hold:     core.Hold{Epoch: 3, Deadline: cluster.Instant(200 * cluster.Second)},
		Postgres: &core.Postgres{Status: cluster.StatusRunning, Role: cluster.RolePrimary},
		View: &cluster.View{
			Leader: cluster.Versioned[cluster.Leader]{Rev: 1, Value: cluster.Leader{Holder: "m1", Epoch: 3}},
			Members: []cluster.Versioned[cluster.Member]{
				{Rev: 1, Value: cluster.Member{Name: "m1", Status: cluster.StatusRunning, Role: cluster.RolePrimary}},
				{Rev: 1, Value: standby},
			},
			History: []cluster.Versioned[cluster.History]{
				{Rev: 1, Value: cluster.History{Epoch: 1, Leader: "m1", Cause: cluster.CauseFirst}},
				{Rev: 1, Value: cluster.History{Epoch: 2, Leader: "m2", Cause: cluster.CauseLost}},
				{Rev: 1, Value: cluster.History{Epoch: 3, Leader: "m1", Cause: cluster.CauseSwitchover}},
			},
		},
	}
}

// TestEventsInOrder ensures that a receiver gets each event once: first what an earlier leader did
// not send, and then the state of the cluster.
func TestEventsInOrder(t *testing.T) {
	s := leader()
	s.View.Members[1].Value.Streaming = false
	now := redundancy{lost: true, since: cluster.Instant(cluster.Second)}
	known := cluster.Notified{Receiver: "mail", Epoch: 1}
	for _, want := range []struct{ id, text string }{
		{"demo/2", "Cluster demo: m2 replaced m1, because m1 was lost."},
		{"demo/3", "Cluster demo: m1 replaced m2, because an operator asked for a switchover."},
		{"demo/3/1", "Cluster demo: m2 is running, but does not stream; no standby is ready to replace m1"},
	} {
		e, after, due := nextEvent(s, nil, known, now, 30*cluster.Second)
		if !due || e.ID != want.id || !strings.HasPrefix(e.Text, want.text) {
			t.Errorf("got %v %+v, want %+v", due, e, want)
		}
		known = after
	}
	if e, _, due := nextEvent(s, nil, known, now, 30*cluster.Second); due {
		t.Errorf("also got %+v", e)
	}
	now = redundancy{since: s.At}
	if e, _, due := nextEvent(s, nil, known, now, 30*cluster.Second); due {
		t.Errorf("got %+v at once", e)
	}
	s.At = s.At.Add(30 * cluster.Second)
	if e, _, due := nextEvent(s, nil, known, now, 30*cluster.Second); !due || e.ID != "demo/3/2" || e.Kind != healthy {
		t.Errorf("got %v %+v", due, e)
	}
}

// TestLastStandbyRemoved ensures that nobody is told that a standby can replace the primary again,
// when an operator has removed the only standby.
func TestLastStandbyRemoved(t *testing.T) {
	s := leader()
	s.View.Members = s.View.Members[:1]
	if e, _, due := nextEvent(s, nil, cluster.Notified{Epoch: 3, Degraded: true}, redundancy{}, 0); due {
		t.Errorf("got %+v", e)
	}
}

// TestUnknownFormer ensures that the text is a whole sentence after the DCS has lost the history.
func TestUnknownFormer(t *testing.T) {
	s := leader()
	s.View.History = s.View.History[1:]
	e := newPrimary(s, nil, s.View.History[0].Value, "")
	if want := "Cluster demo: m2 became the leader, because the last leader was lost."; !strings.HasPrefix(e.Text, want) {
		t.Errorf("got %q, want %q", e.Text, want)
	}
}

// TestNewReceiver ensures that a receiver that was just configured learns nothing about the past.
func TestNewReceiver(t *testing.T) {
	e, after, due := nextEvent(leader(), nil, cluster.Notified{Receiver: "mail"}, redundancy{}, 0)
	if want := (cluster.Notified{Receiver: "mail", Epoch: 3}); due || after != want {
		t.Errorf("got %v %+v, and the receiver knows %+v", due, e, after)
	}
}

// TestMemoryOutlivesTheLeader ensures that a member continues where another one has stopped.
func TestMemoryOutlivesTheLeader(t *testing.T) {
	s := leader()
	want := cluster.Notified{Receiver: "mail", Epoch: 2, Number: 4}
	s.View.Members[0].Value.Notified = []cluster.Notified{{Receiver: "mail", Epoch: 1, Number: 9}, {Receiver: "webhook", Epoch: 3}}
	s.View.Members[1].Value.Notified = []cluster.Notified{want}
	if got := newest(s, cluster.Notified{Receiver: "mail"}); got != want {
		t.Errorf("got %+v", got)
	}
	own := cluster.Notified{Receiver: "mail", Epoch: 2, Number: 5}
	if got := newest(s, own); got != own {
		t.Errorf("older than what this member knows: %+v", got)
	}
}
