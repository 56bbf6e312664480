// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// nodeAction is something that the user can do to a node.
type nodeAction struct {
	key, help string
	// do returns a sentence that says what was done.
	do func(ctx context.Context, s *demoCluster, n *lab.Node) (string, error)
}

// supervisorDelay is the time until a killed supervisor is started again. It is the same as with
// systemd.
const supervisorDelay = 500 * time.Millisecond

// nodeActions returns all actions in the order in which they are shown.
func nodeActions() []nodeAction {
	return []nodeAction{
		{"p", "kill its postmaster", doKillPostmaster},
		{"s", "kill its supervisor, and start it again after 0.5 s", doRestartSupervisor},
		{"S", "kill its supervisor (b starts it again)", doKillSupervisor},
		{"h", "kill all processes of the node (b starts them again)", doKillHost},
		{"b", "start what does not run on the node", doStartHost},
		{"w", "switch over to it", doSwitchover},
	}
}

// findAction returns the action of a key.
func findAction(key string) (nodeAction, bool) {
	for _, d := range nodeActions() {
		if d.key == key {
			return d, true
		}
	}
	return nodeAction{}, false
}

func doKillPostmaster(_ context.Context, s *demoCluster, n *lab.Node) (string, error) {
	return "killed the postmaster of " + n.Name, s.runExclusively(n.KillPostmaster)
}

func doRestartSupervisor(ctx context.Context, s *demoCluster, n *lab.Node) (string, error) {
	if said, err := doKillSupervisor(ctx, s, n); err != nil {
		return said, err
	}
	if err := waitFor(ctx, supervisorDelay); err != nil {
		return "", err
	}
	return fmt.Sprintf(
			"killed the supervisor of %s, started it again after %s",
			n.Name,
			supervisorDelay,
		), s.runExclusively(
			n.StartSupervisor,
		)
}

func doKillSupervisor(_ context.Context, s *demoCluster, n *lab.Node) (string, error) {
	return "killed the supervisor of " + n.Name, s.runExclusively(func() error {
		if n.SupervisorPID() == 0 {
			return errors.New("the supervisor of " + n.Name + " does not run")
		}
		return n.KillSupervisor()
	})
}

func doKillHost(_ context.Context, s *demoCluster, n *lab.Node) (string, error) {
	return "killed all processes of " + n.Name, s.runExclusively(func() error {
		if len(n.Processes()) == 0 {
			return errors.New(n.Name + " is down already")
		}
		return n.KillHost()
	})
}

// doStartHost starts the selected node again. If that node is not down, it starts another node that
// is down.
func doStartHost(_ context.Context, s *demoCluster, n *lab.Node) (said string, err error) {
	err = s.runExclusively(func() error {
		if n = s.findDownNode(n); n == nil {
			return errors.New("no node is down")
		}
		said = "started " + n.Name + " again"
		return n.StartHost()
	})
	return said, err
}

// findDownNode returns a node of which something does not run. The preferred node comes first. The
// result is nil if everything runs.
func (s *demoCluster) findDownNode(preferred *lab.Node) *lab.Node {
	for _, n := range append([]*lab.Node{preferred}, s.Nodes...) {
		if n.SupervisorPID() == 0 || n.EtcdPID() == 0 {
			return n
		}
	}
	return nil
}

func doSwitchover(ctx context.Context, s *demoCluster, n *lab.Node) (string, error) {
	var primary *lab.Node
	err := s.runExclusively(func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		primary, err = s.Primary(ctx)
		return err
	})
	if err != nil {
		return "", err
	}
	if primary == n {
		return "", errors.New(n.Name + " leads already; choose another node")
	}
	return "asked for a switchover to " + n.Name, primary.RequestSwitchover(ctx, n)
}
