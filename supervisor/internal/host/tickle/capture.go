// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// The flags of a TCP segment, and their offset in its header.
const (
	flagFIN     = 0x01
	flagSYN     = 0x02
	flagRST     = 0x04
	flagACK     = 0x10
	flagsOffset = 13
)

// socketBuffer has room for the segments of several thousand connections at once. The kernel takes
// the memory only while segments wait.
const socketBuffer = 8 << 20

// layout says where the header of IPv4 or IPv6 has its fields. The kernel sends the segments that
// matter here without options of IP and without extension headers.
type layout struct{ etherType, protocol, source, destination, tcp uint32 }

func layoutOf(address netip.Addr) layout {
	if address.Is4() {
		return layout{etherType: unix.ETH_P_IP, protocol: 9, source: 12, destination: 16, tcp: 20}
	}
	return layout{etherType: unix.ETH_P_IPV6, protocol: 6, source: 8, destination: 24, tcp: 40}
}

// capture sees the segments with which this host accepts or resets a connection to the address. A
// filter in the kernel hides all other packets, and all data.
type capture struct {
	layout
	fd   int
	file *os.File
	// ready delivers a value when there may be segments to read.
	ready chan struct{}
}

// openCapture captures until close is called.
func openCapture(ctx context.Context, address netip.Addr) (*capture, error) {
	// With the protocol 0, nothing arrives before the filter is in place.
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("packet socket: %w", err)
	}
	setBuffer(fd, unix.SO_RCVBUFFORCE, unix.SO_RCVBUF)
	filter := captureFilter(address)
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &program); err == nil {
		all := binary.NativeEndian.Uint16([]byte{0, unix.ETH_P_ALL}) // only this includes outgoing packets
		err = unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: all})
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("filter of the packet socket: %w", err)
	}
	c := &capture{layoutOf(address), fd, os.NewFile(uintptr(fd), "packets"), make(chan struct{})}
	raw, err := c.file.SyscallConn()
	if err != nil {
		c.close()
		return nil, err
	}
	go func() {
		hasSegment := func(fd uintptr) bool {
			_, _, err := unix.Recvfrom(int(fd), nil, unix.MSG_PEEK)
			return !errors.Is(err, unix.EAGAIN)
		}
		for raw.Read(hasSegment) == nil {
			select {
			case c.ready <- struct{}{}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return c, nil
}

// setBuffer enlarges a buffer of a socket as far as the capabilities allow.
func setBuffer(fd, forced, limited int) {
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, forced, socketBuffer) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, limited, socketBuffer)
	}
}

// captureFilter returns a program of classic BPF. It accepts the headers of outgoing TCP segments
// from the address that have the flag SYN or RST.
func captureFilter(address netip.Addr) []unix.SockFilter {
	const (
		packetProtocol = 0xfffff000 // SKF_AD_OFF + SKF_AD_PROTOCOL
		packetType     = 0xfffff004 // SKF_AD_OFF + SKF_AD_PKTTYPE
	)
	var program []unix.SockFilter
	require := func(size uint16, offset uint32, test uint16, value uint32) {
		program = append(program,
			unix.SockFilter{Code: unix.BPF_LD | unix.BPF_ABS | size, K: offset},
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_K | test, K: value, Jt: 1},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K})
	}
	l := layoutOf(address)
	require(unix.BPF_W, packetType, unix.BPF_JEQ, unix.PACKET_OUTGOING)
	require(unix.BPF_W, packetProtocol, unix.BPF_JEQ, l.etherType)
	require(unix.BPF_B, l.protocol, unix.BPF_JEQ, unix.IPPROTO_TCP)
	require(unix.BPF_B, l.tcp+flagsOffset, unix.BPF_JSET, flagSYN|flagRST)
	for i, bytes := uint32(0), address.AsSlice(); int(i) < len(bytes); i += 4 {
		require(unix.BPF_W, l.source+i, unix.BPF_JEQ, binary.BigEndian.Uint32(bytes[i:]))
	}
	return append(program, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: l.tcp + tcpHeaderSize})
}

// read reports the segments that wait. It does not block, and it returns also during a flood.
func (c *capture) read(opened, reset func(connection)) {
	var packet [64]byte
	for range maxConnections {
		n, err := unix.Read(c.fd, packet[:])
		if err != nil {
			return
		}
		if n < int(c.tcp+tcpHeaderSize) {
			continue
		}
		client, _ := netip.AddrFromSlice(packet[c.destination:c.tcp])
		tcp := packet[c.tcp:]
		found := connection{client.As16(), binary.BigEndian.Uint16(tcp[2:]), binary.BigEndian.Uint16(tcp)}
		switch {
		case tcp[flagsOffset]&flagRST != 0:
			reset(found)
		case tcp[12] != withoutOptions: // the kernel's SYN has options, and a tickle has none
			opened(found)
		}
	}
}

// close does not wait, because the kernel needs many milliseconds to close a packet socket.
func (c *capture) close() { go c.file.Close() }
