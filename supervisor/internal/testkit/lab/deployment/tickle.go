// SPDX-License-Identifier: Apache-2.0

package deployment

import (
	"fmt"
	"net/netip"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/tickle"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

func tickleProgram(c *lab.Cluster) program {
	return program{
		name: "tickle", path: c.ProgramPath("pgvigil-tickle"), asRoot: true,
		args: func(n *lab.Node) []string {
			return []string{"--address", VIP, "--secret-file", nodeFile(n, "tickle.secret")}
		},
	}
}

// checkTickle returns an error unless the host has the virtual address, or learns its connections
// from the host that has it. Before that, the host could not end these connections.
func checkTickle(n *lab.Node) error {
	return n.OnHost(func() error {
		status, err := tickle.AskStatus(netip.MustParseAddr(VIP))
		if err != nil || !status.Holds && !status.Linked {
			return fmt.Errorf("pgvigil-tickle of %s is not ready: %+v (%v)", n.Name, status, err)
		}
		return nil
	})
}
