// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// ownSockets describes the TCP sockets of this process at some of its ports.
type ownSockets struct {
	// listeners contains the file descriptors of the listening sockets. They stay open as long as
	// the member runs.
	listeners []int
	// connections is the number of connections by the address of the other side.
	connections map[netip.Addr]int
}

func openSockets(ports []uint16) ownSockets {
	out := ownSockets{connections: map[netip.Addr]int{}}
	files, _ := os.ReadDir("/proc/self/fd") // without /proc, no host is blocked
	for _, f := range files {
		fd, err := strconv.Atoi(f.Name())
		if err != nil {
			continue
		}
		here, err := unix.Getsockname(fd)
		if err != nil || !slices.Contains(ports, addressOf(here).Port()) {
			continue
		}
		if listens, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN); listens == 1 {
			out.listeners = append(out.listeners, fd)
		} else if there, err := unix.Getpeername(fd); err == nil {
			out.connections[addressOf(there).Addr()]++
		}
	}
	return out
}

// addressOf converts an address. It returns the zero value for a socket that is not TCP/IP.
func addressOf(a unix.Sockaddr) netip.AddrPort {
	switch a := a.(type) {
	case *unix.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *unix.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port))
	}
	return netip.AddrPort{}
}

// lookUpAll returns the addresses of all hosts whose names can be resolved.
func lookUpAll(ctx context.Context, hosts []string) (out []netip.Addr) {
	for _, host := range hosts {
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		for _, a := range found {
			out = append(out, a.Unmap())
		}
	}
	return out
}
