// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/logging/logtest"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/dcstest"
)

const prefix = dcstest.Prefix

// journal is a log that tests can search.
type journal struct{ logtest.Log }

func (j *journal) count(s string) int { return strings.Count(j.String(), s) }

// node is the client of a member, without a loop.
type node struct {
	*Client
	t       *testing.T
	dcs     *dcstest.Register
	journal *journal
	last    atomic.Pointer[cluster.View]
}

func newNode(t *testing.T, name string, dcs *dcstest.Register) *node {
	n, start := &node{t: t, dcs: dcs, journal: &journal{}}, time.Now()
	n.Client = New(Config{
		Store: dcs, Prefix: prefix, Self: core.Self{Name: name, Host: name, Port: 5432},
		DemandSeals: func() error { return nil }, EventsChanged: func() {}, PatroniRuns: func(string) bool { return false },
		Clock: func() cluster.Instant { return cluster.Instant(100*time.Second + time.Since(start)) },
		Log:   n.journal.Logger(),
	}, 3*cluster.Second)
	return n
}

// start runs the client until the end of the test.
func (n *node) start() {
	var running sync.WaitGroup
	running.Go(func() { n.Run(n.t.Context(), n.last.Store) })
	n.t.Cleanup(running.Wait)
}

// view returns the last view that the client has passed on.
func (n *node) view() *cluster.View { return n.last.Load() }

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
