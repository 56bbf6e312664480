// SPDX-License-Identifier: Apache-2.0

package listener

import (
	"crypto/tls"
	"net"
	"sync"
	"time"
)

// mixedListener is a listener that accepts HTTPS and HTTP at the same port. The first byte that a
// client sends shows which protocol the client uses. The handler limits what HTTP may do.
type mixedListener struct {
	net.Listener
	config *tls.Config
	// patience is how long a client may take to send its first byte.
	patience time.Duration

	ready  chan net.Conn
	failed chan error
	ended  chan struct{}
	end    func()
}

// tlsHandshake is the first byte of every TLS connection (RFC 8446, 5.1). No HTTP request begins
// with this byte.
const tlsHandshake = 0x16

func newMixedListener(l net.Listener, config *tls.Config, patience time.Duration) *mixedListener {
	m := &mixedListener{
		Listener: l, config: config, patience: patience,
		ready: make(chan net.Conn), failed: make(chan error), ended: make(chan struct{}),
	}
	m.end = sync.OnceFunc(func() { close(m.ended) })
	go m.acceptConnections()
	return m
}

// acceptConnections accepts connections until Close. It passes errors on to Accept, whose caller
// decides whether to go on. For example, a lack of file descriptors may pass.
func (m *mixedListener) acceptConnections() {
	for {
		conn, err := m.Listener.Accept()
		if err == nil {
			go m.detectProtocol(conn)
			continue
		}
		select {
		case m.failed <- err:
		case <-m.ended:
			return
		}
	}
}

// detectProtocol waits for the first byte of a connection. Then it passes the connection to Accept,
// with TLS if the client uses TLS.
func (m *mixedListener) detectProtocol(conn net.Conn) {
	first := make([]byte, 1)
	_ = conn.SetReadDeadline(time.Now().Add(m.patience))
	if _, err := conn.Read(first); err != nil {
		_ = conn.Close()
		return
	}
	_ = conn.SetReadDeadline(time.Time{})
	var out net.Conn = &prefixedConn{Conn: conn, first: first}
	if first[0] == tlsHandshake {
		out = tls.Server(out, m.config)
	}
	select {
	case m.ready <- out:
	case <-m.ended:
		_ = conn.Close()
	}
}

// Accept returns the next connection on which the client has sent something.
func (m *mixedListener) Accept() (net.Conn, error) {
	select {
	case conn := <-m.ready:
		return conn, nil
	case err := <-m.failed:
		return nil, err
	case <-m.ended:
		return nil, net.ErrClosed
	}
}

// Close stops listening.
func (m *mixedListener) Close() error {
	m.end()
	return m.Listener.Close()
}

// prefixedConn is a connection whose first byte was already read. Its Read returns this byte again.
type prefixedConn struct {
	net.Conn
	first []byte
}

func (b *prefixedConn) Read(p []byte) (int, error) {
	if len(b.first) == 0 || len(p) == 0 {
		return b.Conn.Read(p)
	}
	p[0], b.first = b.first[0], nil
	return 1, nil
}

// NetConn returns the connection inside, like the method of tls.Conn with this name.
func (b *prefixedConn) NetConn() net.Conn { return b.Conn }
