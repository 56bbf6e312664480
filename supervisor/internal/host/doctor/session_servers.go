// SPDX-License-Identifier: Apache-2.0

package doctor

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
)

// HasPostgresInSession reports whether a PostgreSQL of this host belongs to a login session. This
// is so if somebody started it with pg_ctl. The limits of pgvigil-limits.service then apply to this
// PostgreSQL, too, and the kernel could end it.
func HasPostgresInSession() bool {
	pids, _ := procfs.ListPIDs()
	return slices.ContainsFunc(pids, func(pid int) bool {
		st, err := procfs.ReadStat(pid)
		if err != nil {
			return false // the process has ended
		}
		groups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
		return err == nil && isSessionServer(st.Name, string(groups))
	})
}

// isSessionServer gets the name of a process and its control groups as the kernel writes them.
func isSessionServer(name, groups string) bool {
	return (name == "postgres" || name == "postmaster") && strings.Contains(groups, ":/user.slice/")
}
