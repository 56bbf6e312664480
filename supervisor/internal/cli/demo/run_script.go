// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/cli/terminal"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// actPatience is how long an act may take until the cluster is healthy again.
const actPatience = 40 * time.Second

// playStory plays the story. It returns nil if everything was as it should be.
func playStory(ctx context.Context, t *printer, s *demoCluster) error {
	begin := time.Now()
	list := storyActs(s.ttl, s.Durability())
	var outcomes []outcome
	var since boottime.Instant
	for i := range list {
		o, err := s.performAct(ctx, t, &list[i], since)
		if err != nil {
			t.say("FAIL: %v", err)
			return ErrFailed
		}
		outcomes, since = append(outcomes, o), o.end
	}
	faults, err := s.verifyWrites(ctx, t, list, outcomes)
	if err != nil {
		return fmt.Errorf("verify the writes: %w", err)
	}
	return printVerdict(t, faults, time.Since(begin))
}

// printVerdict prints whether the cluster passed all checks.
func printVerdict(t *printer, faults []string, took time.Duration) error {
	for _, fault := range faults {
		t.say("FAIL: %s", fault)
	}
	if len(faults) > 0 {
		return ErrFailed
	}
	t.say("PASS: the cluster passed all checks (%d s)", int(took.Seconds()))
	return nil
}

// performAct plays one act and waits until the cluster is healthy. It prints the result.
// verifyWrites decides later whether the result was as demanded. If the machine was too slow for
// the act, performAct demands less.
func (s *demoCluster) performAct(ctx context.Context, t *printer, a *act, since boottime.Instant) (outcome, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, actPatience, fmt.Errorf("not within %s", actPatience))
	defer cancel()
	t.say("%s", a.title)
	wall := time.Now()
	primary, err := s.WaitPrimary(ctx)
	if err != nil {
		return outcome{}, err
	}
	o := outcome{since: since, before: primary.Name, begin: s.setMark()}
	err = a.play(ctx, t, s, primary)
	if errors.Is(err, errBackLate) {
		t.say("  %v", err)
		a.demand, err = demand{bound: s.ttl, lossy: s.Durability() == async}, nil
	}
	if err != nil {
		return o, err
	}
	var without []*lab.Node
	if a.absent {
		without = append(without, primary)
	}
	if err := s.waitUntilStable(ctx, without...); err != nil {
		return o, err
	}
	after, err := s.WaitPrimary(ctx)
	if err != nil {
		return o, err
	}
	o.after, o.gap, o.end = after.Name, s.book.LongestGap(o.begin), boottime.Now()
	t.say(
		"  %s leads, and the cluster is healthy after %.1f s; longest time without an acknowledged write: %d ms, allowed %d ms",
		o.after,
		o.end.Sub(o.begin).Seconds(),
		o.gap.Milliseconds(),
		a.bound.Milliseconds(),
	)
	o.leaderships = s.printLeaderships(ctx, t, after, wall)
	return o, nil
}

// waitUntilStable waits until the cluster has been healthy for a second, and the writes of every
// client are acknowledged. A standby that looks healthy may need a rewind a moment later.
func (s *demoCluster) waitUntilStable(ctx context.Context, without ...*lab.Node) error {
	const looks, between = 4, 250 * time.Millisecond
	for well := 0; well < looks; {
		begin := time.Now()
		if err := s.WaitHealthy(ctx, without...); err != nil {
			return err
		}
		if well++; time.Since(begin) > between {
			well = 1
		}
		if err := waitFor(ctx, between); err != nil {
			return err
		}
	}
	return s.waitForWrites(ctx)
}

// printLeaderships prints the leaderships that began during the act, with the rules that led to
// them. It returns their number.
func (s *demoCluster) printLeaderships(ctx context.Context, t *printer, leader *lab.Node, since time.Time) int {
	list := getDocument[api.HistoryList](ctx, leader, "/v1/history")
	if list == nil {
		return 0
	}
	count := 0
	for _, l := range list.History {
		if at, err := time.Parse(time.RFC3339Nano, l.At); err == nil && at.After(since) {
			count++
			t.say("  epoch %d: %s leads on timeline %d by rule %s: %s", l.Epoch, l.Leader, l.Timeline, l.Rule, l.Reason)
		}
	}
	return count
}

// verifyWrites stops the writers and compares the acknowledged writes with the rows of every node.
// It returns everything that was not as demanded.
func (s *demoCluster) verifyWrites(ctx context.Context, t *printer, list []act, outcomes []outcome) ([]string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, actPatience, fmt.Errorf("not within %s", actPatience))
	defer cancel()
	t.say("the clients have stopped; now the demo looks for every acknowledged write on every node")
	if err := s.stopClients(); err != nil {
		return nil, err
	}
	found, err := s.compareNodes(ctx)
	if err != nil {
		return nil, err
	}
	t.say("  %s", found.report)
	t.say("  %d rows on each of %d nodes", found.rows, len(s.Nodes))
	for i, o := range outcomes {
		lost := o.entriesDuring(found.lostWrites())
		t.say(
			"  %-66s gap %4d ms of %4d ms, %d lost",
			terminal.Shorten(list[i].title, 66),
			o.gap.Milliseconds(),
			list[i].bound.Milliseconds(),
			len(lost),
		)
	}
	return append(found.listFaults(list, outcomes), s.reportViolations(t)...), nil
}

// reportViolations prints whether there were ever two primaries at the same time. It returns the
// violations.
func (s *demoCluster) reportViolations(t *printer) []string {
	bad := s.violations()
	if len(bad) == 0 {
		t.say("  there were never two writable primaries at the same time, in the same epoch or on the same timeline")
	}
	return bad
}
