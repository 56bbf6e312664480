// SPDX-License-Identifier: Apache-2.0

package listener

import (
	"crypto/tls"
	"errors"
	"net"
)

var errClosedByServer = errors.New("connection closed by the server")

// limitHandshake makes a TLS handshake wait for its turn, before the server computes anything for
// it. It returns an error if the server has closed the connection meanwhile.
func limitHandshake(hello *tls.ClientHelloInfo) error {
	g, ok := innermost(hello.Conn).(*limitedConn)
	if !ok {
		return nil
	}
	g.inHandshake.Store(true)
	g.takeTurn()
	if g.closed.Load() {
		return errClosedByServer
	}
	return nil
}

// innermost returns the connection that the listener accepted, without the layers around it.
func innermost(conn net.Conn) net.Conn {
	for {
		wrapped, ok := conn.(interface{ NetConn() net.Conn })
		if !ok {
			return conn
		}
		conn = wrapped.NetConn()
	}
}

// Read reads from the connection. While the server waits for the client's part of a handshake,
// other connections have the turn.
func (g *limitedConn) Read(b []byte) (int, error) {
	if !g.inHandshake.Load() {
		return g.Conn.Read(b)
	}
	g.endTurn()
	n, err := g.Conn.Read(b)
	g.takeTurn()
	return n, err
}

// takeTurn waits for the turn of this connection. A closed connection gives it back at once,
// because nothing else would end it.
func (g *limitedConn) takeTurn() {
	end := g.turns.Take()
	g.turn.Store(&end)
	if g.closed.Load() {
		g.endTurn()
	}
}

// endTurn ends the turn of this connection, if it has the turn.
func (g *limitedConn) endTurn() {
	if end := g.turn.Swap(nil); end != nil {
		(*end)()
	}
}

// endHandshake says that no more work of the handshake is left.
func (g *limitedConn) endHandshake() {
	g.inHandshake.Store(false)
	g.endTurn()
}
