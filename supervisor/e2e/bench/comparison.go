// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// runOnStacks runs what the flags ask for on whole deployments.
func runOnStacks(ctx context.Context, s settings) error {
	s.comparedStacks = cmp.Or(s.comparedStacks, "pgvigil")
	stacks, err := s.selectStacks()
	if err != nil {
		return err
	}
	faults, err := findStackFaults(s.only)
	if err := errors.Join(err, s.checkStackFlags(stacks[0]), lab.CheckNamespaceSupport()); err != nil {
		return err
	}
	if s.countModes() > 0 {
		stacks = stacks[:1]
	}
	s.printVersions(ctx)
	for _, st := range stacks {
		fmt.Fprintf(s.out, "- %s: %s\n", st.name, st.description)
	}
	switch {
	case s.throughput > 0:
		return measureThroughput(ctx, s, stacks[0])
	case s.footprint:
		s.patroni, s.scale = "", 0
		return s.withDeployment(ctx, stacks[0], "idle", func(d *deployment.Deployment) error {
			return measureFootprint(ctx, s, d.Cluster)
		})
	}
	fmt.Fprintf(s.out, "- %d clients of each target; pgbench with scale %d and %d transactions a second\n",
		s.clients, s.scale, s.rate)
	switch {
	case s.mixed > 0:
		return playMixed(ctx, s, stacks[0], faults)
	case s.switchovers > 0:
		return playSwitchovers(ctx, s, stacks[0])
	case len(s.wantedStrains()) > 0:
		return measureStrains(ctx, s, stacks[0])
	}
	return compareStacks(ctx, s, stacks, faults)
}

// countModes counts the flags that replace the comparison by a measurement of one stack.
func (s settings) countModes() (n int) {
	for _, given := range []bool{s.mixed != 0, s.switchovers != 0, s.throughput != 0, s.pauses != 0 || s.saturated != 0, s.footprint} {
		if given {
			n++
		}
	}
	return n
}

func (s settings) checkStackFlags(first stack) error {
	for name := range strings.SplitSeq(s.targets, ",") {
		if knownTargets()[name] == nil {
			return fmt.Errorf("-targets: %q is none of 5000, 6432, hosts, timeouts", name)
		}
	}
	switch {
	case s.clients < 1 || s.rate < 1 || s.patience <= 0:
		return errors.New("-clients, -rate and -patience must be positive")
	case s.scale < 0 || s.mixed < 0 || s.switchovers < 0 || s.throughput < 0 || s.pauses < 0 || s.saturated < 0:
		return errors.New("-scale, -mixed, -switchovers, -throughput, -pauses and -saturated must not be negative")
	case s.countModes() > 1:
		return errors.New("give only one of -mixed, -switchovers, -throughput, -footprint, and -pauses with -saturated")
	case s.throughput+s.saturated > 0 && s.scale == 0:
		return errors.New("-throughput and -saturated need a -scale")
	case first.isPatroni && s.countModes() > 0 && s.mixed+s.switchovers == 0:
		return errors.New("this measurement needs pgvigil as the first of -peers")
	}
	return nil
}

// series is the outcomes of one fault on one stack.
type series struct {
	fault    fault
	stack    stack
	outcomes []outcome
	losses
}

// compareStacks measures each fault on a new deployment of each stack. An error on one deployment
// does not stop the others, and the tables contain what was measured.
func compareStacks(ctx context.Context, s settings, stacks []stack, faults []int) (failed error) {
	var all []series
	for _, i := range faults {
		for _, st := range stacks {
			one, err := s.measureFault(ctx, st, i)
			if err != nil {
				err = fmt.Errorf("%s: %s: %w", st.name, one.fault.name, err)
				fmt.Fprintln(os.Stderr, err)
				failed = errors.Join(failed, err)
			}
			if len(one.outcomes) > 0 {
				all = append(all, one)
			}
		}
	}
	s.printClientsTable(all)
	s.printClustersTable(all)
	return failed
}

func (s settings) measureFault(ctx context.Context, st stack, i int) (one series, err error) {
	one = series{fault: stackFaults(nil)[i].fault, stack: st}
	one.losses, err = s.withArena(ctx, st, strconv.Itoa(i+1), func(a *arena) error {
		for run := 1; run <= st.runs; run++ {
			o, err := a.play(ctx, stackFaults(a.Deployment)[i])
			if err != nil {
				return fmt.Errorf("run %d: %w", run, err)
			}
			fmt.Fprintf(os.Stderr, "%s: %s: %d of %d: %s\n", st.name, one.fault.name, run, st.runs, o)
			one.outcomes = append(one.outcomes, o)
		}
		return nil
	})
	return one, err
}

// targetSummary adds up what the clients of one target saw in a series.
type targetSummary struct {
	gaps                                            []time.Duration
	afterwards, orphanedFor                         time.Duration
	hung, statements, connects, orphans, falseGreen int
}

func (one series) summarize(target int) (sum targetSummary) {
	for _, o := range one.outcomes {
		during, afterwards := o.during[target], o.afterwards[target]
		sum.gaps, sum.afterwards = append(sum.gaps, during.Gap), max(sum.afterwards, afterwards.Gap)
		for _, r := range []apps.Result{during, afterwards} {
			sum.hung, sum.orphans = sum.hung+len(r.Hung), sum.orphans+len(r.Orphans)
			sum.statements, sum.connects = sum.statements+r.FailedStatements, sum.connects+r.FailedConnects
			sum.orphanedFor = max(sum.orphanedFor, r.OrphanedFor)
		}
		if during.FalseGreen || afterwards.FalseGreen {
			sum.falseGreen++
		}
	}
	return sum
}

func (s settings) printClientsTable(all []series) {
	fmt.Fprintf(s.out, "\nThe gap is the longest time between two commits of the slowest client that did not hang, in "+
		"milliseconds. The ratio compares its median with that of pgvigil. A client hangs, and a session is orphaned, "+
		"%s after the first commit that follows the fault. Counts are sums of all runs. The last column counts runs in "+
		"which `pgvigil list --check` returned 0 while a client could not write.\n\n", s.patience)
	s.printHeader("fault", "stack", "target", "n", "median gap", "worst", "ratio", "goal", "worst afterwards",
		"hung clients", "failed statements", "failed connects", "orphaned sessions", "longest without a client", "green")
	own := map[[2]string]time.Duration{}
	for _, one := range all {
		for target, result := range one.outcomes[0].during {
			sum, key := one.summarize(target), [2]string{one.fault.name, result.Target}
			goal, ratio, green := "", "", ""
			if one.stack.name == "pgvigil" {
				own[key], goal = median(sum.gaps), one.fault.goalText()
			}
			if own[key] > 0 {
				ratio = formatDecimal(float64(median(sum.gaps))/float64(own[key]), 1)
			}
			if !one.stack.isPatroni {
				green = strconv.Itoa(sum.falseGreen)
			}
			s.printRow(one.fault.name, one.stack.name, result.Target, len(sum.gaps), median(sum.gaps).Milliseconds(),
				slices.Max(sum.gaps).Milliseconds(), ratio, goal, sum.afterwards.Milliseconds(),
				sum.hung, sum.statements, sum.connects, sum.orphans, sum.orphanedFor.Milliseconds(), green)
		}
	}
}

func (s settings) printClustersTable(all []series) {
	fmt.Fprint(s.out, "\nTime until all members stream and all ports work, in milliseconds. It begins when the host "+
		"returns, or at a fault that needs no repair.\n\n")
	s.printHeader("fault", "stack", "n", "redundant after, median", "worst", "acknowledged writes lost",
		"lost by a client on that host", "acknowledged by a replaced primary")
	for _, one := range all {
		var times []time.Duration
		for _, o := range one.outcomes {
			times = append(times, o.redundantAfter)
		}
		s.printRow(one.fault.name, one.stack.name, len(times), median(times).Milliseconds(),
			slices.Max(times).Milliseconds(), one.lost, one.lostOnHost, one.staleAcks)
	}
}

func median[T time.Duration | float64](values []T) T {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
