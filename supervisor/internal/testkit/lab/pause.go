// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"fmt"
	"slices"
	"syscall"
	"time"
)

// blackoutTable drops all frames of a host until the element of the set expires.
const blackoutTable = `table netdev lab {
set paused { type ifname; timeout %dms; elements = { "eth0" } }
chain input { type filter hook ingress device eth0 priority 0; iifname @paused drop
}
chain output { type filter hook egress device eth0 priority 0; oifname @paused drop
}
}
`

// PauseHost imitates the pause of a virtual machine in a live migration: no process runs, the kernel
// answers nobody, and packets are lost. It returns when the host runs again.
func (n *Node) PauseHost(during time.Duration) error {
	net, ok := n.cluster.network.(*namespaces)
	if !ok {
		return errLoopback
	}
	processes := slices.DeleteFunc(listProcesses(), func(p Process) bool { return !n.sharesNetwork(p.PID) })
	if err := net.replaceFilters(n.index, fmt.Sprintf(blackoutTable, during.Milliseconds())); err != nil {
		return err
	}
	over := time.After(during)
	signalAll(processes, syscall.SIGSTOP)
	<-over
	signalAll(processes, syscall.SIGCONT)
	return nil
}
