// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// WaitPrimary waits until the health checks of exactly one node say that it is the primary, and
// returns that node.
func (c *Cluster) WaitPrimary(ctx context.Context) (*Node, error) {
	var primary *Node
	err := c.pollUntilOK(ctx, "wait for a primary", func(ctx context.Context) (err error) {
		primary, err = c.Primary(ctx)
		return err
	})
	return primary, err
}

// healthCheckTimeout returns the time limit for the answer to a health check. Emulated hosts are
// slow.
func (c *Cluster) healthCheckTimeout() time.Duration {
	if c.options.VirtualNodes > 0 {
		return 4 * time.Second
	}
	return 500 * time.Millisecond
}

// Primary returns the only node whose health check says now that it is the primary. A node that
// does not answer does not count as a primary.
func (c *Cluster) Primary(ctx context.Context) (*Node, error) {
	primaries := c.findPrimaries(ctx)
	switch len(primaries) {
	case 0:
		return nil, errors.New("no node is primary")
	case 1:
		return primaries[0], nil
	}
	return nil, fmt.Errorf("%s and %s both say that they are primary", primaries[0].Name, primaries[1].Name)
}

// findPrimaries asks all nodes at the same time whether they are primary, and returns those that
// say so. A node that hangs does not delay the others.
func (c *Cluster) findPrimaries(ctx context.Context) []*Node {
	ctx, cancel := context.WithTimeout(ctx, c.healthCheckTimeout())
	defer cancel()
	says := make([]bool, len(c.Nodes))
	var group sync.WaitGroup
	for i, n := range c.Nodes {
		group.Go(func() {
			yes, err := n.IsPrimary(ctx)
			says[i] = err == nil && yes
		})
	}
	group.Wait()
	var primaries []*Node
	for i, n := range c.Nodes {
		if says[i] {
			primaries = append(primaries, n)
		}
	}
	return primaries
}

// WaitHealthy waits until the cluster has one primary and all other nodes follow it. The
// supervisors must say so. PostgreSQL must say that each standby streams from the primary and has
// replayed what the primary had just written. Nodes that are down on purpose can be left out.
func (c *Cluster) WaitHealthy(ctx context.Context, without ...*Node) error {
	return c.pollUntilOK(ctx, "wait for a healthy cluster", func(ctx context.Context) error {
		primary, err := c.Primary(ctx)
		if err != nil {
			return err
		}
		for _, n := range c.OtherNodes(primary) {
			if slices.Contains(without, n) {
				continue
			}
			if err := n.checkReplica(ctx); err != nil {
				return err
			}
		}
		written, err := primary.flushedLSN(ctx)
		if err != nil {
			return err
		}
		for _, n := range c.OtherNodes(primary) {
			if slices.Contains(without, n) {
				continue
			}
			if err := n.checkStreaming(ctx, primary, written); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkReplica returns an error unless the supervisor says that the node is a standby that serves
// reads.
func (n *Node) checkReplica(ctx context.Context) error {
	status, body, err := n.Get(ctx, "/replica")
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("/replica of %s: status %d: %s", n.Name, status, strings.TrimSpace(string(body)))
	}
	return err
}

// checkStreaming returns an error unless the node is a standby that streams from the primary and
// has replayed the WAL up to the given position.
func (n *Node) checkStreaming(ctx context.Context, primary *Node, written string) error {
	conn, err := n.ConnectSuperuser(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	var state, source, replayed string
	var current bool
	err = conn.QueryRow(ctx, `select status, sender_host, pg_last_wal_replay_lsn()::text, pg_last_wal_replay_lsn() >= $1::pg_lsn
		from pg_stat_wal_receiver`, written).
		Scan(&state, &source, &replayed, &current)
	if err != nil {
		return fmt.Errorf("receiver of %s: %w", n.Name, err)
	}
	if state != "streaming" || source != primary.Address {
		return fmt.Errorf("receiver of %s: %s from %s, not streaming from %s", n.Name, state, source, primary.Address)
	}
	if !current {
		return fmt.Errorf("%s has replayed up to %s, %s had written %s", n.Name, replayed, primary.Name, written)
	}
	return nil
}

// flushedLSN returns the end of the WAL that the node has flushed. It returns an error if the node
// is not writable.
func (n *Node) flushedLSN(ctx context.Context) (string, error) {
	conn, err := n.ConnectSuperuser(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	var lsn string
	err = conn.QueryRow(ctx, "select pg_current_wal_flush_lsn()::text").Scan(&lsn)
	return lsn, err
}
