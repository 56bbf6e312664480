// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"fmt"
	"os"
	"sync"
	"syscall"
)

// Machine is a virtual machine that is the host of a node. Tests bring the implementation, so that
// pgvigil demo contains none.
type Machine interface {
	// Start starts a program in the node's directory, as the user of the node's processes, and
	// appends its output to the file log. The channel delivers the error with which it ends.
	Start(log string, env []string, program string, args ...string) (pid int, ended <-chan error, err error)
	Signal(pid int, sig syscall.Signal) error
	// SignalProgram signals all processes that run a program of the given base name.
	SignalProgram(name string, sig syscall.Signal) error
	IsOff() bool
}

// Machine returns the virtual machine that is the node's host. It is nil if the host is not virtual
// or was never switched on.
func (n *Node) Machine() Machine { return n.machine }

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
	machine, err := n.cluster.options.Boot(ctx, n, n.cluster.network.(*namespaces).bridgePort(n.index))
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
	pid, ended, err := machine.Start(n.path("log", logName), n.environment(), program, args...)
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
