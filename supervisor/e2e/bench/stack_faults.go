// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// stackFault is a fault of a whole deployment.
type stackFault struct {
	fault
	placement deployment.Placement
	// hitsHolder says that the fault hits the host with the address instead of the primary.
	hitsHolder bool
	// lasts is the shortest time from the fault to its repair.
	lasts time.Duration
}

// stackFaults returns the faults. d may be nil if only their names are needed. The goals are those
// of pgvigil on a quiet machine.
func stackFaults(d *deployment.Deployment) []stackFault {
	const with, without = deployment.WithAddress, deployment.WithoutAddress
	lose := func(name string, leadsEtcd bool) fault {
		return fault{name: name, prepare: etcdLeads(leadsEtcd), inflict: onNode(d.KillHost), repair: onNode(d.StartHost),
			medianGoal: millis(500)}
	}
	cut := func(name string) fault {
		return fault{name: name, prepare: etcdLeads(false), inflict: onNode(d.CutOff), repair: onNode(d.Reconnect),
			medianGoal: millis(500)}
	}
	return []stackFault{
		{fault: fault{name: "nothing", inflict: doNothing}},
		{fault: fault{name: "postmaster kill -9", inflict: onNode((*lab.Node).KillPostmaster), medianGoal: millis(300)}},
		{fault: lose("host lost with the address", false), placement: with},
		{fault: lose("host lost without the address", false), placement: without},
		{fault: lose("host lost with the etcd leader", true), placement: with},
		{fault: cut("primary cut off with the address"), placement: with, lasts: 6 * time.Second},
		{fault: cut("primary cut off without the address"), placement: without, lasts: 6 * time.Second},
		{fault: lose("address lost with a standby", false), placement: without, hitsHolder: true},
		{fault: fault{name: "switchover", inflict: switchOver, medianGoal: millis(300)}},
		{hitsHolder: true, fault: fault{
			name:    "haproxy kill -9",
			inflict: onNode(func(n *lab.Node) error { return d.KillProgram(n, "haproxy") }),
			repair:  onNode(func(n *lab.Node) error { return d.RestartProgram(n, "haproxy") }),
		}},
	}
}

// switchOver returns when another node is the primary.
func switchOver(ctx context.Context, c *lab.Cluster, primary *lab.Node) error {
	if err := primary.RequestSwitchover(ctx, nil); err != nil {
		return err
	}
	for {
		if now, err := c.WaitPrimary(ctx); err != nil || now != primary {
			return err
		}
		sleep.WithContext(ctx, 100*time.Millisecond)
	}
}

// findStackFaults returns the indexes of the faults whose names begin with one of the given texts,
// which commas separate.
func findStackFaults(beginnings string) (found []int, err error) {
	for beginning := range strings.SplitSeq(beginnings, ",") {
		var names []string
		before := len(found)
		for i, f := range stackFaults(nil) {
			names = append(names, f.name)
			if strings.HasPrefix(f.name, beginning) {
				found = append(found, i)
			}
		}
		if len(found) == before {
			return nil, fmt.Errorf("no fault begins with %q: there are %s", beginning, strings.Join(names, "; "))
		}
	}
	return found, nil
}
