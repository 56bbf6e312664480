// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// quorumFaults returns the faults for clusters with quorum durability. The goals are those for a
// quiet machine.
func quorumFaults() []fault {
	lost, back := onNode((*lab.Node).KillHost), onNode((*lab.Node).StartHost)
	cut := onNode(func(n *lab.Node) error { return n.DropTraffic(lab.Traffic{}) })
	return []fault{
		{name: "nothing", inflict: doNothing},
		{
			name:       "postmaster kill -9",
			inflict:    onNode((*lab.Node).KillPostmaster),
			medianGoal: millis(300),
			worstGoal:  millis(600),
		},
		{
			name:       "host lost",
			prepare:    etcdLeads(false),
			inflict:    lost,
			repair:     back,
			medianGoal: millis(1200),
			worstGoal:  millis(2000),
		},
		{
			name:      "host lost with the etcd leader",
			prepare:   etcdLeads(true),
			inflict:   lost,
			repair:    back,
			worstGoal: millis(2000),
		},
		{
			name:       "primary cut off, healed",
			prepare:    etcdLeads(false),
			inflict:    cut,
			repair:     onNode((*lab.Node).HealNetwork),
			medianGoal: millis(1500),
		},
		{name: "switchover", inflict: requestSwitchover, medianGoal: millis(300)},
		{name: "supervisor kill -9, restarted", inflict: onNode(restartSupervisor), worstGoal: millis(200)},
		{
			name:    "supervisor kill -9, for long",
			inflict: killSupervisorForLong,
			repair:  onNode((*lab.Node).StartSupervisor),
		},
		{name: "dcs lost for 10 s", inflict: killAllEtcds, repair: startEtcds, worstGoal: millis(200)},
		{name: "dcs frozen for 10 s", inflict: freezeAllEtcds, worstGoal: millis(200)},
	}
}

// etcdFaults returns the faults whose effect depends on etcd's own timers.
func etcdFaults() []fault {
	return []fault{
		{
			name:      "host lost with the etcd leader",
			prepare:   etcdLeads(true),
			inflict:   onNode((*lab.Node).KillHost),
			repair:    onNode((*lab.Node).StartHost),
			worstGoal: millis(4000),
		},
	}
}

func millis(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// etcdLeads returns an action that moves the leadership of etcd. The new leader is the etcd on the
// primary's host, or the one on another host.
func etcdLeads(onPrimary bool) faultAction {
	return func(ctx context.Context, c *lab.Cluster, primary *lab.Node) error {
		to := primary
		if !onPrimary {
			to = c.OtherNodes(primary)[0]
		}
		return c.MoveEtcdLeader(ctx, to)
	}
}

// killSupervisorForLong kills the supervisor, so that the deadman kills PostgreSQL. Then it waits
// for the next leader.
func killSupervisorForLong(ctx context.Context, c *lab.Cluster, primary *lab.Node) error {
	if err := primary.KillSupervisor(); err != nil {
		return err
	}
	for {
		now, err := c.WaitPrimary(ctx)
		if err != nil || now != primary {
			return err
		}
		sleep.WithContext(ctx, 20*time.Millisecond)
	}
}

// outageTime is how long the DCS is unavailable.
const outageTime = 10 * time.Second

func killAllEtcds(ctx context.Context, c *lab.Cluster, _ *lab.Node) error {
	return duringOutage(ctx, c, (*lab.Node).KillEtcd)
}

func freezeAllEtcds(ctx context.Context, c *lab.Cluster, _ *lab.Node) error {
	return errors.Join(duringOutage(ctx, c, (*lab.Node).FreezeEtcd), forEachNode(c, (*lab.Node).ThawEtcd))
}

// duringOutage does something to every etcd and then waits until the outage is over.
func duringOutage(ctx context.Context, c *lab.Cluster, do func(*lab.Node) error) error {
	err := forEachNode(c, do)
	sleep.WithContext(ctx, outageTime)
	return err
}
