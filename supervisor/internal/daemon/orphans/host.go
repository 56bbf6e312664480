// SPDX-License-Identifier: Apache-2.0

package orphans

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

const (
	// A host is lost if it answers none of several attempts to connect. The kernel repeats a lost SYN
	// only after a second, so each attempt is a new connection.
	attempts     = 4
	attemptPause = 100 * time.Millisecond
)

// hostAnswers reports whether the kernel of a member's host accepts or refuses a connection to the
// supervisor or to PostgreSQL. It does so even if the host is overloaded, or nothing runs there.
func hostAnswers(ctx context.Context, ports []netip.AddrPort) bool {
	var dialing sync.WaitGroup
	defer dialing.Wait()
	ctx, answered := context.WithCancel(ctx)
	defer answered()
	for range attempts {
		for _, target := range ports {
			dialing.Go(func() {
				conn, err := new(net.Dialer).DialContext(ctx, "tcp", target.String())
				if err == nil {
					conn.Close()
				}
				if !isSilence(err) {
					answered()
				}
			})
		}
		if !sleep.WithContext(ctx, attemptPause) {
			return true
		}
	}
	return false
}

// isSilence reports whether an attempt to connect failed because the host is not there. A failure
// on this side, such as a lack of file descriptors, says nothing about the host.
func isSilence(err error) bool {
	return errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, context.Canceled)
}

// portsOf returns the ports of a member's supervisor and PostgreSQL. It looks names up beforehand,
// because a slow answer of DNS must not count as silence of the host.
func portsOf(ctx context.Context, m cluster.Member) []netip.AddrPort {
	var out []netip.AddrPort
	for _, target := range []string{m.API, net.JoinHostPort(m.Host, strconv.Itoa(int(m.Port)))} {
		host, number, _ := net.SplitHostPort(target)
		port, _ := strconv.ParseUint(number, 10, 16)
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // the next attempt may find more
		for _, a := range found {
			out = append(out, netip.AddrPortFrom(a.Unmap(), uint16(port)))
		}
	}
	return out
}

// addressesOf returns the addresses from which the routers of a host with these ports may connect.
func addressesOf(ports []netip.AddrPort) []netip.Addr {
	var out []netip.Addr
	for _, p := range ports {
		if a := p.Addr().WithZone(""); !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out
}
