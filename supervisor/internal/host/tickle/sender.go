// SPDX-License-Identifier: Apache-2.0

package tickle

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

const (
	tcpHeaderSize = 20
	// withoutOptions is the byte with the length of a TCP header that has no options.
	withoutOptions = tcpHeaderSize / 4 << 4
)

// sender sends tickles. Its socket is bound to the address, and the kernel writes the IP header. So
// no tickle can have another source.
type sender struct {
	address netip.Addr
	fd      int
}

// checkRawSockets returns an error if this process could not send tickles.
func checkRawSockets() error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("packet socket, which needs the capability CAP_NET_RAW: %w", err)
	}
	return unix.Close(fd)
}

func openSender(address netip.Addr) (*sender, error) {
	fd, err := unix.Socket(familyOf(address), unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_TCP)
	if err != nil {
		return nil, fmt.Errorf("raw socket: %w", err)
	}
	// Tickles for a client that is switched off stay in the buffer until ARP gives up.
	setBuffer(fd, unix.SO_SNDBUFFORCE, unix.SO_SNDBUF)
	receiveNothing := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	if err = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &receiveNothing); err == nil {
		err = unix.Bind(fd, socketAddress(address))
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("raw socket at %s: %w", address, err)
	}
	return &sender{address, fd}, nil
}

func (s *sender) close() { _ = unix.Close(s.fd) }

// tickle sends two segments with random sequence numbers, which the client refuses with an ACK.
//
// Linux answers a wrong FIN every time, but a wrong bare ACK only twice a second. A wrong SYN-ACK
// always passes connection tracking on the client's side, and other segments do not. Unlike a bare
// ACK, neither segment leaves an entry in the connection tracking of this host. Such an entry would
// block the client's next connection from the same port.
func (s *sender) tickle(c connection) error {
	for _, flags := range []byte{flagFIN | flagACK, flagSYN | flagACK} {
		if err := unix.Sendto(s.fd, s.segment(c, flags), 0, socketAddress(c.clientAddress())); err != nil {
			return fmt.Errorf("tickle for %s: %w", c.clientAddress(), err)
		}
	}
	return nil
}

func (s *sender) segment(c connection, flags byte) []byte {
	segment := make([]byte, tcpHeaderSize)
	binary.BigEndian.PutUint16(segment, c.port)
	binary.BigEndian.PutUint16(segment[2:], c.clientPort)
	binary.BigEndian.PutUint64(segment[4:], rand.Uint64()) // sequence and acknowledgment number
	segment[12], segment[flagsOffset] = withoutOptions, flags
	binary.BigEndian.PutUint16(segment[14:], 1024) // window

	// The pseudo headers of IPv4 and IPv6 differ only in zeros and in the order of their fields.
	sum := uint32(unix.IPPROTO_TCP + tcpHeaderSize)
	for word := range slices.Chunk(slices.Concat(s.address.AsSlice(), c.clientAddress().AsSlice(), segment), 2) {
		sum += uint32(binary.BigEndian.Uint16(word))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	binary.BigEndian.PutUint16(segment[16:], ^uint16(sum))
	return segment
}

func socketAddress(address netip.Addr) unix.Sockaddr {
	if address.Is4() {
		return &unix.SockaddrInet4{Addr: address.As4()}
	}
	return &unix.SockaddrInet6{Addr: address.As16()}
}
