// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/tickle"
)

// checkTickle checks whether old connections will end when the virtual address moves.
func (d *Doctor) checkTickle(_ context.Context, r *report) {
	address, has := d.Config.VirtualAddress()
	if !has {
		return
	}
	status, err := tickle.AskStatus(address)
	if err != nil {
		reportMissingTickle(r, address, d.status() != nil)
		return
	}
	reportTickle(r, address, status)
	const loose = "net.netfilter.nf_conntrack_tcp_loose"
	if kernelSetting(loose) == "0" {
		r.warn("routers.tickle_firewall", "set "+loose+" = 1",
			"%s is 0. So a firewall of this host drops the packets of old connections, and their clients get no reset", loose)
	}
}

func reportMissingTickle(r *report, address netip.Addr, supervisorRuns bool) {
	const id = "routers.tickle"
	if !supervisorRuns {
		r.note(id, "", "pgvigil-tickle does not run yet. It starts with the supervisor")
		return
	}
	r.warn(id, "systemctl restart pgvigil-tickle; journalctl -u pgvigil-tickle",
		"pgvigil-tickle does not run for %s. So clients can hang for hours when this address moves", address)
}

func reportTickle(r *report, address netip.Addr, s tickle.Status) {
	const id = "routers.tickle"
	switch {
	case !s.HasSecret:
		r.warn(id, "add a heartbeats block with the same secret on all hosts, then: systemctl restart pgvigil-tickle",
			"pgvigil-tickle has no secret, so it learns no connections. Clients can hang for hours when %s moves", address)
	case s.Holds:
		r.ok(id, "pgvigil-tickle runs, and this host has the address %s", address)
	case s.Linked:
		r.ok(id, "pgvigil-tickle runs, and knows the connections of the host that has the address %s", address)
	default:
		r.warn(id, fmt.Sprintf("check that a host has the address, that pgvigil-tickle runs there with the same secret, "+
			"and that TCP port %d is open between the hosts (see pgvigil render firewalld)", s.Port),
			"pgvigil-tickle does not learn the connections of %s. So clients can hang for hours when this host takes the address",
			address)
	}
	if !s.CanClose {
		r.warn("routers.tickle_kernel", "use a kernel with CONFIG_INET_DIAG_DESTROY, such as that of RHEL 8.9 or 9.3",
			"pgvigil-tickle cannot close the sockets of this host when it loses %s. Their sessions keep their locks until keepalives end them",
			address)
	}
}
