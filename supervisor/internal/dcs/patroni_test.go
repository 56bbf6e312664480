// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

// besidePatroni returns a member on the host of a paused Patroni that led and has ended.
func besidePatroni(t *testing.T, dcs *dcstest.Register) *node {
	dcs.PatroniSays("initialize", "7001", "leader", "Node1", "config", `{"ttl": 30, "pause": true}`,
		"members/Node1", `{"conn_url": "postgres://a:5432/postgres", "api_url": "http://a:8008/patroni"}`)
	n := newNode(t, "a", dcs)
	n.PatroniPrefix = dcstest.PatroniPrefix
	return n
}

// Ensure a takeover fails if Patroni has elected a leader since the supervisor read Patroni's keys.
func TestPatroniWinsTheRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		n := besidePatroni(t, dcs)
		dcs.PatroniSays("leader", "")
		if _, err := n.patroni.read(t.Context()); err != nil {
			t.Fatal(err)
		}
		dcs.PatroniSays("leader", "Node2")
		a := n.Send(t.Context(), nil, []cluster.Write{{Key: cluster.KeyEpoch, Record: cluster.EpochRecord{Epoch: 1}}})
		if !a.Conflict || dcs.Value(cluster.KeyEpoch) != nil || dcs.PatroniKey("leader") != "Node2" {
			t.Errorf("%+v, Patroni's leader is %q", a, dcs.PatroniKey("leader"))
		}
	})
}

// Ensure a member of Patroni that still runs finds the primary after each takeover by pgvigil, and
// pgvigil alone does not look like a cluster of Patroni that elects a leader.
func TestPatroniFindsThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dcs := dcstest.New()
		n := besidePatroni(t, dcs)
		dcs.PatroniSays("leader", PatroniLockHolder, "members/"+PatroniLockHolder, `{"conn_url": "postgres://b:5432/postgres"}`)
		if _, err := n.patroni.read(t.Context()); err != nil {
			t.Fatal(err)
		}
		a := n.Send(t.Context(), nil, []cluster.Write{{Key: cluster.KeyEpoch, Record: cluster.EpochRecord{Epoch: 2}}})
		if member := dcs.PatroniKey("members/" + PatroniLockHolder); a.Outcome != core.OutcomeDone || !strings.Contains(member, "//a:5432/") {
			t.Errorf("%+v, Patroni finds %s", a, member)
		}
		dcs.PatroniSays("leader", "", "members/Node1", "", "config", "{}")
		if _, err := n.patroni.read(t.Context()); err != nil || n.patroni.state().Leader != "" {
			t.Errorf("Patroni's leader is %q, %v", n.patroni.state().Leader, err)
		}
	})
}
