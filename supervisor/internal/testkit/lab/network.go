// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
)

// ports are the ports of a node's servers.
type ports struct{ postgres, api, etcdClient, etcdPeer int }

func (p ports) asList() []int { return []int{p.postgres, p.api, p.etcdClient, p.etcdPeer} }

func (p ports) shiftedBy(by int) ports {
	return ports{p.postgres + by, p.api + by, p.etcdClient + by, p.etcdPeer + by}
}

// network is where the nodes live, and how the lab's own clients reach them.
type network interface {
	// open creates the network. close removes every trace of the network.
	open() error
	close() error
	// nodeAddress returns the address of the i-th node, counted from 0. subnet returns the network
	// that contains all nodes and clients.
	nodeAddress(i int) string
	subnet() string
	// nodeNamespace returns the network namespace of the i-th node. It is empty if the node has
	// none of its own.
	nodeNamespace(i int) string
	// dial connects as a client outside all nodes does.
	dial(ctx context.Context, network, address string) (net.Conn, error)
	// listen opens a TCP port outside all nodes that the nodes can reach.
	listen() (net.Listener, error)
}

// loopback gives the nodes the addresses 127.0.n.1, 127.0.n.2 and so on.
type loopback struct{ thirdByte int }

func (l *loopback) open() error              { return nil }
func (l *loopback) close() error             { return nil }
func (l *loopback) nodeAddress(i int) string { return fmt.Sprintf("127.0.%d.%d", l.thirdByte, i+1) }
func (l *loopback) subnet() string           { return "127.0.0.0/8" }
func (l *loopback) nodeNamespace(int) string { return "" }

func (l *loopback) dial(ctx context.Context, network, address string) (net.Conn, error) {
	var dialer net.Dialer
	return dialer.DialContext(ctx, network, address)
}

func (l *loopback) listen() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }

var errNoAddress = errors.New("no free loopback addresses: every candidate has something listening on the ports needed")

// freeLoopback finds loopback addresses on which nothing listens on the needed ports. It prefers
// the usual ports. If another program uses these ports on all addresses, it takes higher ones.
func freeLoopback(nodes int, usual ports) (*loopback, ports, error) {
	for _, shift := range []int{0, 10000, 20000, 30000} {
		candidate := usual.shiftedBy(shift)
		for third := 64; third < 128; third++ {
			l := &loopback{thirdByte: third}
			if l.hasFreePorts(nodes, candidate) {
				return l, candidate, nil
			}
		}
	}
	return nil, ports{}, errNoAddress
}

func (l *loopback) hasFreePorts(nodes int, p ports) bool {
	for i := range nodes {
		for _, port := range p.asList() {
			listener, err := net.Listen("tcp", net.JoinHostPort(l.nodeAddress(i), strconv.Itoa(port)))
			if err != nil {
				return false
			}
			listener.Close()
		}
	}
	return true
}

// Listen opens a TCP port for a server of the test that all nodes can reach.
func (c *Cluster) Listen() (net.Listener, error) { return c.network.listen() }
