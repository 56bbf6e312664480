// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"net/netip"
	"syscall"
	"testing"

	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
)

// TestMain keeps the traffic on loopback. The fixtures name members at addresses that may be real
// hosts in a developer's network, and several commands ask these members.
func TestMain(m *testing.M) {
	rest.Dialer.Control = func(_, address string, _ syscall.RawConn) error {
		if to, err := netip.ParseAddrPort(address); err == nil && !to.Addr().IsLoopback() {
			return syscall.ENETUNREACH
		}
		return nil
	}
	m.Run()
}
