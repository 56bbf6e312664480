// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// faultAction does something to a cluster whose primary is the given node.
type faultAction func(context.Context, *lab.Cluster, *lab.Node) error

// fault is something that happens to the primary. The function prepare runs before the fault. The
// function repair undoes what does not end by itself. Both may be nil.
type fault struct {
	name                     string
	prepare, inflict, repair faultAction
	// medianGoal and worstGoal are the longest interruptions that the project aims at. 0 means that
	// there is no goal.
	medianGoal, worstGoal time.Duration
}

func asyncFaults() []fault {
	plugin := func(name string, sig syscall.Signal) faultAction {
		return func(_ context.Context, _ *lab.Cluster, n *lab.Node) error { return n.SignalPlugin(name, sig) }
	}
	return []fault{
		{name: "nothing", inflict: doNothing},
		{name: "postmaster kill -9", inflict: onNode((*lab.Node).KillPostmaster)},
		{name: "switchover", inflict: requestSwitchover},
		{name: "supervisor kill -9, restarted", inflict: onNode(restartSupervisor)},
		{name: "etcd plugin kill -9", inflict: plugin("etcd", syscall.SIGKILL)},
		{name: "postgres plugin kill -9", inflict: plugin("postgres", syscall.SIGKILL)},
		{name: "etcd leader kill -9", inflict: killEtcdLeader, repair: startEtcds},
		{name: "host lost", inflict: onNode((*lab.Node).KillHost), repair: onNode((*lab.Node).StartHost)},
	}
}

func doNothing(context.Context, *lab.Cluster, *lab.Node) error { return nil }

func requestSwitchover(ctx context.Context, _ *lab.Cluster, n *lab.Node) error {
	return n.RequestSwitchover(ctx, nil)
}

func restartSupervisor(n *lab.Node) error {
	return errors.Join(n.KillSupervisor(), n.StartSupervisor())
}

func onNode(f func(*lab.Node) error) faultAction {
	return func(_ context.Context, _ *lab.Cluster, n *lab.Node) error { return f(n) }
}

func killEtcdLeader(ctx context.Context, c *lab.Cluster, _ *lab.Node) error {
	leader, err := c.EtcdLeader(ctx)
	if err != nil {
		return err
	}
	return leader.KillEtcd()
}

func startEtcds(_ context.Context, c *lab.Cluster, _ *lab.Node) error {
	return forEachNode(c, (*lab.Node).StartEtcd)
}

func forEachNode(c *lab.Cluster, do func(*lab.Node) error) error {
	var errs []error
	for _, n := range c.Nodes {
		errs = append(errs, do(n))
	}
	return errors.Join(errs...)
}
