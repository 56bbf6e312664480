// SPDX-License-Identifier: Apache-2.0

package listener

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Limits for the connections of the REST interface. A supervisor without free file descriptors can
// neither store its state nor take part in an election.
const (
	maxConnections           = 1000
	maxConnectionsPerAddress = 200 // the default of Consul's limits.http_max_conns_per_client
)

// connLimiter is a listener that limits how many connections are open, in total and from one
// address. When a limit is reached, it closes the connection on which nothing has begun or ended
// for the longest time, and accepts the new connection.
//
// Health checks take milliseconds. So they get through even if somebody fills all connections with
// requests that never end.
type connLimiter struct {
	net.Listener
	total, perAddress int
	turns             *Turns
	log               *slog.Logger

	mu     sync.Mutex
	conns  map[*limitedConn]struct{}
	warned time.Time
}

// limitedConn is a connection that connLimiter counts.
type limitedConn struct {
	net.Conn
	from netip.Addr
	// changedAt is when the connection was opened, or when a request last began or ended.
	changedAt time.Time
	release   func()
	// closed is true if the server has closed the connection, also to make room for another one.
	closed atomic.Bool
	// turns is shared by all connections. turn ends the turn of this connection if it has the turn.
	turns       *Turns
	turn        atomic.Pointer[func()]
	inHandshake atomic.Bool
}

// newConnLimiter returns a listener that uses at most a quarter of the file descriptors that the
// process may open. The rest is for everything else.
func newConnLimiter(l net.Listener, t *Turns, log *slog.Logger) *connLimiter {
	a := &connLimiter{
		Listener:   l,
		total:      maxConnections,
		perAddress: maxConnectionsPerAddress,
		turns:      t,
		log:        log,
		conns:      map[*limitedConn]struct{}{},
	}
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err == nil && limit.Cur/4 < maxConnections {
		a.total = int(limit.Cur / 4)
	}
	a.perAddress = min(a.perAddress, max(a.total/2, 1))
	return a
}

// Accept returns the next connection.
func (a *connLimiter) Accept() (net.Conn, error) {
	conn, err := a.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return a.addConn(conn), nil
}

// addConn counts a connection. It closes another connection if there are too many.
func (a *connLimiter) addConn(conn net.Conn) *limitedConn {
	g := &limitedConn{Conn: conn, from: HostOf(conn.RemoteAddr().String()), changedAt: time.Now(), turns: a.turns}
	g.release = sync.OnceFunc(func() { a.removeConn(g) })
	a.mu.Lock()
	defer a.mu.Unlock()
	same := func(other *limitedConn) bool { return other.from == g.from }
	all := func(*limitedConn) bool { return true }
	a.makeRoom(a.perAddress, same)
	a.makeRoom(a.total, all)
	a.conns[g] = struct{}{}
	return g
}

// makeRoom closes a connection of a kind if the limit for that kind is reached.
func (a *connLimiter) makeRoom(limit int, kind func(*limitedConn) bool) {
	count := 0
	var oldest *limitedConn
	for g := range a.conns {
		if !kind(g) {
			continue
		}
		count++
		if oldest == nil || g.changedAt.Before(oldest.changedAt) {
			oldest = g
		}
	}
	if count < limit || oldest == nil {
		return
	}
	a.warnLimitReached(limit)
	delete(a.conns, oldest)
	oldest.closed.Store(true)
	_ = oldest.Conn.Close()
}

// warnLimitReached logs that a limit is reached, at most once a minute.
func (a *connLimiter) warnLimitReached(limit int) {
	if time.Since(a.warned) < time.Minute {
		return
	}
	a.warned = time.Now()
	a.log.Warn("the REST interface has as many connections as it allows, and closes some", "limit", limit)
}

func (a *connLimiter) removeConn(g *limitedConn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.conns, g)
}

// trackState records when a request begins or ends. http.Server calls it when the state of a
// connection changes.
func (a *connLimiter) trackState(conn net.Conn, state http.ConnState) {
	g, ok := innermost(conn).(*limitedConn)
	if !ok {
		return
	}
	if state == http.StateActive || state == http.StateIdle {
		g.endHandshake()
		a.mu.Lock()
		defer a.mu.Unlock()
		g.changedAt = time.Now()
	}
}

// Close closes the connection and makes room for another connection.
func (g *limitedConn) Close() error {
	g.closed.Store(true)
	g.endTurn()
	g.release()
	return g.Conn.Close()
}

// HostOf returns the address in "address:port" without its IPv6 zone. It returns the zero value if
// there is no address. A host can use all IPv6 addresses of its network, so these count as one.
func HostOf(address string) netip.Addr {
	a, err := netip.ParseAddrPort(address)
	if err != nil {
		return netip.Addr{}
	}
	host := a.Addr().Unmap().WithZone("")
	if host.Is6() && host.IsGlobalUnicast() {
		network, _ := host.Prefix(64) // this fails only for an impossible length
		return network.Addr()
	}
	return host
}
