// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"fmt"
	"os"
	"sync"
	"syscall"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/vm"
)

// privateDirs are the directories of a node whose content stays inside its virtual machine. The
// configuration and the logs are shared with this machine.
var privateDirs = []string{"run", "state", "sock", "disk", "etcd"}

// Machine returns the virtual machine that is the node's host. It is nil if the host is not virtual
// or was never switched on.
func (n *Node) Machine() *vm.Machine { return n.machine }

// startMachines switches on all virtual machines at the same time.
func (c *Cluster) startMachines(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var group sync.WaitGroup
	for _, n := range c.Nodes {
		group.Go(func() {
			if err := n.startMachine(ctx); err != nil {
				cancel(err)
			}
		})
	}
	group.Wait()
	return context.Cause(ctx)
}

// startMachine switches on the node's virtual machine and returns when the machine accepts
// commands. It does nothing if the node has none or if the machine runs. The disk of the machine is
// empty: the host comes back as a new one with the old name.
func (n *Node) startMachine(ctx context.Context) error {
	if !n.isVirtual() || n.machine != nil && !n.machine.IsOff() {
		return nil
	}
	if err := n.cluster.processUser.Mkdir(n.path("etcd"), 0o700); err != nil {
		return err
	}
	network := n.cluster.network.(*namespaces)
	machine, err := vm.Start(ctx, vm.Config{
		Name: n.Name, Dir: n.path("vm"), Console: n.path("log", "console.log"),
		Tap: network.bridgePort(n.index), Address: n.Address, Share: n.dir, Private: privateDirs,
		Warm: []string{n.cluster.options.Bin, n.cluster.pgBin},
		UID:  n.cluster.processUser.UID, GID: n.cluster.processUser.GID, Watchdog: n.cluster.options.Watchdog,
	}, n.OnHost)
	if err != nil {
		return err
	}
	n.machine = machine
	return nil
}

// startProcessInMachine starts a program in the node's virtual machine, as startProcess does on
// other hosts.
func (n *Node) startProcessInMachine(logName, program string, args ...string) (*process, error) {
	if n.machine == nil {
		return nil, fmt.Errorf("start %s of %s: the machine was not switched on", program, n.Name)
	}
	// Create the log here, so that it can be read before anything has been written to it.
	log, err := os.OpenFile(n.path("log", logName), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	log.Close()
	machine := n.machine
	pid, ended, err := machine.Run(vm.Program{
		Path: program, Args: args, Env: append(n.environment(), "TMPDIR="+n.path("run")),
		Dir: n.dir, Log: n.path("log", logName), UID: n.cluster.processUser.UID, GID: n.cluster.processUser.GID,
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", n.Name, err)
	}
	p := &process{pid: pid, done: make(chan struct{})}
	p.send = func(sig syscall.Signal) error { return machine.Signal(pid, sig) }
	go func() {
		p.err = <-ended
		close(p.done)
	}()
	return p, nil
}
