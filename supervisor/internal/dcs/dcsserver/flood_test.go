// SPDX-License-Identifier: Apache-2.0

package dcsserver

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/floodtest"
)

// TestFlood floods a member with TLS handshakes from other hosts. The member must block them, and
// still serve its own hosts.
func TestFlood(t *testing.T) {
	s := newSite(t, 1)
	own := s.secure(t)
	s.start(0)
	c := s.configs[0]
	s.eventually("the member serves", func() bool { return reads(t, c.ListenClient, own) == nil })
	const rounds = 1_000_000
	for stranger, listen := range map[string]string{"127.0.0.8": c.ListenClient, "127.0.0.9": c.ListenPeer} {
		address := strings.TrimPrefix(listen, "https://")
		// A fast member answers handshakes so quickly that few of them are open at the same time.
		keepOpen(t, stranger, address, maxPerAddress+1)
		floodtest.Start(t, stranger, address, rounds, floodtest.ClientHello(t))
		s.eventually("the host is blocked at "+address, func() bool {
			return os.IsTimeout(dialFrom(stranger, address))
		})
		if err := dialFrom("127.0.0.10", address); err != nil {
			t.Errorf("another host: %v", err)
		}
	}
	s.eventually("the member serves during the flood", func() bool { return reads(t, c.ListenClient, own) == nil })
}

// keepOpen opens connections that stay open until the test ends.
func keepOpen(t *testing.T, from, to string, connections int) {
	t.Helper()
	for range connections {
		conn, err := dialerFrom(from).Dial("tcp", to)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
	}
}

func dialerFrom(address string) *net.Dialer {
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}, Timeout: 500 * time.Millisecond}
}

func dialFrom(from, to string) error {
	conn, err := dialerFrom(from).Dial("tcp", to)
	if err == nil {
		conn.Close()
	}
	return err
}

// TestDropPackets sends packets from blocked and from other addresses.
func TestDropPackets(t *testing.T) {
	for _, c := range []struct{ listen, blocked, other string }{
		{"127.0.0.1:0", "127.0.0.9", "127.0.0.10"},
		{"[::]:0", "127.0.0.9", "127.0.0.10"},
		{"[::1]:0", "::1", ""},
	} {
		l, err := net.Listen("tcp", c.listen)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		at := netip.MustParseAddrPort(l.Addr().String())
		to := netip.AddrPortFrom(at.Addr(), at.Port()).String()
		if at.Addr().IsUnspecified() {
			to = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), at.Port()).String()
		}
		block := func(from ...string) {
			var all []netip.Addr
			for _, a := range from {
				all = append(all, netip.MustParseAddr(a))
			}
			for _, fd := range openSockets([]uint16{at.Port()}).listeners {
				if err := dropPackets(fd, all); err != nil {
					t.Fatal(err)
				}
			}
		}
		block("10.0.0.1", c.blocked, "2001:db8::1", "10.0.0.2")
		if err := dialFrom(c.blocked, to); !os.IsTimeout(err) {
			t.Errorf("%s from %s: %v", to, c.blocked, err)
		}
		if err := dialFrom(c.other, to); c.other != "" && err != nil {
			t.Errorf("%s from %s: %v", to, c.other, err)
		}
		block()
		if err := dialFrom(c.blocked, to); err != nil {
			t.Errorf("%s from %s after the block: %v", to, c.blocked, err)
		}
	}
}

func TestFlooders(t *testing.T) {
	a, b := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	for _, c := range []struct {
		connections map[netip.Addr]int
		want        []netip.Addr
	}{
		{map[netip.Addr]int{a: 100, b: 5}, nil},
		{map[netip.Addr]int{a: 101, b: 11}, []netip.Addr{a}},
		{map[netip.Addr]int{a: 1000, b: 10}, []netip.Addr{a}},
		{map[netip.Addr]int{a: 990, b: 11}, []netip.Addr{a, b}},
	} {
		got := findFlooders(c.connections)
		slices.SortFunc(got, netip.Addr.Compare)
		if !slices.Equal(got, c.want) {
			t.Errorf("%v: %v, want %v", c.connections, got, c.want)
		}
	}
}
