// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// diverge leaves commits on the leader that no standby has. The leader then needs a rewind, and the
// subscriber must not get these commits.
func (r *round) diverge(ctx context.Context) error {
	if err := errors.Join(r.starve(ctx, r.chosen), r.starve(ctx, r.other), r.writeWAL(ctx, 1)); err != nil {
		return err
	}
	return awaitWithin(ctx, time.Second, func(ctx context.Context) error {
		return r.sessions[r.leader].expect(ctx,
			"select count(*) > 0 from pg_stat_activity where wait_event = 'SyncRep' and query like 'insert into lab.%'",
			"no commit of the ledger waits")
	})
}

// divergeIfPlanned calls diverge if the plan asks for unsent WAL.
func (r *round) divergeIfPlanned(ctx context.Context) error {
	if !r.unsent {
		return nil
	}
	return r.diverge(ctx)
}

func (r *round) loseHost(ctx context.Context) error {
	if err := r.divergeIfPlanned(ctx); err != nil {
		return err
	}
	if err := r.cutPower(r.leader); err != nil {
		return err
	}
	r.expectFailover(ctx)
	return nil
}

func (r *round) crash(ctx context.Context) error {
	if err := r.divergeIfPlanned(ctx); err != nil {
		return err
	}
	if err := r.killPostgres(); err != nil {
		return err
	}
	r.expectFailover(ctx)
	return nil
}

// killPostgres kills the leader's postmaster. Frozen processes would not notice, so then it kills
// all processes.
func (r *round) killPostgres() error {
	r.note("PostgreSQL of %s is killed", r.leader.Name)
	if len(r.frozen) > 0 {
		return r.leader.SignalPostgres(syscall.SIGKILL)
	}
	return r.leader.KillPostmaster()
}

// cut separates the leader from everybody, or from the other hosts only. In the second case the
// writers and the subscriber still reach it.
func (r *round) cut(ctx context.Context) error {
	traffic, from := lab.Traffic{}, "everybody"
	if r.variant%2 == 0 {
		traffic.Peers, from = r.OtherNodes(r.leader), "the other hosts"
	}
	r.note("%s from %s", r.leader.Name, from)
	r.disconnected[r.leader] = true
	if err := r.leader.DropTraffic(traffic); err != nil {
		return err
	}
	r.expectFailover(ctx)
	return nil
}

// killSupervisor kills the leader's supervisor. It starts again at once, or after the failover.
func (r *round) killSupervisor(ctx context.Context) error {
	r.note("supervisor of %s is killed", r.leader.Name)
	r.disconnected[r.leader] = true
	if err := r.leader.KillSupervisor(); err != nil {
		return err
	}
	if r.variant%3 != 0 {
		r.expectFailover(ctx)
	}
	return nil
}

// cutAllPower switches all hosts off at the same moment. The repair brings them back one by one.
func (r *round) cutAllPower(ctx context.Context) error {
	if err := r.divergeIfPlanned(ctx); err != nil {
		return err
	}
	return r.cutPower(r.Nodes...)
}
