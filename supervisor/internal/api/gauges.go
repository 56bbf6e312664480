// SPDX-License-Identifier: Apache-2.0

package api

import (
	"slices"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/watchdog"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
)

// boolGauge returns a gauge that is 1 while f returns true, otherwise 0.
func boolGauge(name, help string, f func(*view, cluster.Instant) bool) gauge {
	return gauge{name: name, help: help,
		value: func(v *view, now cluster.Instant) (float64, bool) { return boolToFloat(f(v, now)), true }}
}

// postgresGauge returns a gauge for a value of the local PostgreSQL. It has no value before the
// first report about PostgreSQL.
func postgresGauge(name, help string, f func(*core.Postgres) float64) gauge {
	return gauge{name: name, help: help, value: func(v *view, _ cluster.Instant) (float64, bool) {
		if v.Postgres == nil {
			return 0, false
		}
		return f(v.Postgres), true
	}}
}

// walGauge returns a metric for a position in the WAL. Its type is counter, as in Patroni.
func walGauge(name, help string, f func(*core.Postgres) cluster.LSN) gauge {
	g := postgresGauge(name, help, func(p *core.Postgres) float64 { return float64(f(p)) })
	g.counter = true
	return g
}

// primaryPosition returns the position of a primary, and standbyPosition returns the position of a
// standby. For the other role both return 0.
func primaryPosition(p *core.Postgres) cluster.LSN {
	if p.Role == cluster.RolePrimary {
		return p.LSN
	}
	return 0
}

func standbyPosition(p *core.Postgres, at cluster.LSN) cluster.LSN {
	if p.Role == cluster.RoleStandby {
		return at
	}
	return 0
}

// patroniGauges returns metrics with the names of Patroni's metrics, so that Patroni's dashboards
// and alerts work.
func patroniGauges() []gauge {
	return append(patroniRoles(), patroniPositions()...)
}

func patroniRoles() []gauge {
	const holds = "1 if this member leads and accepts writes."
	return []gauge{
		{name: "patroni_version", help: "Version without dots.",
			value: func(v *view, _ cluster.Instant) (float64, bool) { return versionNumber(v.Version), true }},
		boolGauge("patroni_postgres_running", "1 if PostgreSQL is running.",
			func(v *view, _ cluster.Instant) bool { return v.running }),
		boolGauge("patroni_primary", holds, (*view).isPrimary),
		boolGauge("patroni_master", holds, (*view).isPrimary),
		boolGauge("patroni_standby_leader", "1 if this member leads a standby cluster.", (*view).alwaysFalse),
		boolGauge("patroni_replica", "1 if this member is a running standby.",
			func(v *view, _ cluster.Instant) bool { return v.running && v.role == cluster.RoleStandby }),
		boolGauge("patroni_sync_standby", "1 if every commit waits for this standby.", (*view).isSynchronous),
		boolGauge("patroni_quorum_standby", "1 if commits are counted on this standby.", (*view).isQuorumStandby),
		boolGauge("patroni_cluster_unlocked", "1 if nobody leads.",
			func(v *view, _ cluster.Instant) bool { return v.leaderName() == "" }),
		boolGauge("patroni_failsafe_mode_is_active", "1 if this primary goes on without the DCS.", (*view).reliesOnPromises),
		boolGauge("patroni_is_paused", "1 if the cluster is paused.",
			func(v *view, _ cluster.Instant) bool { return v.isPaused() }),
		{name: "patroni_dcs_last_seen", help: "When the DCS last answered, Unix seconds.",
			value: func(v *view, _ cluster.Instant) (float64, bool) { return float64(v.DCSSeenUnix), true }},
	}
}

func patroniPositions() []gauge {
	return []gauge{
		postgresGauge("patroni_postmaster_start_time", "When PostgreSQL was started, Unix seconds.",
			func(p *core.Postgres) float64 { return float64(p.StartedUnix) }),
		walGauge("patroni_xlog_location", "Position of a primary, 0 on a standby.", primaryPosition),
		walGauge("patroni_xlog_received_location",
			"Received position of a standby, 0 on a primary.",
			func(p *core.Postgres) cluster.LSN { return standbyPosition(p, p.Received) }),
		walGauge("patroni_xlog_replayed_location",
			"Replayed position of a standby, 0 on a primary.",
			func(p *core.Postgres) cluster.LSN { return standbyPosition(p, p.Replayed) }),
		postgresGauge("patroni_xlog_replayed_timestamp",
			"Time of the last replayed transaction, Unix seconds.",
			func(p *core.Postgres) float64 { return float64(p.ReplayedAtUnix) }),
		postgresGauge("patroni_xlog_paused", "1 if replay is paused.",
			func(p *core.Postgres) float64 { return boolToFloat(p.ReplayPaused) }),
		boolGauge("patroni_postgres_streaming", "1 if a standby streams.",
			func(v *view, _ cluster.Instant) bool { return v.replicationState() == "streaming" }),
		boolGauge("patroni_postgres_in_archive_recovery", "1 if a standby reads the archive.",
			func(v *view, _ cluster.Instant) bool { return v.replicationState() == "in archive recovery" }),
		postgresGauge("patroni_postgres_server_version", "Version of PostgreSQL.",
			func(p *core.Postgres) float64 { return float64(p.ServerVersion) }),
		postgresGauge("patroni_postgres_timeline", "Timeline of PostgreSQL, 0 if it is not running.", runningTimeline),
		postgresGauge("patroni_pending_restart", "1 if settings wait for a restart.",
			func(p *core.Postgres) float64 { return boolToFloat(len(p.PendingRestart) > 0) }),
		{name: "patroni_postgres_state", help: "State of PostgreSQL in Patroni's numbers: 0 initdb, 4 creating replica, 5 running, 6 starting, 8 start failed, 11 stopping, 12 stopped, 14 crashed, -1 none of these.",
			value: func(v *view, _ cluster.Instant) (float64, bool) { return v.stateNumber(), true }},
	}
}

func runningTimeline(p *core.Postgres) float64 {
	if p.Status != cluster.StatusRunning {
		return 0
	}
	return float64(p.Timeline)
}

func (v *view) stateNumber() float64 {
	if v.Postgres == nil {
		return -1
	}
	numbers := map[string]float64{
		"initializing new cluster": 0, "creating replica": 4, "running": 5, "starting": 6, "start failed": 8,
		"stopping": 11, "stopped": 12, "crashed": 14,
	}
	if n, ok := numbers[patroniState(v.Postgres.Status, v.jobKind())]; ok {
		return n
	}
	return -1
}

// ownGauges returns the metrics that Patroni does not have.
func ownGauges() []gauge {
	return []gauge{
		{name: "pgvigil_leadership_remaining_seconds",
			help:  "How long the leadership held here lasts if it is not renewed.",
			value: leadershipRemaining},
		{name: "pgvigil_epoch", help: "Epoch of the cluster.", value: func(v *view, _ cluster.Instant) (float64, bool) {
			if v.View == nil {
				return 0, false
			}
			return float64(v.View.Epoch.Value.Epoch), true
		}},
		boolGauge("pgvigil_cluster_has_primary",
			"1 if a member leads and its PostgreSQL accepts writes, as far as this member knows.",
			func(v *view, now cluster.Instant) bool { return health.Judge(v.Snapshot, now).HasPrimary() }),
		{name: "pgvigil_verdict", help: "The verdict of this member about the cluster: 0 ok, 1 warning, 2 critical.",
			value: verdictNumber},
		{name: "pgvigil_loop_ticks_total", help: "Turns of the loop.", counter: true,
			value: func(v *view, _ cluster.Instant) (float64, bool) { return float64(v.Tick), true }},
		{name: "pgvigil_loop_age_seconds", help: "Time since the last turn of the loop.", value: func(v *view, now cluster.Instant) (float64, bool) { return toSeconds(now.Sub(v.At)), true }},
		boolGauge("pgvigil_deadman_armed", "1 if the kernel timer over PostgreSQL is armed.",
			func(v *view, _ cluster.Instant) bool { return v.Deadman.ArmedUntil != 0 }),
		boolGauge("pgvigil_watchdog_armed", "1 if the watchdog device is armed.",
			func(v *view, _ cluster.Instant) bool { return v.Watchdog.Armed }),
		{name: "pgvigil_watchdog_timeout_seconds", help: "What the watchdog device is set to; none before it was armed.", value: func(v *view, _ cluster.Instant) (float64, bool) {
			return v.Watchdog.Timeout.Seconds(), v.Watchdog.Timeout != 0
		}},
		{name: "pgvigil_watchdog_remaining_seconds", help: "When the watchdog device resets the host unless it is fed.", value: func(v *view, now cluster.Instant) (float64, bool) {
			return toSeconds(v.Watchdog.Fires.Sub(now)), v.Watchdog.Fires != 0
		}},
		boolGauge("pgvigil_watchdog_last_reset", "1 if it was the watchdog that made this host boot.", func(v *view, _ cluster.Instant) bool {
			return strings.Contains(v.Watchdog.LastReset, watchdog.ByWatchdog)
		}),
		boolGauge("pgvigil_operation_pending", "1 if an operation is under way or scheduled.",
			func(v *view, _ cluster.Instant) bool { return v.isOperationPending() }),
		boolGauge("pgvigil_detached", "1 if this member has voted in an election and receives no WAL until that is over.", func(v *view, _ cluster.Instant) bool { return v.VotedEpoch != 0 }),
		{name: "pgvigil_cohort_members",
			help:  "Members of the cohort, the leader among them; none with asynchronous durability.",
			value: cohortValue(func(v *view) int { return len(v.Cohort().Members) })},
		{name: "pgvigil_cohort_k", help: "How many standbys acknowledge each commit.",
			value: cohortValue(func(v *view) int { return v.Cohort().K })},
		{name: "pgvigil_cohort_streaming_standbys",
			help:  "How many standbys of the cohort stream from this primary; commits wait while these are fewer than pgvigil_cohort_k.",
			value: streamingCohort},
		{name: "pgvigil_ballots", help: "Ballots cast in this epoch.",
			value: cohortValue(func(v *view) int { return len(v.currentBallots()) })},
		{name: "pgvigil_heartbeats_received_total", help: "Datagrams from other supervisors, and from whoever sent any.", counter: true, value: func(v *view, _ cluster.Instant) (float64, bool) { return float64(v.Heartbeats.Received), true }},
		{name: "pgvigil_heartbeats_sent_total", help: "Datagrams to other supervisors.", counter: true, value: func(v *view, _ cluster.Instant) (float64, bool) { return float64(v.Heartbeats.Sent), true }},
		{name: "pgvigil_stale_members",
			help:  "Members whose supervisor has not been heard of for long.",
			value: func(v *view, _ cluster.Instant) (float64, bool) { return float64(len(v.Stale)), true }},
		{name: "pgvigil_last_handover_gap_seconds",
			help: "How long there was no primary in the last handover that this member saw.",
			value: func(v *view, _ cluster.Instant) (float64, bool) {
				return toSeconds(v.Handover.Gap()), v.Handover.IsOver()
			}},
		{name: "pgvigil_last_missed_operation_timestamp_seconds",
			help:  "Until when the last scheduled operation that was missed could have begun, Unix seconds.",
			value: lastMissedOperation},
		{name: "pgvigil_host_warnings", help: "Warnings about this host; pgvigil list shows their text.",
			value: func(v *view, _ cluster.Instant) (float64, bool) {
				return float64(len(health.HostWarnings(v.Snapshot, v.self, v.Warnings))), true
			}},
	}
}

// cohortValue returns the value function of a metric that has a value only with quorum durability.
func cohortValue(f func(*view) int) func(*view, cluster.Instant) (float64, bool) {
	return func(v *view, _ cluster.Instant) (float64, bool) {
		if len(v.Cohort().Members) == 0 {
			return 0, false
		}
		return float64(f(v)), true
	}
}

// leadershipRemaining returns the seconds until this member's lease expires. There is no value
// without a leadership, or if the leadership cannot expire.
func leadershipRemaining(v *view, now cluster.Instant) (float64, bool) {
	if v.Hold.Epoch == 0 || v.Hold.Indefinite {
		return 0, false
	}
	return toSeconds(v.Hold.Deadline.Sub(now)), true
}

func verdictNumber(v *view, now cluster.Instant) (float64, bool) {
	numbers := map[health.Severity]float64{health.Warning: 1, health.Critical: 2}
	return numbers[health.Judge(v.Snapshot, now).Severity], true
}

// streamingCohort counts the standbys of the cohort that stream from this member. There is no value
// if this member is no primary, if commits wait for nobody, or if the standbys are not known.
func streamingCohort(v *view, now cluster.Instant) (float64, bool) {
	cohort := v.Cohort()
	if !v.isPrimary(now) || cohort.K == 0 || v.Postgres.Closed {
		return 0, false
	}
	n := 0
	for _, s := range v.Postgres.Senders {
		if s.State == "streaming" && slices.Contains(cohort.Members, s.Member) {
			n++
		}
	}
	return float64(n), true
}

func lastMissedOperation(v *view, _ cluster.Instant) (float64, bool) {
	last := int64(0)
	if v.View != nil {
		for _, x := range v.View.Schedule.Value.Operations {
			if x.State == cluster.Missed {
				last = max(last, x.Until)
			}
		}
	}
	return float64(last) / 1e9, last != 0
}
