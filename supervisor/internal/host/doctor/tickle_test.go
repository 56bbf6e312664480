// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"net/netip"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/tickle"
)

// Ensure the doctor warns whenever clients could hang after a move of the virtual address.
func TestTickle(t *testing.T) {
	address := netip.MustParseAddr("10.0.0.100")
	for _, c := range []struct {
		status   tickle.Status
		id       string
		severity Severity
		words    string
	}{
		{tickle.Status{HasSecret: true, CanClose: true, Holds: true}, "routers.tickle", OK, "this host has the address"},
		{tickle.Status{HasSecret: true, CanClose: true, Linked: true}, "routers.tickle", OK, "knows the connections"},
		{tickle.Status{HasSecret: true, CanClose: true, Port: 7435}, "routers.tickle", Warning, "TCP port 7435"},
		{tickle.Status{CanClose: true, Holds: true}, "routers.tickle", Warning, "heartbeats block"},
		{tickle.Status{HasSecret: true, Holds: true}, "routers.tickle_kernel", Warning, "CONFIG_INET_DIAG_DESTROY"},
	} {
		r := &report{}
		reportTickle(r, address, c.status)
		expect(t, r.copyFindings(), c.id, c.severity, c.words)
	}
	for supervisorRuns, severity := range map[bool]Severity{true: Warning, false: Note} {
		r := &report{}
		reportMissingTickle(r, address, supervisorRuns)
		expect(t, r.copyFindings(), "routers.tickle", severity, "does not run")
	}
}
