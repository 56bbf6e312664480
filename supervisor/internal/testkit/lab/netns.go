// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// namespaces puts every node into a network namespace of its own. One more namespace contains a
// bridge that connects the nodes, and another one contains the clients. The machine's own network
// does not change.
type namespaces struct {
	prefix string
	nodes  int
	// virtual is how many of the nodes are virtual machines. These are the last nodes. Each of them
	// has a tap device on the bridge.
	virtual int
}

func newNamespaces(nodes, virtual int) *namespaces {
	prefix := fmt.Sprintf("pgv-%d-%s-", os.Getpid(), strings.ToLower(rand.Text()[:6]))
	return &namespaces{prefix: prefix, nodes: nodes, virtual: virtual}
}

// CheckNamespaceSupport returns an error if nodes in network namespaces are not possible here. The
// error says what is missing.
func CheckNamespaceSupport() error {
	if os.Geteuid() != 0 {
		return errors.New("nodes in network namespaces need root")
	}
	for _, program := range []string{"ip", "nft"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("nodes in network namespaces need %s: %w", program, err)
		}
	}
	n := &namespaces{prefix: fmt.Sprintf("pgv-%d-probe-", os.Getpid()), nodes: 1}
	err := errors.Join(n.open(), n.dropTraffic(0, Traffic{}), n.close())
	if err != nil {
		return fmt.Errorf("this machine cannot do network namespaces with nftables: %w", err)
	}
	return nil
}

// clientAddress is the address of the clients' namespace.
const clientAddress = "10.99.0.254"

func (n *namespaces) nodeAddress(i int) string { return fmt.Sprintf("10.99.0.%d", i+1) }
func (n *namespaces) subnet() string           { return "10.99.0.0/24" }
func (n *namespaces) switchNamespace() string  { return n.prefix + "switch" }
func (n *namespaces) clientNamespace() string  { return n.prefix + "clients" }
func (n *namespaces) bridgePort(i int) string  { return fmt.Sprintf("port%d", i+1) }
func (n *namespaces) isVirtual(i int) bool     { return i >= n.nodes-n.virtual }

// nodeNamespace returns the namespace of a node. For a virtual machine this is the namespace with
// its tap device. The rest of its network is inside the machine.
func (n *namespaces) nodeNamespace(i int) string {
	if n.isVirtual(i) {
		return n.switchNamespace()
	}
	return fmt.Sprintf("%snode%d", n.prefix, i+1)
}

func (n *namespaces) open() error {
	if err := n.openHub(); err != nil {
		return errors.Join(err, n.close())
	}
	for i := range n.nodes {
		if err := n.connectNode(i); err != nil {
			return errors.Join(err, n.close())
		}
	}
	if err := n.addNamespace(n.clientNamespace(), "clients", clientAddress); err != nil {
		return errors.Join(err, n.close())
	}
	return nil
}

func (n *namespaces) openHub() error {
	return runCommands(
		"ip netns add "+n.switchNamespace(),
		"ip -n "+n.switchNamespace()+" link add br0 type bridge",
		"ip -n "+n.switchNamespace()+" link set br0 up",
	)
}

// connectNode connects a node to the bridge.
func (n *namespaces) connectNode(i int) error {
	if !n.isVirtual(i) {
		return n.addNamespace(n.nodeNamespace(i), n.bridgePort(i), n.nodeAddress(i))
	}
	return runCommands(
		"ip -n "+n.switchNamespace()+" tuntap add "+n.bridgePort(i)+" mode tap",
		"ip -n "+n.switchNamespace()+" link set "+n.bridgePort(i)+" master br0 up",
	)
}

func (n *namespaces) addNamespace(namespace, port, address string) error {
	return runCommands(
		"ip netns add "+namespace,
		"ip -n "+namespace+" link set lo up",
		"ip -n "+n.switchNamespace()+" link add "+port+" type veth peer name eth0 netns "+namespace,
		"ip -n "+n.switchNamespace()+" link set "+port+" master br0 up",
		"ip -n "+namespace+" address add "+address+"/24 dev eth0",
		"ip -n "+namespace+" link set eth0 up",
	)
}

// close removes the namespaces. The kernel then removes their links, addresses and packet filters.
func (n *namespaces) close() error {
	var errs []error
	for _, path := range n.namespacePaths() {
		errs = append(errs, deleteNamespace(path))
	}
	return errors.Join(errs...)
}

// deleteNamespace deletes a network namespace. Another lab may delete the same leftover at the same
// time, so a namespace that is already gone is no error.
func deleteNamespace(path string) error {
	err := runCommands("ip netns delete " + filepath.Base(path))
	if _, gone := os.Stat(path); os.IsNotExist(gone) {
		return nil
	}
	return err
}

func (n *namespaces) namespacePaths() []string {
	paths, err := filepath.Glob("/run/netns/" + n.prefix + "*")
	if err != nil {
		return nil
	}
	return paths
}

func (n *namespaces) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return DialFrom(n.clientNamespace())(ctx, network, address)
}

func (n *namespaces) listen() (listener net.Listener, err error) {
	err = inNamespace(n.clientNamespace(), func() (err error) {
		listener, err = net.Listen("tcp", net.JoinHostPort(clientAddress, "0"))
		return err
	})
	return listener, err
}

// DialFrom returns a function that connects as a program in the given network namespace does.
func DialFrom(namespace string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = inNamespace(namespace, func() (err error) {
			var dialer net.Dialer
			conn, err = dialer.DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
}

// inNamespace runs f on a thread that has moved into a network namespace. Sockets that f creates
// and processes that f starts belong to that namespace. If the name is empty, f runs in the present
// namespace.
func inNamespace(name string, f func() error) error {
	if name == "" {
		return f()
	}
	done := make(chan error, 1)
	go func() {
		// The thread stays locked, so it ends with this goroutine.
		runtime.LockOSThread()
		done <- enterNamespace(name, f)
	}()
	return <-done
}

func enterNamespace(name string, f func() error) error {
	handle, err := os.Open("/run/netns/" + name)
	if err != nil {
		return err
	}
	defer handle.Close()
	if err := unix.Setns(int(handle.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter network namespace %s: %w", name, err)
	}
	return f()
}

// runCommands runs commands until one fails. Single spaces separate the words of a command.
func runCommands(lines ...string) error {
	for _, line := range lines {
		words := strings.Split(line, " ")
		if output, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", line, err, strings.TrimSpace(string(output)))
		}
	}
	return nil
}
