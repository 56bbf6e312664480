// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// act is one scene of the story. Something happens to the primary, and the cluster becomes healthy
// again.
type act struct {
	title string
	demand
	// play does what the title says, and returns when the immediate effect is over. primary is the
	// node that was the primary before.
	play func(ctx context.Context, t *printer, s *demoCluster, primary *lab.Node) error
	// absent says that this node is still down when the act is over.
	absent bool
}

// harmlessGap is the longest gap between writes that is no interruption. On a busy machine, a
// client sometimes waits that long without any fault.
const harmlessGap = 500 * time.Millisecond

// storyActs returns the story. With asynchronous durability, the loss of a whole node may take
// longer than the TTL, and writes may be lost.
func storyActs(ttl time.Duration, durability string) []act {
	lost := demand{bound: ttl, leader: moves}
	if durability == async {
		lost = demand{bound: ttl + 2*time.Second, leader: moves, lossy: true}
	}
	return []act{
		{
			title:  "nothing happens for two seconds",
			demand: demand{bound: harmlessGap, leader: stays},
			play: func(ctx context.Context, _ *printer, _ *demoCluster, _ *lab.Node) error {
				return waitFor(ctx, 2*time.Second)
			},
		},
		{title: "the postmaster of the primary is killed (kill -9)", demand: demand{bound: ttl}, play: killPostmaster},
		{title: "switchover", demand: demand{bound: ttl, leader: moves}, play: runSwitchover},
		{
			title:  "the supervisor of the primary is killed (kill -9) and started again",
			demand: demand{bound: harmlessGap, leader: stays},
			play:   restartSupervisor,
		},
		{
			title:  "the whole node of the primary is killed: PostgreSQL, supervisor, plugins, etcd",
			demand: lost,
			play:   killNode, absent: true,
		},
		{title: "the node comes back", demand: demand{bound: harmlessGap, leader: stays}, play: restartNode},
	}
}

func killPostmaster(ctx context.Context, t *printer, s *demoCluster, primary *lab.Node) error {
	pid, err := primary.PostmasterPID()
	if err != nil {
		return err
	}
	t.say("  kill -9 %d, the postmaster of %s", pid, primary.Name)
	if err := primary.KillPostmaster(); err != nil {
		return err
	}
	return s.writesAgain(ctx)
}

func runSwitchover(ctx context.Context, t *printer, s *demoCluster, primary *lab.Node) error {
	target := s.OtherNodes(primary)[0]
	t.say("  switchover from %s to %s", primary.Name, target.Name)
	if err := primary.RequestSwitchover(ctx, target); err != nil {
		return err
	}
	return waitUntil(ctx, target.Name+" leads", func(ctx context.Context) bool {
		yes, err := target.IsPrimary(ctx)
		return err == nil && yes
	})
}

func restartSupervisor(ctx context.Context, t *printer, s *demoCluster, primary *lab.Node) error {
	before, err := primary.PostmasterPID()
	if err != nil {
		return err
	}
	t.say(
		"  kill -9 %d, the supervisor of %s; it is started again after %s",
		primary.SupervisorPID(),
		primary.Name,
		restartDelay,
	)
	// The leader renews its leadership every quarter of the TTL. PostgreSQL is killed a moment before
	// the leadership ends.
	inTime := boottime.Now() + boottime.Instant(s.ttl/2)
	if err := primary.KillSupervisor(); err != nil {
		return err
	}
	if err := waitFor(ctx, restartDelay); err != nil {
		return err
	}
	if err := primary.StartSupervisor(); err != nil {
		return err
	}
	if err := waitUntil(ctx, "the supervisor holds the leadership again", func(ctx context.Context) bool {
		_, holds := primary.LeadingEpoch(ctx)
		return holds || boottime.Now() > inTime
	}); err != nil {
		return err
	}
	if boottime.Now() > inTime {
		return errBackLate
	}
	after, err := primary.PostmasterPID()
	if err == nil && before != after {
		err = fmt.Errorf("PostgreSQL was restarted too (process %d, now %d)", before, after)
	}
	return err
}

// errBackLate says that a supervisor may have come back too late to keep its leadership.
var errBackLate = errors.New("the supervisor needed more than half of the ttl to come back, so the leadership may move")

// restartDelay is the time until a killed supervisor is started again. It is the same as with
// systemd.
const restartDelay = 500 * time.Millisecond

func killNode(ctx context.Context, t *printer, s *demoCluster, primary *lab.Node) error {
	t.say("  kill -9 of all %d processes of %s", len(primary.Processes()), primary.Name)
	if err := primary.KillHost(); err != nil {
		return err
	}
	if err := waitUntil(ctx, "another node leads", func(ctx context.Context) bool {
		now, err := s.Primary(ctx)
		return err == nil && now != primary
	}); err != nil {
		return err
	}
	return s.writesAgain(ctx)
}

// restartNode starts the node that is down.
func restartNode(_ context.Context, t *printer, s *demoCluster, primary *lab.Node) error {
	n := s.findDownNode(primary)
	if n == nil {
		return errors.New("no node is down")
	}
	t.say("  starting %s again", n.Name)
	return n.StartHost()
}

// writesAgain waits until the writes that clients send from now on are acknowledged. It first waits
// a moment, because a fault may interrupt the writes only after a delay.
func (s *demoCluster) writesAgain(ctx context.Context) error {
	if err := waitFor(ctx, 500*time.Millisecond); err != nil {
		return err
	}
	return s.waitForWrites(ctx)
}

// waitForWrites waits until the writes of every client are acknowledged. For some time there must
// be enough acknowledged writes, and no long gap.
func (s *demoCluster) waitForWrites(ctx context.Context) error {
	since := boottime.Now()
	return waitUntil(ctx, "every client's writes are acknowledged again", func(context.Context) bool {
		if s.book.AckedAfter(since) >= 20*clients && s.book.LongestGap(since) < harmlessGap {
			return true
		}
		if s.book.LongestGap(since) >= harmlessGap && s.book.AckedAfter(since) > 0 {
			since = boottime.Now()
		}
		return false
	})
}
