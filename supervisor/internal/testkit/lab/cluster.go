// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/account"
)

// Cluster is a set of nodes. Several goroutines may call its methods and those of its nodes. But
// only one of them at a time may inject faults into the same node.
type Cluster struct {
	// Nodes are sorted by name.
	Nodes []*Node
	// Dir contains all files of the cluster.
	Dir string
	// JoinSecrets are used if the nodes have certificates. The nodes begin with the first secret.
	// The lab's clients trust both, so that a test can replace the first secret by the second one.
	JoinSecrets [2]string

	options     Options
	processUser account.Account
	network     network
	pgBin       string
	password    string
	ports       ports
	client      *http.Client
	// clientTLS is how the lab's clients use TLS. It is nil if the nodes have no certificates.
	clientTLS *tls.Config
	proxies   proxies
	ownsDir   bool
}

// New creates the directories, the configurations and the network of a cluster. It starts nothing.
// The caller must call Close.
func New(options Options) (*Cluster, error) {
	if err := options.setDefaults(); err != nil {
		return nil, err
	}
	id, err := account.Find()
	if err != nil {
		return nil, err
	}
	pgBin, err := filepath.EvalSymlinks(options.PGBin)
	if err != nil {
		return nil, err
	}
	c := &Cluster{
		options:     options,
		processUser: id,
		pgBin:       pgBin,
		password:    strings.ToLower(rand.Text()),
		JoinSecrets: [2]string{rand.Text(), rand.Text()},
		Dir:         options.Dir,
	}
	if err := c.chooseNetwork(); err != nil {
		return nil, err
	}
	if err := c.createHosts(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// chooseNetwork selects the kind of network and the ports.
func (c *Cluster) chooseNetwork() (err error) {
	usual := ports{postgres: 5432, api: 8008, etcdClient: 2379, etcdPeer: 2380}
	if c.options.Netns {
		c.network, c.ports = newNamespaces(c.options.Nodes, c.options.VirtualNodes), usual
		return nil
	}
	c.network, c.ports, err = freeLoopback(c.options.Nodes, usual)
	return err
}

// createHosts creates the network and the nodes with their directories.
func (c *Cluster) createHosts() error {
	if err := removeLeftovers(); err != nil {
		return err
	}
	if err := c.makeDir(); err != nil {
		return err
	}
	if err := c.makeClient(); err != nil {
		return err
	}
	if err := c.network.open(); err != nil {
		return err
	}
	for i := range c.options.Nodes {
		c.Nodes = append(c.Nodes, newNode(c, i))
	}
	for _, n := range c.Nodes {
		if err := n.createFiles(); err != nil {
			return fmt.Errorf("directories of %s: %w", n.Name, err)
		}
	}
	return nil
}

func (c *Cluster) makeDir() (err error) {
	if c.Dir == "" {
		c.ownsDir = true
		if c.Dir, err = NewDir(); err != nil {
			return err
		}
	}
	if c.Dir, err = filepath.Abs(c.Dir); err != nil {
		return err
	}
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return err
	}
	return os.Chmod(c.Dir, 0o755)
}

// Start starts all nodes and returns when their processes run. Use WaitHealthy to wait until the
// nodes form a cluster.
func (c *Cluster) Start(ctx context.Context) error {
	if err := c.startMachines(ctx); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		if err := errors.Join(n.StartEtcd(), n.startProxy()); err != nil {
			return err
		}
	}
	for _, n := range c.Nodes {
		if err := n.StartSupervisor(); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// BringUp starts all nodes, waits until they form a healthy cluster, and prepares the cluster for
// the workload.
func (c *Cluster) BringUp(ctx context.Context) error {
	if err := c.Start(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for _, n := range c.Nodes {
		go n.cancelIfProcessEnds(ctx, cancel)
	}
	if err := c.WaitHealthy(ctx); err != nil {
		return err
	}
	return c.CreateLabRole(ctx)
}

// cancelIfProcessEnds cancels the start of the cluster if a process of the node ends. On an
// emulated host, plugins may start so slowly that the supervisor gives up. There the supervisor is
// started again a few times, as systemd does.
func (n *Node) cancelIfProcessEnds(ctx context.Context, cancel context.CancelCauseFunc) {
	for starts := 1; ; starts++ {
		select {
		case <-ctx.Done():
			return
		case <-n.etcd.done:
			cancel(fmt.Errorf("etcd of %s ended (%v): %s", n.Name, n.etcd.err, lastLine(n.EtcdLog())))
			return
		case <-n.supervisor.done:
		}
		if n.isVirtual() && starts < 5 && n.StartSupervisor() == nil {
			continue
		}
		cancel(fmt.Errorf("supervisor of %s ended (%v): %s", n.Name, n.supervisor.err, lastLine(n.SupervisorLog())))
		return
	}
}

func lastLine(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return lines[len(lines)-1]
}

// PGBin returns the directory of PostgreSQL's programs.
func (c *Cluster) PGBin() string { return c.pgBin }

// ProgramPath returns the path of one of pgvigil's programs.
func (c *Cluster) ProgramPath(name string) string { return filepath.Join(c.options.Bin, name) }

// Node returns the node with the given name, or nil if there is none.
func (c *Cluster) Node(name string) *Node {
	for _, n := range c.Nodes {
		if n.Name == name {
			return n
		}
	}
	return nil
}

// OtherNodes returns all nodes except the given one.
func (c *Cluster) OtherNodes(one *Node) []*Node {
	var others []*Node
	for _, n := range c.Nodes {
		if n != one {
			others = append(others, n)
		}
	}
	return others
}

func (c *Cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return c.network.dial(ctx, network, address)
}

// Close ends every process of the cluster and removes its network. It also removes the directory,
// unless the caller chose the directory or asked to keep it. Close may be called more than once.
func (c *Cluster) Close() error {
	var errs []error
	for _, n := range c.Nodes {
		errs = append(errs, n.tearDown())
	}
	errs = append(errs, c.proxies.close(), c.network.close())
	if c.client != nil {
		c.client.CloseIdleConnections()
	}
	if c.ownsDir && !c.options.Keep {
		errs = append(errs, os.RemoveAll(c.Dir))
	}
	return errors.Join(errs...)
}

// pollUntilOK calls f ten times a second until f returns nil or the context ends. If the context
// ends, the error contains the last error of f. The work of f, such as connecting to PostgreSQL,
// slows down the cluster that it waits for.
func (c *Cluster) pollUntilOK(ctx context.Context, what string, f func(context.Context) error) error {
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	var last error
	for {
		// One attempt asks several servers one after the other. On a busy machine that takes some
		// seconds.
		try, cancel := context.WithTimeout(ctx, 10*c.healthCheckTimeout())
		err := f(try)
		cancel()
		if err == nil {
			return nil
		}
		if ctx.Err() == nil || last == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: %w: %w", what, context.Cause(ctx), last)
		case <-ticker.C:
		}
	}
}
