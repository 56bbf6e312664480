// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// measureGaps measures the longest time that a client goes without an acknowledged write. The
// client connects directly to the nodes.
func measureGaps(name string, faults []fault) func(context.Context, settings, *lab.Cluster) error {
	return func(ctx context.Context, s settings, c *lab.Cluster) error {
		t, err := newDirectTrial(c)
		if err != nil {
			return err
		}
		fmt.Fprintf(
			s.out,
			"Longest time between two acknowledged writes of one client around a fault, and while all gets well "+
				"afterwards, in milliseconds.\n\n",
		)
		s.printHeader(
			"fault",
			"n",
			"median",
			"worst",
			"goal",
			"worst afterwards",
			"acknowledged writes lost",
			"acknowledged by a replaced primary",
		)
		for _, f := range faults {
			if !s.isWanted(name + " " + f.name) {
				continue
			}
			sum, err := repeatFault(ctx, t, f, s.runsPerFault(c.Durability()))
			if err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
			s.printRow(
				f.name,
				len(sum.gaps),
				sum.median().Milliseconds(),
				sum.worst().Milliseconds(),
				f.goalText(),
				sum.afterwards.Milliseconds(),
				sum.lost,
				sum.staleAcks,
			)
		}
		fmt.Fprintln(s.out)
		return nil
	}
}

// damage describes the effects of one fault.
type damage struct {
	gap, afterwards time.Duration
	lost, staleAcks int
}

// faultSummary adds up the effects of a fault that was played several times.
type faultSummary struct {
	gaps []time.Duration // sorted
	damage
}

func (s faultSummary) median() time.Duration {
	n := len(s.gaps)
	return (s.gaps[(n-1)/2] + s.gaps[n/2]) / 2
}

func (s faultSummary) worst() time.Duration { return s.gaps[len(s.gaps)-1] }

// repeatFault plays a fault n times. If there is an error, it also returns the results so far.
func repeatFault(ctx context.Context, t trial, f fault, n int) (all faultSummary, err error) {
	for i := range n {
		r, err := runFault(ctx, t, f)
		if err != nil {
			return all, fmt.Errorf("run %d: %w", i+1, err)
		}
		fmt.Fprintf(
			os.Stderr,
			"%s: %s: %d of %d: %s, %s afterwards\n",
			t.name,
			f.name,
			i+1,
			n,
			r.gap.Round(time.Millisecond),
			r.afterwards.Round(time.Millisecond),
		)
		at, _ := slices.BinarySearch(all.gaps, r.gap)
		all.gaps = slices.Insert(all.gaps, at, r.gap)
		all.afterwards = max(all.afterwards, r.afterwards)
		all.lost, all.staleAcks = all.lost+r.lost, all.staleAcks+r.staleAcks
	}
	return all, nil
}

// goalText returns the goals of the fault as text.
func (f fault) goalText() string {
	var texts []string
	if f.medianGoal > 0 {
		texts = append(texts, "median "+strconv.FormatInt(f.medianGoal.Milliseconds(), 10))
	}
	if f.worstGoal > 0 {
		texts = append(texts, "worst "+strconv.FormatInt(f.worstGoal.Milliseconds(), 10))
	}
	return strings.Join(texts, ", ")
}

// runFault plays the fault on a healthy cluster while clients write. Then it waits until the
// cluster is healthy again.
func runFault(ctx context.Context, t trial, f fault) (r damage, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeLimit)
	defer cancel()
	primary, err := t.makeReady(ctx)
	if err != nil {
		return r, err
	}
	if f.prepare != nil {
		if err := f.prepare(ctx, t.Cluster, primary); err != nil {
			return r, err
		}
	}
	w, err := startWriters(ctx, t, primary)
	if err != nil {
		return r, err
	}
	r.gap, r.afterwards, err = measureInterruption(ctx, t, f, primary, w.book)
	if err := errors.Join(err, w.stop()); err != nil {
		return r, err
	}
	r.staleAcks = len(w.book.StaleAcks())
	r.lost, err = countLost(ctx, t, w)
	return r, err
}

func measureInterruption(
	ctx context.Context,
	t trial,
	f fault,
	primary *lab.Node,
	book *ledger.Ledger,
) (gap, afterwards time.Duration, err error) {
	if err := waitForAcks(ctx, book, 0, 100); err != nil {
		return 0, 0, err
	}
	mark := boottime.Now()
	if err := f.inflict(ctx, t.Cluster, primary); err != nil {
		return 0, 0, err
	}
	// If the fault interrupts the writes, the interruption begins within this time.
	sleep.WithContext(ctx, 1500*time.Millisecond)
	if err := waitForAcks(ctx, book, boottime.Now(), 100); err != nil {
		return 0, 0, err
	}
	gap, mended := book.LongestGap(mark), boottime.Now()
	if f.repair != nil {
		if err := f.repair(ctx, t.Cluster, primary); err != nil {
			return 0, 0, err
		}
	}
	if err := t.waitHealthy(ctx); err != nil {
		return 0, 0, err
	}
	return gap, book.LongestGap(mended), waitForAcks(ctx, book, boottime.Now(), 10)
}

// waitForAcks waits until the given number of writes that were sent after an instant have been
// acknowledged.
func waitForAcks(ctx context.Context, book *ledger.Ledger, since boottime.Instant, n int) error {
	for book.AckedAfter(since) < n {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("waiting for writes: %w", err)
		}
		sleep.WithContext(ctx, 20*time.Millisecond)
	}
	return nil
}

// countLost returns how many acknowledged writes are lost.
func countLost(ctx context.Context, t trial, w *writers) (int, error) {
	primary, err := t.WaitPrimary(ctx)
	if err != nil {
		return 0, err
	}
	conn, err := primary.ConnectSuperuser(ctx)
	if err != nil {
		return 0, err
	}
	defer conn.Close(ctx)
	report, err := w.book.Verify(ctx, conn)
	return report.LostWrites(), err
}
