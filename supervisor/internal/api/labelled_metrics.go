// SPDX-License-Identifier: Apache-2.0

package api

import (
	"slices"
	"strconv"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// labelledMetrics returns the metrics that have additional labels.
func labelledMetrics() []metric {
	all := []metric{
		{name: "pgvigil_build_info", help: "1, with the version as a label.", labels: []string{"version"},
			collect: func(v *view, _ cluster.Instant, send func(float64, ...string)) { send(1, v.Version) }},
		{name: "pgvigil_decision_info", help: "1, with the rule in force as a label.", labels: []string{"rule"},
			collect: func(v *view, _ cluster.Instant, send func(float64, ...string)) { send(1, string(v.Reason.Rule)) }},
		{name: "pgvigil_leadership_start_timestamp_seconds",
			help:   "When the last leadership began, Unix seconds, with the leader and the cause as labels.",
			labels: []string{"leader", "cause"}, collect: collectLeadershipStart},
		{name: "pgvigil_finding", help: "How many findings with this code the verdict has; member is empty for the whole cluster.",
			labels: []string{"code", "severity", "member"}, collect: collectFindings},
		{name: "pgvigil_member_can_take_over",
			help: "1 if this standby could win an election after the loss of the leader's host, 0 also while the DCS does not answer; " +
				"none for the leader and for members with the tag nofailover.",
			labels: []string{"member"}, collect: collectReplacements},
		{name: "pgvigil_member_replay_lag_bytes", help: "How far a member's replay is behind the leader.",
			labels: []string{"member"}, collect: collectReplayLag},
		{name: "pgvigil_heartbeat_age_seconds",
			help:   "How old the last heartbeat of a leader was when the loop turned last.",
			labels: []string{"member"}, collect: collectHeartbeatAge},
		{name: "pgvigil_heartbeats_dropped_total", help: "Datagrams that were not believed.", counter: true,
			labels: []string{"fault"}, collect: collectDroppedHeartbeats},
		{name: "pgvigil_dcs_latency_seconds", help: "How long calls to the DCS take: half of them, and 99 % of them, take at most this time.",
			labels: []string{"percentile"}, collect: collectDCSLatency},
	}
	return append(all, pluginMetrics()...)
}

// pluginMetrics returns the metrics that have a value for each plugin.
func pluginMetrics() []metric {
	forEach := func(value func(status.Plugin) float64) func(*view, cluster.Instant, func(float64, ...string)) {
		return func(v *view, _ cluster.Instant, send func(float64, ...string)) {
			for _, p := range v.Plugins {
				send(value(p), p.Name)
			}
		}
	}
	return []metric{
		{name: "pgvigil_plugin_up", help: "1 if the plugin answers.", labels: []string{"plugin"},
			collect: forEach(func(p status.Plugin) float64 { return boolToFloat(p.Up) })},
		{name: "pgvigil_plugin_healthy",
			help:    "1 if the plugin can do its work: of a router, also if it was told where the primary is.",
			labels:  []string{"plugin"},
			collect: forEach(func(p status.Plugin) float64 { return boolToFloat(p.Healthy) })},
		{name: "pgvigil_plugin_restarts_total", help: "How often the plugin was started again.", counter: true,
			labels:  []string{"plugin"},
			collect: forEach(func(p status.Plugin) float64 { return float64(p.Restarts) })},
	}
}

// certificateMetric returns the metric about the certificates of this host. The function returns
// until when each certificate file is valid. It may be nil.
func certificateMetric(ends func() map[string]time.Time) metric {
	return metric{
		name: "pgvigil_certificate_end_timestamp_seconds", help: "Until when the host's certificate in a file is valid, Unix seconds.",
		labels: []string{"file"},
		collect: func(_ *view, _ cluster.Instant, send func(float64, ...string)) {
			if ends == nil {
				return
			}
			for file, end := range ends() {
				send(float64(end.Unix()), file)
			}
		},
	}
}

func collectLeadershipStart(v *view, _ cluster.Instant, send func(float64, ...string)) {
	if v.View == nil || len(v.View.History) == 0 {
		return
	}
	last := v.View.History[len(v.View.History)-1].Value
	send(float64(last.At)/1e9, last.Leader, string(last.Cause))
}

func collectFindings(v *view, now cluster.Instant, send func(float64, ...string)) {
	counts := map[[3]string]float64{}
	for _, f := range health.Judge(v.Snapshot, now).Findings {
		counts[[3]string{string(f.Code), string(f.Severity), f.Member}]++
	}
	for labels, n := range counts {
		send(n, labels[:]...)
	}
}

func collectReplacements(v *view, now cluster.Instant, send func(float64, ...string)) {
	if v.View == nil {
		return
	}
	replacements := health.Judge(v.Snapshot, now).Replacements()
	for _, m := range v.View.Members {
		if m.Value.Name != v.View.Leader.Value.Holder && !m.Value.NoFailover {
			send(boolToFloat(slices.Contains(replacements, m.Value.Name)), m.Value.Name)
		}
	}
}

func collectReplayLag(v *view, _ cluster.Instant, send func(float64, ...string)) {
	for _, m := range v.describeMembers() {
		if m.ReplayLag != nil {
			send(float64(*m.ReplayLag), m.Name)
		}
	}
}

func collectHeartbeatAge(v *view, _ cluster.Instant, send func(float64, ...string)) {
	for _, h := range v.Heard {
		if h.At != 0 {
			send(toSeconds(v.At.Sub(h.At)), h.Name)
		}
	}
}

func collectDroppedHeartbeats(v *view, _ cluster.Instant, send func(float64, ...string)) {
	for fault, n := range v.Heartbeats.Dropped {
		send(float64(n), fault)
	}
}

func collectDCSLatency(v *view, _ cluster.Instant, send func(float64, ...string)) {
	if v.DCSLatency.Count() == 0 {
		return
	}
	for _, percentile := range []int{50, 99} {
		send(preciseSeconds(v.DCSLatency.Quantile(float64(percentile)/100)), strconv.Itoa(percentile))
	}
}
