// SPDX-License-Identifier: Apache-2.0

package datadir

import "github.com/pgvigil/pgvigil/plugins/postgres/internal/process"

// IsProgress reports whether an activity of the server in dir is progress. Computing alone counts
// only while the server can have no sessions. Otherwise a session in an endless loop could hold up
// a shutdown for ever.
func IsProgress(dir string, a process.Activity) bool {
	if a.Advanced || !a.Computed {
		return a.Advanced
	}
	if m, running, _ := FindPostmaster(dir); running && m.Status != "ready" && m.Status != "stopping" {
		return true
	}
	state, _, _ := ReadState(dir)
	return state == shuttingDown
}
