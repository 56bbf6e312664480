// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"
)

// dropPackets makes the kernel drop all packets from some addresses to a listening socket. It
// replaces the addresses of the last call. Connections that are open already continue.
func dropPackets(fd int, from []netip.Addr) error {
	if len(from) == 0 {
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
	}
	program := filterProgram(from)
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
		&unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
}

const (
	// ipHeader is where a filter of the kernel finds the IP header (SKF_NET_OFF in linux/filter.h).
	ipHeader = 0xfff00000
	// The source address begins at these offsets of the header.
	sourceIPv4, sourceIPv6 = 12, 8

	dropPacket, acceptPacket = 0, 0xffffffff
)

// filterProgram returns a program in the language of socket filters (BPF). The program drops
// packets from the addresses, and accepts all others.
func filterProgram(from []netip.Addr) []unix.SockFilter {
	var v4, v6 []unix.SockFilter
	for _, a := range from {
		if a.Is4() {
			v4 = append(v4, dropIfFrom(a, sourceIPv4)...)
		} else {
			v6 = append(v6, dropIfFrom(a, sourceIPv6)...)
		}
	}
	accept := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: acceptPacket}
	v4, v6 = append(v4, accept), append(v6, accept)
	// The first four bits of an IP header are the version.
	program := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: ipHeader},
		{Code: unix.BPF_ALU | unix.BPF_RSH | unix.BPF_K, K: 4},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: 4, Jt: 1},
		{Code: unix.BPF_JMP | unix.BPF_JA, K: uint32(len(v4))},
	}
	return append(append(program, v4...), v6...)
}

// dropIfFrom returns instructions that drop a packet if its source address is a. Otherwise the
// program continues after these instructions.
func dropIfFrom(a netip.Addr, offset uint32) (out []unix.SockFilter) {
	raw := a.AsSlice()
	for i := 0; i < len(raw); i += 4 {
		rest := len(raw)/4 - i/4 - 1 // the number of words that are still to be compared
		out = append(out,
			unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: ipHeader + offset + uint32(i)},
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: binary.BigEndian.Uint32(raw[i:]), Jf: uint8(2*rest + 1)})
	}
	return append(out, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: dropPacket})
}
