// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// RouterReports returns what a member publishes about the routers among its plugins. The result is
// never nil.
func RouterReports(plugins []Plugin) []cluster.RouterReport {
	out := []cluster.RouterReport{}
	for _, p := range plugins {
		if p.Kind != KindRouter {
			continue
		}
		r := cluster.RouterReport{Name: p.Name, Blocked: p.Blocked, Passing: p.Passing}
		if !p.Healthy {
			r.Problem = fmt.Sprintf("%.500s", cmp.Or(p.Message, "no answer"))
		}
		out = append(out, r)
	}
	return out
}
