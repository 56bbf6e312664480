// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// measureThroughput prints what quorum durability and each router cost.
func measureThroughput(ctx context.Context, s settings, st stack) error {
	fmt.Fprintf(s.out, "\nTransactions a second of pgbench with scale %d and %d clients, for %s each. "+
		"The share is that of the first line.\n\n", s.scale, s.clients, s.throughput)
	s.printHeader("durability", "target", "n", "median", "lowest", "highest", "share, %")
	var reference float64
	for _, durability := range []string{"async", "quorum"} {
		st.options.Durability, st.options.Cluster = durability, ""
		err := s.withDeployment(ctx, st, durability, func(d *deployment.Deployment) error {
			targets := []apps.Target{apps.HostList(d.Cluster), deployment.WriteTarget(), deployment.PooledTarget()}
			rates, err := s.alternatePgbench(ctx, d, targets)
			if err != nil {
				return err
			}
			for i, name := range []string{"direct", "HAProxy", "PgBouncer and HAProxy"} {
				reference = cmp.Or(reference, median(rates[i]))
				s.printRow(durability, name, len(rates[i]), int(median(rates[i])), int(slices.Min(rates[i])),
					int(slices.Max(rates[i])), formatDecimal(100*median(rates[i])/reference, 0))
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("%s durability: %w", durability, err)
		}
	}
	return nil
}

// alternatePgbench returns the rates of each target. The targets take turns, and the first turn only
// warms the caches up, so that no target has an advantage.
func (s settings) alternatePgbench(ctx context.Context, d *deployment.Deployment, targets []apps.Target) ([][]float64, error) {
	rates := make([][]float64, len(targets))
	for turn := range 1 + cmp.Or(s.runs, 3) {
		for i, target := range targets {
			limited, cancel := context.WithTimeout(ctx, s.throughput+stackTimeLimit)
			rate, err := apps.Pgbench{Cluster: d.Cluster, Target: target}.MeasureThroughput(limited, s.clients, s.throughput)
			cancel()
			if err != nil {
				return nil, fmt.Errorf("%s: %w", target.Name, err)
			}
			if turn > 0 {
				rates[i] = append(rates[i], rate)
			}
		}
	}
	return rates, nil
}
