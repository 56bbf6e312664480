// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// stackTimeLimit is how long the start of a deployment may take, or a fault with its recovery.
const stackTimeLimit = 10 * time.Minute

// arena is a running deployment with its applications.
type arena struct {
	settings
	*deployment.Deployment
	stack    stack
	workload *apps.Workload
}

// withDeployment calls f with a new, healthy deployment that has the tables of pgbench. name tells
// its logs from those of other deployments.
func (s settings) withDeployment(ctx context.Context, st stack, name string, f func(*deployment.Deployment) error) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	options := st.options
	if s.logs != "" {
		options.Dir, options.Keep = filepath.Join(s.logs, st.name+"-"+name), true
	}
	c, err := lab.New(options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	d, err := st.deploy(c)
	if err != nil {
		return err
	}
	defer d.Close()
	ctx, cancel := context.WithTimeout(ctx, stackTimeLimit)
	defer cancel()
	if err := d.BringUp(ctx); err != nil {
		return err
	}
	if s.scale > 0 {
		if err := (apps.Pgbench{Cluster: c, Target: apps.HostList(c)}).CreateTables(ctx, s.scale); err != nil {
			return err
		}
		if err := checkpoint(ctx, c); err != nil {
			return err
		}
	}
	if err := d.WaitReady(ctx); err != nil {
		return err
	}
	return f(d)
}

// checkpoint ends the checkpoint that loading the tables has begun. Otherwise a rewind after the first
// fault needs WAL that Patroni's new primary has removed, and the old primary never returns.
func checkpoint(ctx context.Context, c *lab.Cluster) error {
	primary, err := c.WaitPrimary(ctx)
	if err != nil {
		return err
	}
	conn, err := primary.ConnectSuperuser(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, "checkpoint")
	return err
}

// losses count acknowledged transactions.
type losses struct {
	// lost are missing in the end. lostOnHost are those of the client on the primary's host, which
	// are not part of lost. staleAcks were acknowledged by a replaced primary.
	lost, lostOnHost, staleAcks int
}

// withArena calls f with a new arena. Then it compares the ledger with the database.
func (s settings) withArena(ctx context.Context, st stack, name string, f func(*arena) error) (l losses, err error) {
	err = s.withDeployment(ctx, st, name, func(d *deployment.Deployment) (err error) {
		options := apps.Options{Clients: s.clients}
		for name := range strings.SplitSeq(s.targets, ",") {
			options.Targets = append(options.Targets, knownTargets()[name](d.Cluster))
		}
		if !st.isPatroni {
			options.IsGreen = d.IsGreen
		}
		starting, cancel := context.WithTimeout(ctx, stackTimeLimit)
		defer cancel()
		a := &arena{settings: s, Deployment: d, stack: st}
		if a.workload, err = apps.Start(starting, d.Cluster, options); err != nil {
			return err
		}
		defer a.workload.Stop()
		played := f(a)
		l, err = a.countLosses(ctx)
		return errors.Join(played, err)
	})
	return l, err
}

// knownTargets returns the values of -targets.
func knownTargets() map[string]func(*lab.Cluster) apps.Target {
	return map[string]func(*lab.Cluster) apps.Target{
		"5000":     func(*lab.Cluster) apps.Target { return deployment.WriteTarget() },
		"6432":     func(*lab.Cluster) apps.Target { return deployment.PooledTarget() },
		"hosts":    apps.HostList,
		"timeouts": apps.HostListWithTimeouts,
	}
}

func (a *arena) countLosses(ctx context.Context) (losses, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	report, err := a.workload.Verify(ctx)
	if err != nil {
		return losses{}, fmt.Errorf("check of the acknowledged rows: %w", err)
	}
	l := losses{staleAcks: len(a.workload.Ledger.StaleAcks())}
	for _, e := range slices.Concat(report.Missing, report.Discarded) {
		if e.Client < a.clients*len(a.workload.Targets) {
			l.lost++
		} else {
			l.lostOnHost++
		}
	}
	if len(report.Phantom) > 0 {
		return l, fmt.Errorf("rows that nobody may have written: %v", report.Phantom)
	}
	return l, nil
}

// outcome is what the applications saw of one fault.
type outcome struct {
	// before covers the switchovers that placed the primary. during ends before the repair, and
	// afterwards ends when all is well.
	before, during, afterwards apps.Report
	// redundantAfter is the time until all members stream and all ports work. It begins at the
	// repair, or at the fault if that needs no repair.
	redundantAfter time.Duration
}

// play plays one fault, and returns when all is well again.
func (a *arena) play(ctx context.Context, f stackFault) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, stackTimeLimit)
	defer cancel()
	primary, victim, err := a.prepare(ctx, f)
	if err != nil {
		return o, err
	}
	if o.before, err = a.workload.Measure(ctx, a.patience); err != nil {
		return o, err
	}
	if a.scale > 0 {
		pgbench := apps.Pgbench{Cluster: a.Cluster, Target: a.workload.Targets[0]}
		defer pgbench.StartLoad(ctx, a.rate)()
	}
	local, err := startLocalWriter(ctx, a.workload.Ledger, primary)
	if err != nil {
		return o, err
	}
	defer func() { err = errors.Join(err, local.Stop()) }()
	sleep.WithContext(ctx, time.Second+rand.N(a.stack.renewalInterval))
	if err := a.workload.Reset(ctx); err != nil {
		return o, err
	}
	if err := a.strike(ctx, f, victim, &o); err != nil {
		return o, err
	}
	o.afterwards, err = a.workload.Measure(ctx, a.patience)
	return o, err
}

// prepare places the primary and the leader of etcd. It returns the primary, and the host that the
// fault will hit.
func (a *arena) prepare(ctx context.Context, f stackFault) (primary, victim *lab.Node, err error) {
	primary, victim, err = a.PlacePrimary(ctx, f.placement)
	if !f.hitsHolder {
		victim = primary
	}
	if err == nil && f.prepare != nil {
		err = f.prepare(ctx, a.Cluster, victim)
	}
	return primary, victim, err
}

// strike inflicts the fault, measures its effect, repairs it, and waits until all is well.
func (a *arena) strike(ctx context.Context, f stackFault, victim *lab.Node, o *outcome) (err error) {
	since := time.Now()
	if err := f.inflict(ctx, a.Cluster, victim); err != nil {
		return err
	}
	sleep.WithContext(ctx, 500*time.Millisecond) // the sessions of a killed postmaster end later
	if err := a.workload.AwaitCommit(ctx); err != nil {
		return err
	}
	ready := make(chan error, 1)
	waitReady := func() {
		err := a.WaitReady(ctx)
		o.redundantAfter = time.Since(since)
		ready <- err
	}
	if f.repair == nil {
		go waitReady()
	}
	o.during, err = a.workload.Measure(ctx, a.patience, a.LostHosts()...)
	if f.repair != nil {
		sleep.WithContext(ctx, f.lasts-time.Since(since))
		since = time.Now()
		if err := errors.Join(err, f.repair(ctx, a.Cluster, victim)); err != nil {
			return err
		}
		waitReady()
	}
	return errors.Join(err, <-ready)
}

// String describes the outcome. It mentions the times before and after the fault only if clients
// noticed something then.
func (o outcome) String() string {
	text := fmt.Sprintf("redundant after %s%s", o.redundantAfter.Round(time.Millisecond), o.during)
	isEventful := func(r apps.Result) bool { return r.FirstError != "" || len(r.Hung)+len(r.Orphans) > 0 }
	if slices.ContainsFunc(o.before, isEventful) {
		text += "\n  while the primary was placed:" + o.before.String()
	}
	if slices.ContainsFunc(o.afterwards, isEventful) {
		text += "\n  afterwards:" + o.afterwards.String()
	}
	return text
}
