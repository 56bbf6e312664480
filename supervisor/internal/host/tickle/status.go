// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"
)

// Status is what the helper of this host says about itself.
type Status struct {
	// Holds says that this host has the address. Linked says that the holder tells this host its
	// connections.
	Holds, Linked bool
	// CanClose says that the kernel lets the helper close the sockets of other processes.
	CanClose bool
	// HasSecret says that the helper can tell and learn connections.
	HasSecret bool
	// Connections is the number of known connections. Some of them may be closed already.
	Connections int64
	Port        uint16
}

const statusFormat = "holds=%t linked=%t can_close=%t has_secret=%t connections=%d port=%d"

// statusSocket returns the name of an abstract socket. Like the address, it belongs to a network
// namespace.
func statusSocket(address netip.Addr) string { return "@pgvigil-tickle/" + address.String() }

func (h *Helper) serveStatus(ctx context.Context, canClose bool) {
	listener, err := net.Listen("unix", statusSocket(h.Address))
	if err != nil {
		h.Log.Warn("pgvigil doctor cannot ask this process", "error", err)
		return
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		fmt.Fprintf(conn, statusFormat+"\n",
			h.holds.Load(), h.linked.Load(), canClose, h.Secrets != nil, h.count.Load(), h.Port)
		_ = conn.Close()
	}
}

// AskStatus returns the status of this host's helper for an address. It fails if none runs.
func AskStatus(address netip.Addr) (Status, error) {
	conn, err := net.DialTimeout("unix", statusSocket(address), linkTimeout)
	if err != nil {
		return Status{}, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(linkTimeout)); err != nil {
		return Status{}, err
	}
	var s Status
	_, err = fmt.Fscanf(io.LimitReader(conn, 1024), statusFormat,
		&s.Holds, &s.Linked, &s.CanClose, &s.HasSecret, &s.Connections, &s.Port)
	return s, err
}
