// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// closeAfter is how long a host keeps its sockets if no other host has taken the address. The
	// connections survive if the address comes back in this time.
	closeAfter = 500 * time.Millisecond
	// dialTimeout is shorter than the second after which TCP repeats a lost SYN.
	dialTimeout = 300 * time.Millisecond
	// The pause between two attempts to reach the holder doubles from firstPause to longestPause.
	firstPause   = 10 * time.Millisecond
	longestPause = 500 * time.Millisecond
	// complainAfter is how long a follower tries to reach the holder before it logs a warning.
	complainAfter = 10 * time.Second
)

// follow closes the sockets that this host still has at the address. Then it learns the connections
// of the holder until the context ends.
func (h *Helper) follow(ctx context.Context) {
	h.holds.Store(false)
	h.count.Store(int64(len(h.known)))
	closeSockets := sync.OnceValue(h.closeOwnSockets)
	timerDone := make(chan struct{})
	timer := time.AfterFunc(closeAfter, func() {
		closeSockets()
		close(timerDone)
	})
	// The closed connections need a tickle from the next holder, which may be this host.
	rememberClosed := sync.OnceFunc(func() {
		for _, s := range closeSockets() {
			h.known.add(s.connection, h.known[s.connection])
		}
	})
	defer func() {
		if !timer.Stop() {
			<-timerDone
			rememberClosed()
		}
	}()
	if h.Secrets == nil {
		<-ctx.Done()
		return
	}
	pause, since, complained := firstPause, time.Now(), false
	for {
		err := h.followHolder(ctx, rememberClosed)
		if h.linked.Swap(false) {
			pause, since, complained = firstPause, time.Now(), false
		}
		if !complained && time.Since(since) > complainAfter && ctx.Err() == nil {
			complained = true
			h.Log.Warn("the holder of the address does not tell its connections", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
			pause = min(2*pause, longestPause)
		}
	}
}

// closeOwnSockets closes the sockets at the address, unless this host has the address again. It
// returns these sockets.
func (h *Helper) closeOwnSockets() []socket {
	sockets, err := listSockets(h.Address, openStates)
	if err == nil && len(sockets) == 0 {
		return nil
	}
	// This check comes after the list, so that the list cannot have a socket of a later time.
	holds, unknown := hasAddress(h.Address)
	if holds {
		return nil
	}
	if err = errors.Join(err, unknown); err == nil {
		err = destroySockets(sockets)
	}
	if err != nil {
		h.Log.Warn("sockets at the lost address stay open", "error", err)
	} else {
		h.Log.Info("closed the sockets at the lost address", "sockets", len(sockets))
	}
	return sockets
}

// followHolder hands over what this host knows, and then learns from the holder until the link
// breaks. It calls holderFound when another host has proven that it has the address.
func (h *Helper) followHolder(ctx context.Context, holderFound func()) error {
	dialer := net.Dialer{Timeout: dialTimeout, KeepAliveConfig: linkKeepAlive}
	conn, err := dialer.DialTCP(ctx, "tcp", netip.AddrPort{}, netip.AddrPortFrom(h.Address, h.Port))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if conn.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap() == h.Address {
		return errors.New("connection to this host itself")
	}
	secrets, err := h.Secrets()
	if err != nil {
		return err
	}
	l, err := openLink(conn, sideFollower, h.Address, secrets)
	if err != nil {
		return err
	}
	if _, _, err := l.receive(kindHello); err != nil {
		return err
	}
	holderFound()
	if err := errors.Join(l.send(newMessage(kindReset, h.reset)), l.send(newMessage(kindList, h.known))); err != nil {
		return err
	}
	for {
		k, connections, err := l.receive(kindList, kindOpened)
		if err != nil {
			return err
		}
		if k == kindList {
			// The holder's list includes what it still has to tickle, so nothing is forgotten.
			h.known, h.reset = connections, table{}
		} else {
			for c, serial := range connections {
				h.known.add(c, serial)
			}
		}
		h.count.Store(int64(len(h.known)))
		if !h.linked.Swap(true) {
			h.Log.Info("following the holder of the address", "connections", len(h.known))
			if err := conn.SetReadDeadline(time.Time{}); err != nil {
				return err
			}
		}
	}
}
