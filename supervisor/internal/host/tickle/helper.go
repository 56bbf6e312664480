// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// DefaultPort is the TCP port at the virtual address to which the followers connect.
const DefaultPort = 7435

// maxConnections limits every table and every list that the hosts exchange.
const maxConnections = 1 << 16

// connection is a TCP connection between a client and a port of the virtual address.
type connection struct {
	client           [16]byte
	clientPort, port uint16
}

func (c connection) clientAddress() netip.Addr { return netip.AddrFrom16(c.client).Unmap() }

// table contains connections with their serial numbers. The holder gives each connection a new
// number, because a client can use the same port again.
type table map[connection]uint32

// add adds or renumbers a connection, unless the table is full.
func (t table) add(c connection, serial uint32) {
	if _, has := t[c]; has || len(t) < maxConnections {
		t[c] = serial
	}
}

// Helper ends the old connections of one virtual address on one host.
type Helper struct {
	Address netip.Addr
	Port    uint16
	// Secrets returns the secrets of the cluster. The helper signs with the first secret, and
	// accepts all. If Secrets is nil, the helper neither tells nor learns any connections.
	Secrets func() ([][]byte, error)
	Log     *slog.Logger

	// known contains the connections that need a tickle if this host gets the address. reset
	// contains the connections of earlier holders that this host has reset. Both tables pass from
	// one role to the next.
	known, reset table
	// joined delivers the followers that have connected. Only a holder receives from it.
	joined chan *joiner

	holds, linked atomic.Bool
	count         atomic.Int64
}

// Run works until the context ends. It needs the capabilities CAP_NET_RAW and CAP_NET_ADMIN.
func (h *Helper) Run(ctx context.Context) error {
	if !h.Address.IsGlobalUnicast() || h.Address.Is4In6() || h.Address.Zone() != "" {
		return fmt.Errorf("%s as virtual address: other hosts cannot connect to it", h.Address)
	}
	if err := checkRawSockets(); err != nil {
		return err
	}
	cannotClose := checkDestroy()
	if cannotClose != nil {
		h.Log.Warn("this host cannot close its sockets when it loses the address", "error", cannotClose)
	}
	h.known, h.reset, h.joined = table{}, table{}, make(chan *joiner)
	watch, err := watchAddress(h.Address)
	if err != nil {
		return err
	}
	defer watch.close()

	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, watch.close)
	background.Go(func() { h.serveStatus(ctx, cannotClose == nil) })
	if h.Secrets == nil {
		h.Log.Warn("without a secret, the hosts cannot tell each other the connections of clients")
	} else {
		listener, err := h.listen(ctx)
		if err != nil {
			return err
		}
		background.Go(func() { h.acceptFollowers(ctx, listener) })
	}
	for {
		if err := h.playRole(ctx, watch); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// playRole is the holder or a follower until the address comes or goes.
func (h *Helper) playRole(ctx context.Context, watch *addressWatch) error {
	holds, err := hasAddress(h.Address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changed := make(chan error, 1)
	go func() {
		changed <- watch.waitUntil(!holds)
		cancel()
	}()
	if holds {
		err = h.hold(ctx)
	} else {
		h.follow(ctx)
	}
	if err != nil {
		// The address can go while the holder opens its sockets.
		if still, _ := hasAddress(h.Address); still {
			return err
		}
	}
	return <-changed
}

// listen listens at the virtual address, also while another host has the address.
func (h *Helper) listen(ctx context.Context) (net.Listener, error) {
	config := net.ListenConfig{
		KeepAliveConfig: linkKeepAlive,
		Control: func(_, _ string, raw syscall.RawConn) error {
			var err error
			failed := raw.Control(func(fd uintptr) {
				err = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1)
			})
			return errors.Join(failed, err)
		},
	}
	config.SetMultipathTCP(false)
	listener, err := config.Listen(ctx, "tcp", netip.AddrPortFrom(h.Address, h.Port).String())
	if err != nil {
		return nil, fmt.Errorf("port for the other hosts: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	return listener, nil
}
