// SPDX-License-Identifier: Apache-2.0

// Package deployment installs the programs that route clients to the primary of a lab's cluster.
// Then clients need to know only one virtual address. There are two deployments: pgvigil with its
// router plugins, and Patroni as people usually set it up.
package deployment

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// VIP is the virtual address of the cluster.
const VIP = "10.99.0.100"

// These are the ports at the virtual address.
const (
	WritePort  uint16 = 5000
	ReadPort   uint16 = 5001
	PooledPort uint16 = 6432
)

// Deployment is a cluster with its virtual address. Only one goroutine at a time may use it.
type Deployment struct {
	*lab.Cluster
	product
	running map[*lab.Node]map[string]runningProgram
	// lost has the hosts that are switched off or cut off as keys.
	lost sync.Map
}

// product contains what differs between the deployments.
type product struct {
	// programs run on every host, in addition to the programs that the lab starts there. They are
	// started in this order.
	programs []program
	// startCluster starts the cluster of a deployment. powerOn switches on a host and its network,
	// but does not start the programs.
	startCluster func(context.Context, *Deployment) error
	powerOn      func(*lab.Node) error
	// vipHome is the host that has the virtual address when all is well. It is nil if any host may
	// have the address.
	vipHome *lab.Node
	// waitHealthy waits until the cluster itself is healthy.
	waitHealthy func(context.Context) error
	// checkHost returns an error if a host is not ready for a fault. It may be nil.
	checkHost func(*lab.Node) error
	// standbyPorts says for each port whether it forwards to a standby.
	standbyPorts map[uint16]bool
}

// program is a program that runs on every host.
type program struct {
	name, path string
	asRoot     bool
	// pidFiles are files that remain when the program is killed. They are removed before the
	// program starts, because /run is empty after a power failure.
	pidFiles []string
	args     func(*lab.Node) []string
}

// runningProgram is a program that was started.
type runningProgram struct {
	pid int
	end func() error
}

func newDeployment(c *lab.Cluster, p product) *Deployment {
	d := &Deployment{Cluster: c, product: p, running: map[*lab.Node]map[string]runningProgram{}}
	for _, n := range c.Nodes {
		d.running[n] = map[string]runningProgram{}
	}
	return d
}

// BringUp starts everything, waits until the cluster is healthy, and prepares the cluster for the
// workload.
func (d *Deployment) BringUp(ctx context.Context) error { return d.startCluster(ctx, d) }

// StartPrograms starts the programs of all hosts.
func (d *Deployment) StartPrograms() error {
	var errs []error
	for _, n := range d.Nodes {
		errs = append(errs, d.startHostPrograms(n))
	}
	return errors.Join(errs...)
}

func (d *Deployment) startHostPrograms(n *lab.Node) error {
	var errs []error
	for _, p := range d.programs {
		errs = append(errs, d.startProgram(n, p))
	}
	return errors.Join(errs...)
}

// RestartProgram starts a program of a host again after the program has ended.
func (d *Deployment) RestartProgram(n *lab.Node, name string) error {
	for _, p := range d.programs {
		if p.name == name {
			return d.startProgram(n, p)
		}
	}
	return fmt.Errorf("the deployment has no %s", name)
}

func (d *Deployment) startProgram(n *lab.Node, p program) error {
	for _, name := range p.pidFiles {
		if err := os.Remove(nodeFile(n, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	begin := n.StartProgram
	if p.asRoot {
		begin = n.StartProgramAsRoot
	}
	pid, end, err := begin(p.name+".log", p.path, p.args(n)...)
	if err == nil {
		d.running[n][p.name] = runningProgram{pid, end}
	}
	return err
}

// EndProgram ends a program of a host with SIGTERM, as systemctl stop does.
func (d *Deployment) EndProgram(n *lab.Node, name string) error {
	p, runs := d.running[n][name]
	if !runs {
		return fmt.Errorf("no %s runs on %s", name, n.Name)
	}
	delete(d.running[n], name)
	return p.end()
}

// KillProgram sends SIGKILL to a program of a host.
func (d *Deployment) KillProgram(n *lab.Node, name string) error {
	if _, runs := d.running[n][name]; !runs {
		return fmt.Errorf("no %s runs on %s", name, n.Name)
	}
	d.killProcessGroup(n, name)
	return nil
}

// killProcessGroup kills a program and the processes that it started. Then it removes the program
// from the list of running programs.
func (d *Deployment) killProcessGroup(n *lab.Node, name string) {
	p := d.running[n][name]
	_ = syscall.Kill(-p.pid, syscall.SIGKILL)
	_ = p.end() // this waits until the process has ended
	delete(d.running[n], name)
}

func (d *Deployment) killAll(n *lab.Node) {
	for name := range d.running[n] {
		d.killProcessGroup(n, name)
	}
}

// KillHost simulates a power failure of a host.
func (d *Deployment) KillHost(n *lab.Node) error {
	d.lost.Store(n, true)
	err := n.UnplugNetwork() // cut the network first, so that no connection is closed properly
	d.killAll(n)
	err = errors.Join(err, n.KillHost())
	held, holds := n.HasAddress(VIP)
	if held {
		holds = n.RemoveAddress(VIP)
	}
	return errors.Join(err, holds)
}

// StartHost switches on a host after a power failure.
func (d *Deployment) StartHost(n *lab.Node) error {
	d.lost.Delete(n)
	return errors.Join(d.powerOn(n), d.startHostPrograms(n))
}

// CutOff drops all traffic of a host.
func (d *Deployment) CutOff(n *lab.Node) error {
	d.lost.Store(n, true)
	return n.DropTraffic(lab.Traffic{})
}

// Reconnect undoes CutOff.
func (d *Deployment) Reconnect(n *lab.Node) error {
	defer d.lost.Delete(n)
	return n.HealNetwork()
}

// LostHosts returns the hosts that are switched off or cut off. Any goroutine may call it.
func (d *Deployment) LostHosts() (lost []*lab.Node) {
	for _, n := range d.Nodes {
		if _, found := d.lost.Load(n); found {
			lost = append(lost, n)
		}
	}
	return lost
}

// Close ends the programs, but not the cluster. It may be called more than once.
func (d *Deployment) Close() {
	for _, n := range d.Nodes {
		d.killAll(n)
	}
}

func nodeFile(n *lab.Node, name string) string { return filepath.Join(n.Dir(), name) }
