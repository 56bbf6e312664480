// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// connectTimeout is how long a client waits for a connection.
const connectTimeout = 250 * time.Millisecond

// trial is a cluster on which faults are played. It also says how the measured clients connect to
// it.
type trial struct {
	*lab.Cluster
	name   string
	client *pgx.ConnConfig
	// makeReady prepares the cluster for a fault of the primary and returns the primary.
	// waitHealthy waits until all is well.
	makeReady   func(context.Context) (*lab.Node, error)
	waitHealthy func(context.Context) error
	// timeLimit is how long one fault may take, including the recovery.
	timeLimit time.Duration
}

// newDirectTrial returns a trial whose client connects to the nodes.
func newDirectTrial(c *lab.Cluster) (trial, error) {
	client, err := c.ClientConfig(connectTimeout)
	t := trial{Cluster: c, name: c.Durability(), client: client, timeLimit: 2 * time.Minute}
	t.waitHealthy = func(ctx context.Context) error { return waitClusterHealthy(ctx, c) }
	t.makeReady = func(ctx context.Context) (*lab.Node, error) {
		if err := t.waitHealthy(ctx); err != nil {
			return nil, err
		}
		return c.WaitPrimary(ctx)
	}
	return t, err
}

// waitClusterHealthy waits until all standbys stream from the primary. With quorum durability, it
// also waits until all nodes are in the cohort.
func waitClusterHealthy(ctx context.Context, c *lab.Cluster) error {
	if err := c.WaitHealthy(ctx); err != nil {
		return err
	}
	if c.Durability() == "quorum" {
		return c.WaitCohort(ctx, 1, c.Nodes...)
	}
	return nil
}
