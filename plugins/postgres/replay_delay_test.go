// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	"github.com/pgvigil/pgvigil/plugins/sdk/plugintest"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Ensure a standby with a replay delay streams again after a lost connection, and then has its
// delay again. PostgreSQL alone connects only after the delay. With the tag nofailover, the standby
// must keep its delay instead. Ensure a standby with a delay can be promoted without a restart.
func TestReplayDelay(t *testing.T) {
	eachVersion(t, func(t *testing.T, bin string) {
		a, b := pair(t, bin)
		a.mustSQL(t, "CREATE TABLE load (i int)")
		b.nofailover = true
		b.set(t, "recovery_min_apply_delay", "1h")
		b.apply(t)
		b.awaitDelay(t, "1h")
		b.awaitDelayedCommit(t, a)
		a.cutStandbyOff(t)
		looks := 0
		b.await(t, "without a connection for a while", func(o *pluginv1.ObserveResponse) bool {
			if looks++; o.GetReceiver() != nil || o.GetAdvice() != "" {
				looks = 0
			}
			return looks > 10
		})

		b.nofailover = false
		if found := b.tryConfigure(t); len(found) != 1 || !strings.Contains(found[0].GetDetail(), "tag nofailover") {
			t.Errorf("configure: %v", found)
		}
		b.awaitStreaming(t)
		b.awaitDelay(t, "1h")
		b.awaitDelayedCommit(t, a)

		b.mustSQL(t, "ALTER SYSTEM SET recovery_min_apply_delay = '2h'")
		b.mustSQL(t, "SELECT pg_reload_conf()")
		b.awaitDelay(t, "2h")
		a.cutStandbyOff(t)
		b.awaitStreaming(t)
		b.awaitDelay(t, "2h")
		b.awaitDelayedCommit(t, a)
		b.await(t, "telling why", func(o *pluginv1.ObserveResponse) bool {
			return strings.Contains(o.GetAdvice(), "suspended recovery_min_apply_delay")
		})

		before := b.awaitStatus(t, pluginv1.Status_STATUS_RUNNING).GetPostmasterPid()
		a.stop(t, 0)
		b.detach(t)
		b.promote(t, 2, a.name)
		if now := b.awaitStatus(t, pluginv1.Status_STATUS_RUNNING).GetPostmasterPid(); now != before {
			t.Error("the delay made pgvigil restart PostgreSQL before the promotion")
		}
		b.awaitDelay(t, "2h")
		b.stop(t, 0)
	})
}

// awaitDelay waits until the replay delay has a value.
func (h *host) awaitDelay(t testing.TB, want string) {
	t.Helper()
	plugintest.Eventually(t, "the replay delay is "+want, func() bool {
		return h.mustSQL(t, "SHOW recovery_min_apply_delay") == want
	})
}

// awaitDelayedCommit commits on the primary, and waits until this standby has received the commit
// and does not replay it.
func (h *host) awaitDelayedCommit(t testing.TB, primary *host) {
	t.Helper()
	primary.mustSQL(t, "INSERT INTO load VALUES (1)")
	end, err := wal.ParseLSN(primary.mustSQL(t, "SELECT pg_current_wal_flush_lsn()"))
	must(t, "end of the WAL", err)
	h.await(t, "delayed", func(o *pluginv1.ObserveResponse) bool {
		return o.GetReceivedLsn() >= uint64(end) && o.GetReplayedLsn() < uint64(end)
	})
	const waits = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay'"
	plugintest.Eventually(t, "the standby waits", func() bool { return h.mustSQL(t, waits) == "1" })
}

// cutStandbyOff ends the connections of the standbys to this primary.
func (h *host) cutStandbyOff(t testing.TB) {
	t.Helper()
	h.mustSQL(t, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
}
