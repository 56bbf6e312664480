// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// disturbance is an event that makes the cluster slower but is not a fault. It must not cause an
// election.
type disturbance struct {
	name  string
	cause func(context.Context, *lab.Cluster, *lab.Node, time.Duration) error
}

func disturbances() []disturbance {
	return []disturbance{
		{"pgbench with 16 clients", func(ctx context.Context, c *lab.Cluster, n *lab.Node, during time.Duration) error {
			_, err := c.RunPgbench(ctx, n, 16, during)
			return err
		}},
		{
			"dcs answers in 0.5 to 2 s",
			func(ctx context.Context, c *lab.Cluster, _ *lab.Node, during time.Duration) error {
				c.DelayDCS(500*time.Millisecond, 2*time.Second)
				defer c.DelayDCS(0, 0)
				sleep.WithContext(ctx, during)
				return ctx.Err()
			},
		},
	}
}

// measureQuiet counts the elections during disturbances. There must be none.
func measureQuiet(ctx context.Context, s settings, c *lab.Cluster) error {
	fmt.Fprintf(s.out, "What is no fault, for %s each.\n\n", s.quiet)
	s.printHeader("strain", "elections", "longest gap, ms", "acknowledged writes lost")
	for _, strain := range disturbances() {
		if !s.isWanted("quorum quiet " + strain.name) {
			continue
		}
		if err := measureDisturbance(ctx, s, c, strain); err != nil {
			return fmt.Errorf("%s: %w", strain.name, err)
		}
	}
	fmt.Fprintln(s.out)
	return nil
}

func measureDisturbance(ctx context.Context, s settings, c *lab.Cluster, what disturbance) error {
	t, err := newDirectTrial(c)
	if err != nil {
		return err
	}
	primary, err := t.makeReady(ctx)
	if err != nil {
		return err
	}
	before, err := c.ReadEpoch(ctx)
	if err != nil {
		return err
	}
	w, err := startWriters(ctx, t, primary)
	if err != nil {
		return err
	}
	mark := boottime.Now()
	failed := what.cause(ctx, c, primary, s.quiet)
	gap := w.book.LongestGap(mark)
	if err := w.stop(); err != nil {
		return err
	}
	after, err := c.ReadEpoch(ctx)
	if err != nil {
		return err
	}
	if failed != nil && after == before { // after an election, pgbench has lost its server, so its error is expected
		return failed
	}
	lost, err := countLost(ctx, t, w)
	if err != nil {
		return err
	}
	s.printRow(what.name, after-before, gap.Milliseconds(), lost)
	return nil
}
