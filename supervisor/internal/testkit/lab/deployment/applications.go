// SPDX-License-Identifier: Apache-2.0

package deployment

import (
	"context"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
)

// WriteTarget returns the way through HAProxy at the virtual address.
func WriteTarget() apps.Target { return apps.Address("VIP:5000", VIP, WritePort) }

// PooledTarget returns the way through PgBouncer at the virtual address.
func PooledTarget() apps.Target { return apps.Pooler("VIP:6432", VIP, PooledPort) }

// IsGreen reports whether pgvigil list --check finds nothing wrong on one of the hosts that are not
// lost. Any goroutine may call it.
func (d *Deployment) IsGreen(context.Context) bool {
	lost := d.LostHosts()
	return slices.ContainsFunc(d.Nodes, func(n *lab.Node) bool {
		if slices.Contains(lost, n) {
			return false
		}
		_, err := n.RunPgvigil("list", "--check")
		return err == nil
	})
}
