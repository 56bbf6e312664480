// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// KillSupervisor ends the supervisor with SIGKILL.
func (n *Node) KillSupervisor() error { return n.supervisor.kill() }

// FreezeSupervisor stops the supervisor with SIGSTOP. ThawSupervisor lets it continue.
func (n *Node) FreezeSupervisor() error { return n.supervisor.signal(syscall.SIGSTOP) }

// ThawSupervisor undoes FreezeSupervisor.
func (n *Node) ThawSupervisor() error { return n.supervisor.signal(syscall.SIGCONT) }

// ReloadSupervisor makes the supervisor read its configuration again.
func (n *Node) ReloadSupervisor() error { return n.supervisor.signal(syscall.SIGHUP) }

// TerminateSupervisor sends SIGTERM to the supervisor and waits until it has ended. It returns an
// error if that takes longer than the given time.
func (n *Node) TerminateSupervisor(patience time.Duration) error {
	if err := n.supervisor.signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-n.supervisor.done:
		return nil
	case <-time.After(patience):
		return fmt.Errorf("supervisor of %s still runs %s after SIGTERM", n.Name, patience)
	}
}

// KillEtcd ends the node's etcd with SIGKILL.
func (n *Node) KillEtcd() error { return n.etcd.kill() }

// FreezeEtcd stops the node's etcd with SIGSTOP. ThawEtcd lets it continue.
func (n *Node) FreezeEtcd() error { return n.etcd.signal(syscall.SIGSTOP) }

// ThawEtcd undoes FreezeEtcd.
func (n *Node) ThawEtcd() error { return n.etcd.signal(syscall.SIGCONT) }

// PostmasterPID returns the process id of the node's PostgreSQL.
func (n *Node) PostmasterPID() (int, error) {
	text, err := os.ReadFile(filepath.Join(n.DataDir(), "postmaster.pid"))
	if err != nil {
		return 0, err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	pid, err := strconv.Atoi(line)
	if err != nil {
		return 0, fmt.Errorf("postmaster.pid of %s: %w", n.Name, err)
	}
	if cwd, _ := os.Readlink(procPath(pid, "cwd")); cwd != n.DataDir() {
		return 0, fmt.Errorf("postmaster of %s: %w", n.Name, errNotRunning)
	}
	return pid, nil
}

// SignalPostmaster sends a signal to the postmaster, but not to its children.
func (n *Node) SignalPostmaster(sig syscall.Signal) error {
	pid, err := n.PostmasterPID()
	if err != nil {
		return err
	}
	return syscall.Kill(pid, sig)
}

// KillPostmaster ends the postmaster with SIGKILL.
func (n *Node) KillPostmaster() error { return n.SignalPostmaster(syscall.SIGKILL) }

// SignalPostgres sends a signal to the postmaster and all its children.
func (n *Node) SignalPostgres(sig syscall.Signal) error {
	found := n.findProcesses(func(p Process) bool { return p.Program == "postgres" })
	if len(found) == 0 {
		return fmt.Errorf("postgres of %s: %w", n.Name, errNotRunning)
	}
	signalAll(found, sig)
	return nil
}

// SignalPlugin sends a signal to the process of a plugin, such as "etcd".
func (n *Node) SignalPlugin(name string, sig syscall.Signal) error {
	found := n.findProcesses(func(p Process) bool { return p.Program == "pgvigil-plugin-"+name })
	if len(found) == 0 {
		return fmt.Errorf("plugin %s of %s: %w", name, n.Name, errNotRunning)
	}
	signalAll(found, sig)
	return nil
}

// KillPlugin ends a plugin with SIGKILL.
func (n *Node) KillPlugin(name string) error { return n.SignalPlugin(name, syscall.SIGKILL) }

// SignalLauncher sends a signal to the launcher, which is the parent of PostgreSQL.
func (n *Node) SignalLauncher(sig syscall.Signal) error {
	if n.isVirtual() {
		return n.machine.SignalProgram("pgvigil-launcher", sig)
	}
	found := n.findProcesses(func(p Process) bool { return p.Program == "pgvigil-launcher" })
	if len(found) == 0 {
		return fmt.Errorf("launcher of %s: %w", n.Name, errNotRunning)
	}
	signalAll(found, sig)
	return nil
}

// FreezeHost stops every process of the node with SIGSTOP. ThawHost lets them continue.
func (n *Node) FreezeHost() { signalAll(n.Processes(), syscall.SIGSTOP) }

// ThawHost undoes FreezeHost.
func (n *Node) ThawHost() { signalAll(n.Processes(), syscall.SIGCONT) }

// KillHost simulates a power failure. It takes the network away first, so that no connection is
// closed properly. Then it sends SIGKILL to every process. On loopback addresses there is no
// network to take away, so the other nodes see their connections reset.
func (n *Node) KillHost() error {
	if _, ok := n.cluster.network.(*namespaces); ok {
		if err := n.UnplugNetwork(); err != nil {
			return err
		}
		if err := n.DropTraffic(Traffic{}); err != nil && !errors.Is(err, errVirtual) {
			return err
		}
	}
	return n.killAll()
}

func (n *Node) findProcesses(want func(Process) bool) []Process {
	var found []Process
	for _, p := range n.Processes() {
		if want(p) {
			found = append(found, p)
		}
	}
	return found
}

// killAll sends SIGKILL to all processes of the node until none is left.
func (n *Node) killAll() error {
	deadline := time.Now().Add(time.Minute)
	for {
		left := n.Processes()
		if len(left) == 0 {
			return errors.Join(n.supervisor.kill(), n.etcd.kill())
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("process %d (%s) of %s outlived SIGKILL by a minute", left[0].PID, left[0].Title, n.Name)
		}
		signalAll(left, syscall.SIGKILL)
		<-time.After(5 * time.Millisecond)
	}
}

// PluginPID returns the process id of a plugin, or 0 if the plugin does not run.
func (n *Node) PluginPID(name string) int {
	found := n.findProcesses(func(p Process) bool { return p.Program == "pgvigil-plugin-"+name })
	if len(found) == 0 {
		return 0
	}
	return found[len(found)-1].PID
}
