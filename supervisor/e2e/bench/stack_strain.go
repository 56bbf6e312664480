// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"runtime"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// hostPause is the longest pause of the primary's host that must cause no failover.
const hostPause = 250 * time.Millisecond

// strain is something that slows a deployment down, but is no fault.
type strain struct {
	name      string
	placement deployment.Placement
	cause     func(context.Context, *arena) error
}

func (s settings) wantedStrains() (strains []strain) {
	if s.pauses > 0 {
		name := fmt.Sprintf("%d pauses of %s of the primary's host", s.pauses, hostPause)
		strains = append(strains, strain{name + ", with the address", deployment.WithAddress, pauseRepeatedly},
			strain{name + ", without the address", deployment.WithoutAddress, pauseRepeatedly})
	}
	if s.saturated > 0 {
		strains = append(strains, strain{"all cores saturated for " + s.saturated.String(), deployment.Anywhere, saturate})
	}
	return strains
}

// measureStrains returns an error if a strain causes an election, or an error for a client.
func measureStrains(ctx context.Context, s settings, st stack) error {
	fmt.Fprintln(s.out)
	s.printHeader("strain", "elections", "target", "longest gap, ms", "failed statements", "failed connects", "hung clients")
	l, err := s.withArena(ctx, st, "strain", func(a *arena) (failed error) {
		for _, one := range s.wantedStrains() {
			if err := a.endure(ctx, one); err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s: %w", one.name, err))
			}
		}
		return failed
	})
	if l != (losses{}) {
		err = errors.Join(err, fmt.Errorf("acknowledged writes are lost: %+v", l))
	}
	return err
}

func (a *arena) endure(ctx context.Context, what strain) (failed error) {
	ctx, cancel := context.WithTimeout(ctx, stackTimeLimit+a.saturated+time.Duration(a.pauses)*2*time.Second)
	defer cancel()
	if _, _, err := a.PlacePrimary(ctx, what.placement); err != nil {
		return err
	}
	if err := errors.Join(a.WaitReady(ctx), a.workload.Reset(ctx)); err != nil {
		return err
	}
	before, err := a.ReadEpoch(ctx)
	if err != nil {
		return err
	}
	failed = what.cause(ctx, a)
	report, err := a.workload.Measure(ctx, a.patience)
	if err != nil {
		return errors.Join(failed, err)
	}
	after, err := a.ReadEpoch(ctx)
	if err != nil {
		return errors.Join(failed, err)
	}
	for _, r := range report {
		a.printRow(what.name, after-before, r.Target, r.Gap.Milliseconds(), r.FailedStatements, r.FailedConnects, len(r.Hung))
		if after != before || r.FirstError != "" || len(r.Hung) > 0 {
			failed = errors.Join(failed, fmt.Errorf("%d elections; %s", after-before, r))
		}
	}
	return failed
}

func pauseRepeatedly(ctx context.Context, a *arena) error {
	for range a.pauses {
		primary, err := a.WaitPrimary(ctx)
		if err != nil {
			return err
		}
		sleep.WithContext(ctx, time.Second+rand.N(500*time.Millisecond))
		if err := primary.PauseHost(hostPause); err != nil {
			return err
		}
	}
	sleep.WithContext(ctx, time.Second)
	return nil
}

// saturate runs pgbench without a limit, and a busy loop for each core that takes what is left.
func saturate(ctx context.Context, a *arena) error {
	busy, stop := context.WithCancel(ctx)
	defer stop()
	for range runtime.NumCPU() {
		loop := exec.CommandContext(busy, "sh", "-c", "while :; do :; done")
		if err := loop.Start(); err != nil {
			return err
		}
		go loop.Wait() //nolint:errcheck // the loop is always killed
	}
	_, err := apps.Pgbench{Cluster: a.Cluster, Target: a.workload.Targets[0]}.MeasureThroughput(ctx, 16, a.saturated)
	return err
}
