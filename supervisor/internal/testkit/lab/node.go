// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Node is one host of the cluster. It runs a supervisor, plugins, a member of the embedded etcd,
// and PostgreSQL.
type Node struct {
	// Name is the name of the member. Address is its IP address.
	Name, Address string
	// Env is added to the environment of the node's processes when they are started.
	Env []string
	// Confine, if it is set, runs on the thread that starts a process of the node, so that the
	// process inherits its restrictions. It needs Netns: only then is that thread not used again.
	Confine func() error

	cluster          *Cluster
	index            int
	dir              string
	ports            ports
	supervisor, etcd *process
	// machine is the virtual machine that is the node's host. It is nil if the host is not virtual
	// or was never switched on.
	machine Machine
	// hasOwnDisk says that the data directory is on a disk of its own.
	hasOwnDisk bool
	// hasProxy says that a proxy runs in front of the etcd.
	hasProxy bool
}

func newNode(c *Cluster, i int) *Node {
	name := "node" + strconv.Itoa(i+1)
	return &Node{
		Name: name, Address: c.network.nodeAddress(i),
		cluster: c, index: i, dir: filepath.Join(c.Dir, name), ports: c.ports,
	}
}

func (n *Node) path(parts ...string) string {
	return filepath.Join(append([]string{n.dir}, parts...)...)
}

// SocketDir returns the directory of PostgreSQL's Unix socket.
func (n *Node) SocketDir() string { return n.path("sock") }

// Dir returns the directory that contains all files of the node.
func (n *Node) Dir() string { return n.dir }

// DataDir returns PostgreSQL's data directory.
func (n *Node) DataDir() string { return n.path("disk", "data") }

// ConfigFile returns the path of the supervisor's configuration.
func (n *Node) ConfigFile() string { return n.path("pgvigil.hcl") }

// SupervisorLog returns the path of the file with the supervisor's output.
func (n *Node) SupervisorLog() string { return n.path("log", "pgvigild.log") }

// EtcdLog returns the path of the file with the output of the node's etcd.
func (n *Node) EtcdLog() string { return n.path("log", "etcd.log") }

// APIAddress returns host:port of the supervisor's REST interface.
func (n *Node) APIAddress() string { return n.hostPort(n.ports.api) }

// PostgresAddress returns host:port of PostgreSQL.
func (n *Node) PostgresAddress() string { return n.hostPort(n.ports.postgres) }

// EtcdClientURL returns the URL at which clients reach the node's etcd.
func (n *Node) EtcdClientURL() string { return n.httpURL(n.ports.etcdClient) }

// EtcdPeerURL returns the URL at which other members of the etcd cluster reach the node's etcd.
func (n *Node) EtcdPeerURL() string { return n.httpURL(n.ports.etcdPeer) }

func (n *Node) hostPort(port int) string { return net.JoinHostPort(n.Address, strconv.Itoa(port)) }

// isVirtual reports whether the node is a virtual machine. The files of such a node are inside the
// machine, except its configuration and logs.
func (n *Node) isVirtual() bool {
	virtual := n.cluster.options.VirtualNodes
	return virtual > 0 && n.index >= n.cluster.options.Nodes-virtual
}

// createFiles creates the node's directories and its configuration.
func (n *Node) createFiles() error {
	if err := n.cluster.processUser.Mkdir(n.dir, 0o755); err != nil {
		return err
	}
	for _, dir := range []string{"log", "run", "state", "sock", "disk"} {
		if err := n.cluster.processUser.Mkdir(n.path(dir), 0o755); err != nil {
			return err
		}
	}
	if n.cluster.hasCertificates() {
		if err := n.WriteFile(n.path("cluster.secret"), n.cluster.JoinSecrets[0]); err != nil {
			return err
		}
	}
	return n.WriteConfig(n.DefaultConfig())
}

// RunPgvigil runs the command pgvigil with the node's configuration, in the network of the clients.
// It returns what the command prints.
func (n *Node) RunPgvigil(args ...string) (string, error) {
	var out []byte
	args = append(args, "--config", n.ConfigFile())
	err := n.cluster.AsClient(func() (err error) {
		out, err = exec.Command(n.programPath("pgvigil"), args...).Output()
		return err
	})
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(exit.Stderr)))
	}
	if err != nil {
		return "", fmt.Errorf("pgvigil %s: %w", strings.Join(args, " "), err)
	}
	return string(out), nil
}

// WriteConfig replaces the text of the node's configuration file. The text takes effect at the next
// start or reload.
func (n *Node) WriteConfig(text string) error {
	return n.cluster.processUser.WriteFile(n.ConfigFile(), text)
}

// StartEtcd starts the node's member of the embedded etcd if it does not run.
func (n *Node) StartEtcd() (err error) {
	if n.etcd.isRunning() {
		return nil
	}
	n.etcd, err = n.startProcess("etcd.log", n.programPath("pgvigil"), "dcs", "serve", "--config", n.ConfigFile())
	return err
}

// StartSupervisor starts the node's supervisor if it does not run.
func (n *Node) StartSupervisor() (err error) {
	if n.supervisor.isRunning() {
		return nil
	}
	n.supervisor, err = n.startProcess("pgvigild.log", n.programPath("pgvigild"), "--config", n.ConfigFile())
	return err
}

// StartHost switches the node on. It restores the node's network and starts its etcd and its
// supervisor.
func (n *Node) StartHost() error {
	if _, ok := n.cluster.network.(*namespaces); ok {
		if err := n.HealNetwork(); err != nil {
			return err
		}
	}
	if err := n.startMachine(context.Background()); err != nil {
		return err
	}
	return errors.Join(n.StartEtcd(), n.StartSupervisor())
}

// SupervisorPID returns the process id of the supervisor, or 0 if the supervisor does not run.
func (n *Node) SupervisorPID() int { return n.supervisor.runningPID() }

// EtcdPID returns the process id of the node's etcd, or 0 if the etcd does not run.
func (n *Node) EtcdPID() int { return n.etcd.runningPID() }

func (p *process) runningPID() int {
	if !p.isRunning() {
		return 0
	}
	return p.pid
}

// SupervisorDone returns a channel that is closed when the supervisor that was started last has
// ended.
func (n *Node) SupervisorDone() (<-chan struct{}, error) {
	if n.supervisor == nil {
		return nil, fmt.Errorf("supervisor of %s was never started", n.Name)
	}
	return n.supervisor.done, nil
}

func (n *Node) programPath(name string) string { return n.cluster.ProgramPath(name) }

// WriteFile writes a file that belongs to the user of the node's processes.
func (n *Node) WriteFile(path, text string) error { return n.cluster.processUser.WriteFile(path, text) }

// PostgresLog returns the path of the file with PostgreSQL's output.
func (n *Node) PostgresLog() string { return n.path("log", "postgresql.log") }

// StartProgram starts another program on the node's host, as the user of the node's processes. It
// appends the program's output to the named log. The returned function ends the program with
// SIGTERM. If that takes more than ten seconds, the function uses SIGKILL.
func (n *Node) StartProgram(logName, program string, args ...string) (pid int, end func() error, err error) {
	p, err := n.startProcess(logName, program, args...)
	if err != nil {
		return 0, nil, err
	}
	return p.pid, func() error { return p.stopOrKill(10 * time.Second) }, nil
}

// StartProgramAsRoot is like StartProgram, but runs the program as the caller's user. It does not
// work for virtual machines.
func (n *Node) StartProgramAsRoot(logName, program string, args ...string) (pid int, end func() error, err error) {
	p, err := n.startProcessAs(nil, logName, program, args...)
	if err != nil {
		return 0, nil, err
	}
	return p.pid, func() error { return p.stopOrKill(10 * time.Second) }, nil
}

// HasAddress reports whether the node's host has an additional address, such as "10.99.0.100".
func (n *Node) HasAddress(address string) (held bool, err error) {
	err = n.OnHost(func() error {
		all, err := net.InterfaceAddrs()
		held = slices.ContainsFunc(all, func(a net.Addr) bool { return strings.HasPrefix(a.String(), address+"/") })
		return err
	})
	return held, err
}

// RemoveAddress removes an address from the node's host. A real power failure would have removed
// this address too.
func (n *Node) RemoveAddress(address string) error {
	return n.OnHost(func() error { return runCommands("ip address del " + address + "/24 dev eth0") })
}

// Dial connects to an address as a client outside all nodes does.
func (n *Node) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.cluster.dial(ctx, "tcp", address)
}

// AsClient runs f in the network of the clients, on a thread of its own. So f can open connections
// itself, as a client outside all nodes does. This is faster than Dial, which has to enter that
// network for every connection.
func (c *Cluster) AsClient(f func() error) error {
	if n, ok := c.network.(*namespaces); ok {
		return inNamespace(n.clientNamespace(), f)
	}
	return f()
}
