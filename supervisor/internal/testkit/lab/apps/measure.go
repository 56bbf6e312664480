// SPDX-License-Identifier: Apache-2.0

package apps

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

const pollInterval = 50 * time.Millisecond

// Reset waits until every client has committed a new transaction, and then forgets what the clients
// saw. Call it before a fault.
func (w *Workload) Reset(ctx context.Context) error {
	since := boottime.Now()
	for {
		waiting := w.waitingClients(since)
		if len(waiting) == 0 {
			break
		}
		for _, c := range waiting {
			c.wake()
		}
		if !sleep.WithContext(ctx, pollInterval) {
			c := waiting[0]
			return fmt.Errorf("no commit of %d clients, such as the %s of %s (first error: %q): %w",
				len(waiting), c, w.Targets[c.target].Name, c.takeExperience(false).firstError, context.Cause(ctx))
		}
	}
	for _, c := range w.clients {
		c.takeExperience(false)
	}
	return nil
}

// AwaitCommit waits until any client has committed a new transaction.
func (w *Workload) AwaitCommit(ctx context.Context) error {
	for since := boottime.Now(); len(w.waitingClients(since)) == len(w.clients); {
		if !sleep.WithContext(ctx, pollInterval) {
			return fmt.Errorf("no commit of any client: %w", context.Cause(ctx))
		}
	}
	return nil
}

// Measure reports what the clients saw since the last Reset or Measure. Call it when the cluster has
// a primary again, and before the lost hosts return: their return would end connections.
//
// Measure waits until every client has committed a new transaction and the primary has no orphaned
// session. What is left after the patience counts as hung or orphaned. Measure then replaces these
// connections and ends these sessions, so that they do not disturb the next measurement.
func (w *Workload) Measure(ctx context.Context, patience time.Duration, lost ...*lab.Node) (Report, error) {
	began := boottime.Now()
	report := make(Report, len(w.Targets))
	for i, t := range w.Targets {
		report[i].Target = t.Name
	}
	sessions := &sessionWatch{workload: w, lost: lost}
	defer sessions.close(ctx)
	for {
		waited, waiting := boottime.Now().Sub(began), w.waitingClients(began)
		// Idle clients that connect again would slow down the others, whose gaps count.
		if waited > min(2*time.Second, patience/4) || !slices.ContainsFunc(waiting, func(c *client) bool { return c.habit != idle }) {
			for _, c := range waiting {
				c.wake()
			}
		}
		orphans, err := sessions.findOrphans(ctx, nil)
		for _, o := range orphans {
			report[o.target].OrphanedFor = boottime.Now().Sub(began)
		}
		if err == nil && len(waiting)+len(orphans) == 0 {
			w.addExperiences(report, nil)
			return report, nil
		}
		if waited > patience {
			return report, w.giveUp(ctx, report, sessions, waiting)
		}
		if !sleep.WithContext(ctx, pollInterval) {
			return nil, context.Cause(ctx)
		}
	}
}

// giveUp completes the report when the patience is over.
func (w *Workload) giveUp(ctx context.Context, report Report, sessions *sessionWatch, hung []*client) error {
	orphans, err := sessions.findLastingOrphans(ctx, hung)
	w.addExperiences(report, hung)
	if err != nil {
		return fmt.Errorf("sessions of the primary: %w", err)
	}
	for _, o := range orphans {
		report[o.target].Orphans = append(report[o.target].Orphans, o.String())
	}
	return sessions.terminate(ctx, orphans)
}

// waitingClients returns the clients that have not committed a transaction that began after an
// instant.
func (w *Workload) waitingClients(since boottime.Instant) []*client {
	return slices.DeleteFunc(slices.Clone(w.clients), func(c *client) bool { return c.hasCommitted(since) })
}

func (w *Workload) addExperiences(report Report, hung []*client) {
	hungFor := make([]time.Duration, len(report))
	for _, c := range w.clients {
		hangs := slices.Contains(hung, c)
		seen, r := c.takeExperience(hangs), &report[c.target]
		r.FailedStatements += seen.failedStatements
		r.FailedConnects += seen.failedConnects
		r.FalseGreen = r.FalseGreen || seen.falseGreen
		if r.FirstError == "" {
			r.FirstError = seen.firstError
		}
		if hangs {
			r.Hung = append(r.Hung, c.String())
		}
		switch {
		case c.habit == idle:
		case hangs:
			hungFor[c.target] = max(hungFor[c.target], seen.longestGap)
		default:
			r.Gap = max(r.Gap, seen.longestGap)
		}
	}
	for i := range report {
		if report[i].Gap == 0 {
			report[i].Gap = hungFor[i]
		}
	}
}
