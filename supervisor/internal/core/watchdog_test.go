// SPDX-License-Identifier: Apache-2.0

package core

import (
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// Ensure the watchdog is disarmed only when PostgreSQL is known not to be writable, and is armed
// before a promotion begins.
func TestWatchdogUntil(t *testing.T) {
	p := Policy{TTL: 30 * cluster.Second, Watchdog: 25 * cluster.Second}
	hold := Hold{Epoch: 1, RenewedAt: 100, Deadline: cluster.Instant(100).Add(30 * cluster.Second)}
	running := func(r cluster.Role) *Postgres { return &Postgres{Status: cluster.StatusRunning, Role: r} }
	for name, c := range map[string]struct {
		state State
		pg    *Postgres
		now   cluster.Instant
		want  cluster.Instant
	}{
		"primary":             {State{Durable: Durable{OfBoot: OfBoot{Hold: hold}}, Writable: true}, running(cluster.RolePrimary), 200, hold.Deadline},
		"primary, overdue":    {State{Durable: Durable{OfBoot: OfBoot{Hold: hold}}, Writable: true}, running(cluster.RolePrimary), hold.Deadline, hold.Deadline},
		"primary, deposed":    {State{Writable: true}, running(cluster.RolePrimary), 200, StarveWatchdog},
		"elected standby":     {State{Durable: Durable{OfBoot: OfBoot{Hold: hold}}}, running(cluster.RoleStandby), 200, hold.Deadline},
		"elected, overdue":    {State{Durable: Durable{OfBoot: OfBoot{Hold: hold}}}, running(cluster.RoleStandby), hold.Deadline.Add(-p.FenceMargin()), StopWatchdog},
		"standby":             {State{}, running(cluster.RoleStandby), 200, StopWatchdog},
		"fenced":              {State{Durable: Durable{OfBoot: OfBoot{Hold: hold}}}, &Postgres{Status: cluster.StatusCrashed, Empty: true}, 200, StopWatchdog},
		"not seen yet":        {State{}, nil, 200, StarveWatchdog},
		"not seen yet, leads": {State{Durable: Durable{OfBoot: OfBoot{Hold: hold}}}, nil, 200, hold.Deadline},
		"paused":              {State{Durable: Durable{OfBoot: OfBoot{Hold: Hold{Epoch: 1, Deadline: 5, Indefinite: true}}}, Writable: true}, running(cluster.RolePrimary), 200, StopWatchdog},
	} {
		if got := WatchdogUntil(c.state, Observation{Now: c.now, Postgres: c.pg}, p); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// Ensure the supervisor fences first, then the deadman, then the watchdog. Ensure none of them acts
// when a renewal is a little late.
func TestWatchdogOrder(t *testing.T) {
	for _, c := range []struct {
		ttl, watchdog cluster.Span
		ordered       bool
	}{
		{30 * cluster.Second, 25 * cluster.Second, true}, {10 * cluster.Second, 5 * cluster.Second, true}, {6 * cluster.Second, 3 * cluster.Second, true},
		{4 * cluster.Second, 2 * cluster.Second, true}, {3 * cluster.Second, cluster.Second, false}, {3 * cluster.Second, 0, true}, {cluster.Second, 0, true},
	} {
		p := Policy{TTL: c.ttl, Watchdog: c.watchdog}
		fence, deadman := p.TTL-p.FenceMargin(), p.TTL-p.DeadmanMargin()
		if fence <= p.RenewEvery()*5/4 || fence >= deadman {
			t.Errorf("ttl %s: renewal %s, fence %s, deadman %s", p.TTL, p.RenewEvery(), fence, deadman)
		}
		if c.ordered && c.watchdog != 0 && deadman >= c.watchdog {
			t.Errorf("ttl %s: deadman %s, watchdog %s", p.TTL, deadman, c.watchdog)
		}
	}
}
