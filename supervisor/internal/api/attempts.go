// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/netip"
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// After maxWrongPasswords wrong passwords from one address within wrongPasswordWindow, the server
// refuses requests from that address until the window has passed.
const (
	maxWrongPasswords   = 10
	wrongPasswordWindow = 60 * cluster.Second
	// maxFailingAddresses limits the memory for addresses. When there are more addresses, the
	// server forgets all of them and counts again from zero.
	maxFailingAddresses = 1000
)

// failedLogins counts wrong passwords by the address that they came from. The zero value is ready
// to use.
type failedLogins struct {
	mu        sync.Mutex
	byAddress map[netip.Addr]failureCount
}

type failureCount struct {
	count int
	since cluster.Instant
}

// isBlocked reports whether too many wrong passwords came from an address.
func (a *failedLogins) isBlocked(from netip.Addr, now cluster.Instant) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	t := a.byAddress[from]
	return t.count >= maxWrongPasswords && now.Sub(t.since) < wrongPasswordWindow
}

// recordFailure counts a wrong password.
func (a *failedLogins) recordFailure(from netip.Addr, now cluster.Instant) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byAddress == nil || len(a.byAddress) >= maxFailingAddresses {
		a.byAddress = map[netip.Addr]failureCount{}
	}
	t := a.byAddress[from]
	if now.Sub(t.since) >= wrongPasswordWindow {
		t = failureCount{since: now}
	}
	t.count++
	a.byAddress[from] = t
}
