// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation/desk"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/logging/logtest"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

const prefix = dcstest.Prefix

// seals spares the tests the name of the package, which they use for the register.
type seals = dcs.Seals

// bubbleClock returns a CLOCK_BOOTTIME that follows the time of the synctest bubble.
func bubbleClock() Clock {
	start := time.Now()
	return func() cluster.Instant {
		return cluster.Instant(100*cluster.Second) + cluster.Instant(time.Since(start))
	}
}

// journal is a log that tests can search.
type journal struct{ logtest.Log }

func (j *journal) count(s string) int { return strings.Count(j.String(), s) }

// node is a supervisor on its own host.
type node struct {
	*Loop
	t       *testing.T
	name    string
	boot    string
	dcs     *dcstest.Register
	pg      *server
	dog     *dog
	peers   *peers
	router  *router
	journal *journal
	clock   Clock
	seals   seals
	run     string // directories
	state   string

	cancel context.CancelFunc
	ended  chan error
}

func newNode(t *testing.T, name string, dcs *dcstest.Register) *node {
	t.Helper()
	dir := t.TempDir()
	n := &node{
		t: t, name: name, boot: "boot-1", dcs: dcs, dog: &dog{}, peers: newPeers(),
		router: &router{}, journal: &journal{}, clock: bubbleClock(),
		run: filepath.Join(dir, "run"), state: filepath.Join(dir, "state"),
	}
	n.pg = newServer(n.clock)
	for _, d := range []string{n.run, n.state} {
		if err := os.Mkdir(d, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	n.renew()
	return n
}

// Submit takes a request as the REST interface of this node would.
func (n *node) Submit(ctx context.Context, r operation.Request) (cluster.Operation, error) {
	return (&desk.Desk{Situation: n.Situation, DCS: n.DCS, Postgres: n.pg, Log: n.Log}).Submit(ctx, r)
}

// renew creates a new loop that has not started yet.
func (n *node) renew() {
	n.t.Helper()
	store, err := OpenStore(n.run, n.state, n.boot)
	if err != nil {
		n.t.Fatal(err)
	}
	n.Loop = New(Config{
		Cluster: "demo", Namespace: "/service", Postgres: n.pg, Routers: []Router{n.router}, Fencer: n.pg,
		Watchdog: n.dog, Peers: n.peers, Plugins: func() []status.Plugin { return nil },
		Heartbeats: func() status.Heartbeats { return status.Heartbeats{} }, Clock: n.clock,
		Store: store,
		Log:   n.journal.Logger(),
		Policy: core.Policy{
			Self: core.Self{
				Name:     n.name,
				Instance: store.Instance,
				Token:    store.Token,
				API:      n.name + ":8008",
				Host:     n.name,
				Port:     5432,
				Priority: 1,
			},
			TTL: 3 * cluster.Second, DriftPPM: 10_000, MaximumLag: 1 << 20, StopPatience: 2 * cluster.Second,
			StartTimeout: 60 * cluster.Second, Reclone: true, Routers: true,
		},
	})
	n.DCS = dcs.New(dcs.Config{
		Store: n.dcs, Prefix: prefix, Self: n.Policy.Self,
		Seals: n.seals, DemandSeals: store.DemandSeals, Sealed: store.Sealed, FirstStart: store.New,
		EventsChanged: func() {}, Clock: n.clock, Log: n.Log,
	}, n.Policy.TTL)
	n.t.Cleanup(func() { store.Close() })
}

// start runs the loop until stop or the end of the test.
func (n *node) start() {
	ctx, cancel := context.WithCancel(n.t.Context())
	n.cancel, n.ended = cancel, make(chan error, 1)
	l, ended := n.Loop, n.ended
	go func() { ended <- l.Run(ctx) }()
	n.t.Cleanup(func() { _ = n.crash() })
}

// crash ends the supervisor as SIGUSR1 does, and returns the error of Run.
func (n *node) crash() error {
	n.cancel()
	err := <-n.ended
	n.ended <- err
	n.Store.Close()
	return err
}

// restart starts a new supervisor process on the same host.
func (n *node) restart() {
	_ = n.crash()
	n.renew()
	n.start()
}

// await waits, in the time of the bubble, until a condition holds.
func await(t *testing.T, what string, within time.Duration, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(within); !holds(); {
		if time.Now().After(end) {
			t.Fatalf("%s: not within %s", what, within)
		}
		pass(5 * time.Millisecond)
	}
}

// pass waits for some time in the time of the bubble.
func pass(d time.Duration) { <-time.After(d) }

func (n *node) rule() cluster.RuleID {
	s := n.Snapshot()
	if s == nil {
		return ""
	}
	return s.Reason.Rule
}

// primary waits until the node leads with an open PostgreSQL, and has written its records.
func (n *node) primary() {
	n.t.Helper()
	await(n.t, "primary", 20*time.Second, func() bool {
		s := n.Snapshot()
		return s != nil && s.Reason.Rule == "P-100" && s.View != nil && len(s.View.History) > 0 &&
			dcstest.Record[cluster.Member](n.dcs, "members/"+n.name).Role == cluster.RolePrimary
	})
}

// observation returns what the loop would observe at its next tick.
func (n *node) observation() core.Observation {
	n.inbox.mu.Lock()
	defer n.inbox.mu.Unlock()
	return n.inbox.o
}

// look reads a field of a fake under the lock of the fake.
func look[T any](mu *sync.Mutex, at *T) T {
	mu.Lock()
	defer mu.Unlock()
	return *at
}
