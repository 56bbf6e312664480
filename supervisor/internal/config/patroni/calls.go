// SPDX-License-Identifier: Apache-2.0

package patroni

import "slices"

// Calls returns the calls of Patroni's REST interface. The answer is Yes if pgvigil gives the same
// response to the same request.
func Calls() []Counterpart {
	return slices.Concat(healthChecks(), documents(), changes())
}

func healthChecks() []Counterpart {
	return []Counterpart{
		{"GET /", Yes, ""},
		{"GET /primary", Yes, ""},
		{"GET /master", Yes, ""},
		{"GET /read-write", Yes, ""},
		{"GET /leader", Yes, ""},
		{"GET /replica", Yes, ""},
		{"GET /replica?lag=16MB", Yes, ""},
		{"GET /replica?replication_state=streaming", Yes, ""},
		{"GET /replica?tag_zone=b", Yes, ""},
		{"GET /read-only", Yes, ""},
		{"GET /synchronous", Yes, ""},
		{"GET /sync", Yes, ""},
		{"GET /read-only-sync", Yes, ""},
		{"GET /read-only-synchronous", Yes, ""},
		{"GET /quorum", Yes, ""},
		{"GET /read-only-quorum", Yes, ""},
		{"GET /asynchronous", Yes, ""},
		{"GET /async", Yes, ""},
		{"GET /async?lag=16MB", Yes, ""},
		{"GET /health", Yes, ""},
		{"GET /liveness", Yes, ""},
		{"GET /readiness", Yes, ""},
		{"GET /readiness?lag=16MB&mode=write", Yes, ""},
		{"OPTIONS /primary", Yes, "OPTIONS and HEAD work for all health checks."},
		{"GET /standby-leader", No, "pgvigil has no standby clusters, so the status is always 503."},
		{"GET /standby_leader", No, "pgvigil has no standby clusters, so the status is always 503."},
	}
}

func documents() []Counterpart {
	return []Counterpart{
		{"GET /patroni", Yes, ""},
		{"GET /cluster", Yes, ""},
		{"GET /history", Yes, ""},
		{"GET /metrics", Yes, "Patroni's metrics keep their names."},
		{"GET /config", Differently, "The document has only `pause`, `ttl`, `maximum_lag_on_failover`, and the PostgreSQL " +
			"parameters that are set for the whole cluster."},
		{"GET /failsafe", No, "pgvigil has no such list of members. Without the DCS, the leader needs promises of the " +
			"others, and asks for them by heartbeats."},
	}
}

func changes() []Counterpart {
	const failsafe = "The supervisors talk to each other by heartbeats."
	return []Counterpart{
		{`POST /switchover {"leader": "mdw", "candidate": "standby"}`, Yes, ""},
		{`POST /switchover {"leader": "mdw", "scheduled_at": "2036-03-01T02:00+01:00"}`, Yes, ""},
		{"DELETE /switchover", Yes, ""},
		{`POST /failover {"candidate": "standby"}`, Yes, ""},
		{"POST /restart", Yes, ""},
		{`POST /restart {"role": "primary", "postgres_version": "18.1"}`, Yes, ""},
		{`POST /restart {"restart_pending": true, "schedule": "2036-03-01T02:00+01:00"}`, Yes, ""},
		{`POST /restart {"timeout": 60}`, Differently, "`timeout` has no effect."},
		{"DELETE /restart", Yes, ""},
		{"POST /reinitialize", Yes, ""},
		{`POST /reinitialize {"force": true}`, Yes, "pgvigil does not need `force`."},
		{`POST /reinitialize {"from-leader": true}`, Yes, ""},
		{`PATCH /config {"pause": true}`, Yes, ""},
		{`PATCH /config {"postgresql": {"parameters": {"work_mem": "64MB"}}}`, Yes, ""},
		{`PATCH /config {"ttl": 20}`, No, "Change the configuration file on each host, and run `systemctl reload pgvigil`."},
		{`PUT /config {"postgresql": {"parameters": {"work_mem": "64MB"}}}`, Differently, "This replaces the PostgreSQL " +
			"parameters, and no other setting."},
		{"POST /reload", No, "Run `systemctl reload pgvigil` on the host of the member."},
		{"POST /sigterm", No, "Run `systemctl stop pgvigil` on the host of the member."},
		{"POST /failsafe", No, failsafe},
		{"POST /citus", No, "pgvigil does not know Citus."},
		{"POST /mpp", No, "pgvigil does not know Citus."},
	}
}
