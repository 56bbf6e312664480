// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// proxies run in front of the nodes' etcds and can delay their answers.
type proxies struct {
	mu        sync.Mutex
	listeners []net.Listener
	shortest  atomic.Int64
	longest   atomic.Int64
}

// DelayDCS delays each answer of an etcd by a random time between the two limits. It needs
// Options.Proxy.
func (c *Cluster) DelayDCS(shortest, longest time.Duration) {
	c.proxies.shortest.Store(int64(shortest))
	c.proxies.longest.Store(int64(longest))
}

func (n *Node) proxyPort() int { return n.ports.etcdClient + 10000 }

// startProxy starts the proxy in front of the node's etcd. It does nothing if the proxy runs
// already or if the options want no proxies.
func (n *Node) startProxy() error {
	if !n.cluster.options.Proxy || n.hasProxy {
		return nil
	}
	var listener net.Listener
	err := inNamespace(n.cluster.network.nodeNamespace(n.index), func() (err error) {
		listener, err = net.Listen("tcp", n.hostPort(n.proxyPort()))
		return err
	})
	if err != nil {
		return fmt.Errorf("proxy of %s: %w", n.Name, err)
	}
	n.hasProxy = true
	p := &n.cluster.proxies
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listeners = append(p.listeners, listener)
	go n.acceptConns(listener)
	return nil
}

func (n *Node) acceptConns(listener net.Listener) {
	for {
		near, err := listener.Accept()
		if err != nil {
			return // the listener was closed
		}
		go n.relayConn(near)
	}
}

// relayConn connects a client's connection with the node's etcd until one of the two connections
// ends.
func (n *Node) relayConn(near net.Conn) {
	defer near.Close()
	var far net.Conn
	err := inNamespace(n.cluster.network.nodeNamespace(n.index), func() (err error) {
		far, err = net.DialTimeout("tcp", n.Address+":"+strconv.Itoa(n.ports.etcdClient), time.Second)
		return err
	})
	if err != nil {
		return
	}
	defer far.Close()
	go func() {
		defer near.Close()
		n.cluster.proxies.copyLate(near, far)
	}()
	_, _ = io.Copy(far, near)
}

// chunk is data that arrived together, and the time when the proxy must forward the data.
type chunk struct {
	data []byte
	due  time.Time
}

// copyLate forwards what it reads, in the same order. It delays each chunk by a random time.
func (p *proxies) copyLate(to io.Writer, from io.Reader) {
	queue := make(chan chunk, 1024)
	go func() {
		defer close(queue)
		for {
			data := make([]byte, 32<<10)
			count, err := from.Read(data)
			if count > 0 {
				queue <- chunk{data[:count], time.Now().Add(p.randomDelay())}
			}
			if err != nil {
				return
			}
		}
	}()
	failed := false
	for c := range queue { // read the queue to its end even after an error, so that the reader can end
		<-time.After(time.Until(c.due))
		if !failed {
			_, err := to.Write(c.data)
			failed = err != nil
		}
	}
}

func (p *proxies) randomDelay() time.Duration {
	shortest, longest := p.shortest.Load(), p.longest.Load()
	if longest <= shortest {
		return time.Duration(shortest)
	}
	return time.Duration(shortest + rand.Int64N(longest-shortest))
}

func (p *proxies) close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var errs []error
	for _, l := range p.listeners {
		if err := l.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
