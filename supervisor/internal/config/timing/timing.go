// SPDX-License-Identifier: Apache-2.0

// Package timing checks the inequalities between times on which safety and availability depend, and
// estimates how long a failover takes.
package timing

import (
	"os"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// These times were measured with PostgreSQL: see docs/adr/0002-deadman.md.
const (
	killMeasured    = 220 * cluster.Millisecond // the time to end all processes of PostgreSQL, with five to seven runnable processes per CPU
	promoteMeasured = 150 * cluster.Millisecond // the time until a promoted standby accepts writes
)

// Report is the result of Check.
type Report struct {
	APIVersion string       `json:"apiVersion"`
	Holds      bool         `json:"holds"`
	Durability string       `json:"durability"`
	Checks     []inequality `json:"checks"`
	// FailoverSeconds is how long the cluster will probably have no primary after the primary's
	// host was lost. FailoverParts says how this time is composed.
	FailoverSeconds float64      `json:"failover_seconds"`
	FailoverParts   []timingPart `json:"failover_parts"`
	// DCS contains the measurements of the supervisor. It is null if the supervisor cannot be
	// asked.
	DCS *api.Latency `json:"dcs"`
}

// inequality says that Less must be less than More. If Relation is "≤", they may also be equal.
type inequality struct {
	Name        string  `json:"name"`
	Less        string  `json:"less"`
	LessSeconds float64 `json:"less_seconds"`
	Relation    string  `json:"relation"`
	More        string  `json:"more"`
	MoreSeconds float64 `json:"more_seconds"`
	Holds       bool    `json:"holds"`
	Why         string  `json:"why"`
}

// timingPart is one part of the time without a primary.
type timingPart struct {
	What    string  `json:"what"`
	Seconds float64 `json:"seconds"`
}

// policyOf returns the policy. It includes the watchdog if one is required, or if the mode is
// automatic and the device exists.
func policyOf(cfg *config.Config) core.Policy {
	p := cfg.Policy()
	_, err := os.Stat(cfg.Watchdog.Device)
	if cfg.Watchdog.Mode == config.WatchdogRequired || cfg.Watchdog.Mode == config.WatchdogAutomatic && err == nil {
		p.Watchdog = cluster.Span(cfg.Watchdog.Timeout)
	}
	return p
}

// Check evaluates the inequalities for a configuration. dcs is how fast the DCS answers, or nil.
func Check(cfg *config.Config, dcs *api.Latency) Report {
	p := policyOf(cfg)
	t := Report{APIVersion: api.Version, Holds: true, Durability: config.DurabilityAsync, DCS: dcs}
	answer := span("the DCS's answer is not measured", 0)
	if dcs != nil {
		answer = span("99th percentile of the DCS", fromSeconds(dcs.P99Seconds))
	}
	t.addLeadershipChecks(p, answer)
	if p.Watchdog > 0 {
		t.addWatchdogChecks(p)
	}
	if p.Quorum {
		t.Durability = config.DurabilityQuorum
		t.addQuorumChecks(p)
	}
	t.estimateFailover(p)
	return t
}

// namedSpan is a time with a description.
type namedSpan struct {
	what string
	d    cluster.Span
}

func span(what string, d cluster.Span) namedSpan { return namedSpan{what, d} }

func (t *Report) addCheck(name string, less namedSpan, relation string, more namedSpan, why string) {
	holds := less.d < more.d || relation == "≤" && less.d == more.d
	t.Holds = t.Holds && holds
	t.Checks = append(
		t.Checks,
		inequality{name, less.what, toSeconds(less.d), relation, more.what, toSeconds(more.d), holds, why},
	)
}

// addLeadershipChecks adds the checks for the lease of the leader.
func (t *Report) addLeadershipChecks(p core.Policy, answer namedSpan) {
	deadline := span("ttl − drift", p.TTL-drift(p))
	t.addCheck("deadline before takeover", deadline, "≤", span("ttl + drift", p.TTL+drift(p)),
		"the leader's PostgreSQL is stopped before another member may take over")
	t.addCheck(
		"killed before the deadline",
		span("measured time to kill PostgreSQL", killMeasured),
		"<",
		span("fence margin", p.FenceMargin()),
		"if the supervisor cannot renew the leadership, it begins to kill PostgreSQL early enough",
	)
	t.addCheck(
		"kernel after the loop",
		span("deadman margin", p.DeadmanMargin()),
		"<",
		span("fence margin", p.FenceMargin()),
		"the kernel's timer kills PostgreSQL only if the supervisor did not",
	)
	t.addCheck(
		"kernel before the deadline",
		span("measured time to kill PostgreSQL", killMeasured),
		"<",
		span("deadman margin", p.DeadmanMargin()),
		"the kernel's timer kills PostgreSQL in time, even if the supervisor hangs",
	)
	lost := span("two renewals + "+answer.what, 2*p.RenewEvery()+answer.d)
	if answer.d == 0 {
		lost.what = "two renewals"
	}
	t.addCheck("one lost renewal", lost, "<", span("ttl − drift − fence margin", deadline.d-p.FenceMargin()),
		"the leader stays the leader if one answer of the DCS is lost")
	if answer.d > 0 {
		t.addCheck(
			"renewals do not pile up",
			answer,
			"<",
			span("renewal interval", p.RenewEvery()),
			"the DCS answers a renewal before the next renewal is due",
		)
	}
}

// addWatchdogChecks adds the checks for the host's watchdog.
func (t *Report) addWatchdogChecks(p core.Policy) {
	t.addCheck("watchdog before takeover", span("watchdog timeout", p.Watchdog), "<", span("ttl − drift", p.TTL-drift(p)),
		"the watchdog resets a host that hangs before another member may take over")
	t.addCheck(
		"renewals feed the watchdog",
		span("renewal interval", p.RenewEvery()),
		"<",
		span("watchdog timeout", p.Watchdog),
		"each renewal feeds the watchdog in time, so the watchdog does not reset a healthy host",
	)
	t.addCheck(
		"killed before the reset",
		span("ttl − drift − deadman margin", p.TTL-drift(p)-p.DeadmanMargin()),
		"≤",
		span("watchdog timeout", p.Watchdog),
		"the watchdog resets the host only if nothing else could kill PostgreSQL",
	)
}

// addQuorumChecks adds the checks for elections that do not wait until the leader's lease has
// expired.
func (t *Report) addQuorumChecks(p core.Policy) {
	t.addCheck("suspicion before expiry", span("suspect_after", p.SuspectAfter), "≤", span("ttl", p.TTL),
		"the other members replace a lost leader before its lease ends")
	t.addCheck(
		"one lost heartbeat",
		span("two heartbeats", 2*p.HeartbeatInterval()),
		"<",
		span("suspect_after, or the probe", suspicionAfter(p)),
		"the other members do not suspect a leader because of one lost heartbeat",
	)
	t.addCheck(
		"probe before suspicion",
		span("time until the probe + time for its answer", p.ProbeAfter()+p.ProbeGrace()),
		"≤",
		span("suspect_after for a host that answers", p.SuspectBusyAfter()),
		"the leader's PostgreSQL has time to answer before the other members suspect the leader",
	)
	t.addCheck(
		"promises before fencing",
		span("time until the leader asks for promises + two heartbeats", p.AskAfter()+2*p.HeartbeatInterval()),
		"<",
		span("ttl − drift − fence margin", p.TTL-drift(p)-p.FenceMargin()),
		"a primary that cannot reach the DCS gets the promises of its standbys before it would be killed",
	)
}

// drift returns how far two clocks may diverge during one lease.
func drift(p core.Policy) cluster.Span { return p.TTL / 1_000_000 * cluster.Span(p.DriftPPM) }

// suspicionAfter returns the time from the last heartbeat of a lost host until it is suspected.
func suspicionAfter(p core.Policy) cluster.Span {
	return max(p.SuspectAfter, p.ProbeAfter()+p.ProbeGrace())
}

// estimateFailover estimates how long the cluster has no primary when the primary's host is lost.
func (t *Report) estimateFailover(p core.Policy) {
	commit := 10 * cluster.Millisecond
	if t.DCS != nil {
		commit = fromSeconds(t.DCS.MedianSeconds)
	}
	parts := []namedSpan{
		{"the lease of the old leader ends: ttl + drift", p.TTL + drift(p)},
		{"the candidates compare their WAL positions", p.RaceGrace()},
		{"one write to the DCS: the takeover", commit},
	}
	if p.Quorum {
		parts = []namedSpan{
			{"the other members suspect the leader: suspect_after, or the probe", suspicionAfter(p)},
			{"the best member waits for ballots with more WAL, at most", p.BallotGrace()},
			{"two writes to the DCS: a ballot and the takeover", 2 * commit},
		}
	}
	parts = append(parts, namedSpan{"PostgreSQL is promoted (measured time)", promoteMeasured})
	var sum cluster.Span
	for _, part := range parts {
		sum += part.d
		t.FailoverParts = append(t.FailoverParts, timingPart{part.what, toSeconds(part.d)})
	}
	t.FailoverSeconds = toSeconds(sum)
}

func toSeconds(d cluster.Span) float64 { return float64(d/1000) / 1e6 }

func fromSeconds(s float64) cluster.Span { return cluster.Span(s * 1e9) }
