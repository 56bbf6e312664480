// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/checker"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

const (
	// clients is the number of clients that write at the same time. Each one pauses for pace after
	// a write.
	clients = 2
	pace    = 5 * time.Millisecond
	// clientTimeout is how long a client waits for a connection, or for the answer to a write.
	clientTimeout = 500 * time.Millisecond
)

// demoCluster is the cluster, with clients that write to it and a check for two primaries.
type demoCluster struct {
	*lab.Cluster
	version string
	ttl     time.Duration

	book   *ledger.Ledger
	writer *ledger.Writer
	watch  *checker.Checker

	// mu prevents the start and the end of processes while the demo checks which processes run.
	mu     sync.Mutex
	mark   boottime.Instant
	closed bool
}

func newDemoCluster(c *lab.Cluster, version string, ttl time.Duration) *demoCluster {
	return &demoCluster{Cluster: c, version: version, ttl: ttl, book: ledger.New(clients, nil)}
}

// startWriters starts the clients.
func (s *demoCluster) startWriters(ctx context.Context) error {
	config, err := s.ClientConfig(clientTimeout)
	if err != nil {
		return err
	}
	s.writer = &ledger.Writer{Config: config, Ledger: s.book, Pause: pace, Timeout: clientTimeout}
	return s.writer.Start(ctx)
}

// startPrimaryWatch starts the check for two primaries on all nodes.
func (s *demoCluster) startPrimaryWatch() {
	var targets []checker.Target
	for _, n := range s.Nodes {
		targets = append(targets, checker.Target{Name: n.Name, Connect: n.Connect, Epoch: n.LeadingEpoch})
	}
	s.watch = &checker.Checker{SampleInterval: 25 * time.Millisecond}
	s.watch.Start(targets...)
}

// setMark begins a new measurement of the longest gap.
func (s *demoCluster) setMark() boottime.Instant {
	now := boottime.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark = now
	return now
}

// violations returns the violations that the check for two primaries has found.
func (s *demoCluster) violations() []string {
	if s.watch == nil {
		return nil
	}
	return s.watch.Violations()
}

// stopClients stops the clients and the check for two primaries. The cluster continues to run.
// stopClients may be called more than once.
func (s *demoCluster) stopClients() error {
	var err error
	if s.writer != nil {
		err = s.writer.Stop()
	}
	if s.watch != nil {
		s.watch.Stop()
	}
	return err
}

// close ends everything.
func (s *demoCluster) close(t *printer) error {
	t.say("stopping everything")
	err := s.stopClients()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return errors.Join(err, s.Close())
}

var errClosed = errors.New("the demo is over")

// runExclusively runs f, which starts or ends processes, while no other such function runs. It
// refuses after close.
func (s *demoCluster) runExclusively(f func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errClosed
	}
	return f()
}

// waitFor waits for a time, or until the context ends.
func waitFor(ctx context.Context, d time.Duration) error {
	if !sleep.WithContext(ctx, d) {
		return context.Cause(ctx)
	}
	return nil
}

// waitUntil checks a condition again and again until it holds or the context ends.
func waitUntil(ctx context.Context, what string, holds func(context.Context) bool) error {
	for !holds(ctx) {
		if err := waitFor(ctx, 20*time.Millisecond); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
	return nil
}
