// SPDX-License-Identifier: Apache-2.0

package instance

import (
	"context"
	"strconv"
	"strings"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
)

// ConfirmedWaits returns what processes of the server wait for. The result does not include
// processes that woke up in the meantime, and processes that had not handled every earlier SIGHUP.
//
// PostgreSQL's main loops check for the signal between two waits. A signal that comes after this
// check ends the wait at once. So a process that is in the wait of its main loop works with the
// settings that the signal was about.
func (i *Session) ConfirmedWaits(ctx context.Context, pids []int) (map[int]string, error) {
	first := ReadSleepStates(pids)
	sets, err := i.Query(
		ctx,
		// With NULL as its argument, the function takes a time that grows with the square of the
		// number of sessions. The processes would wake up meanwhile.
		`SELECT a.pid, a.wait_event FROM unnest('{`+joinPIDs(pids)+`}'::int[]) p, pg_stat_get_activity(p) a
 WHERE a.wait_event IS NOT NULL`,
	)
	if err != nil {
		return nil, err
	}
	second := ReadSleepStates(pids)
	out := map[int]string{}
	var row session.Row
	for _, row.Cells = range sets[0] {
		if pid := int(row.Int(0, 10)); process.SleptThrough(first[pid], second[pid]) {
			out[pid] = row.Cells[1]
		}
	}
	return out, row.Err
}

// ReadSleepStates reads the sleep states of processes. A process that cannot be read is left out,
// so it counts as not asleep.
func ReadSleepStates(pids []int) map[int]process.SleepState {
	out := map[int]process.SleepState{}
	for _, pid := range pids {
		if n, err := process.ReadSleepState(pid); err == nil {
			out[pid] = n
		}
	}
	return out
}

// joinPIDs returns PIDs as a list for SQL.
func joinPIDs(pids []int) string {
	var out []string
	for _, pid := range pids {
		out = append(out, strconv.Itoa(pid))
	}
	return strings.Join(out, ",")
}

// QueryPIDs runs a query that returns PIDs.
func (i *Session) QueryPIDs(ctx context.Context, sql string) ([]int, error) {
	return session.Collect(ctx, i.Conn, sql, func(r *session.Row) int { return int(r.Int(0, 10)) })
}

// TerminateWalsenders tells walsenders to end, and does not wait for them.
func (i *Session) TerminateWalsenders(ctx context.Context, pids []int) error {
	_, err := i.Query(ctx, "SELECT pg_terminate_backend(pid) FROM pg_stat_get_wal_senders() WHERE pid = ANY ('{"+joinPIDs(pids)+"}')")
	return err
}
