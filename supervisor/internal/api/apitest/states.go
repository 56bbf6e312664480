// SPDX-License-Identifier: Apache-2.0

package apitest

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// State is a state of the cluster, with what monitoring has to say about it.
type State struct {
	Name string
	// Change makes the state from Healthy.
	Change   func(*status.Snapshot)
	Severity health.Severity
	// Codes are the codes of all findings, the worst first. Says is a part of their sentences.
	Codes []health.Code
	Says  string
	// Pages are the alerts that wake somebody if the state lasts, sorted.
	Pages []string
	// Recent says that the status of an earlier release does not show this state.
	Recent bool
}

// Snapshot returns the snapshot of the state.
func (s State) Snapshot() *status.Snapshot {
	snap := Healthy()
	s.Change(snap)
	return snap
}

// Healthy returns the snapshot of a leader whose standbys both work and acknowledge commits.
func Healthy() *status.Snapshot {
	s := Quorum()
	m := &s.View.Members[2].Value
	m.NoFailover, m.Priority, m.Tags, m.PendingRestart, m.Replayed = false, 1, nil, nil, m.LSN
	return s
}

const noPrimary, commitsWait, noStandby, noRoute = "PgvigilNoPrimary", "PgvigilCommitsWait", "PgvigilNoStandby", "PgvigilNoRoute"

type snap = status.Snapshot

func record(s *snap, name string) *cluster.Member {
	for i := range s.View.Members {
		if m := &s.View.Members[i].Value; m.Name == name {
			return m
		}
	}
	return nil
}

func asynchronous(s *snap) { s.View.Cohort.Value = cluster.Cohort{Epoch: 7} }

// askStandby makes standby the member that answers.
func askStandby(s *snap) { s.Name, s.Hold, s.Postgres = "standby", core.Hold{}, Standby().Postgres }

// loseStandby makes a standby silent, and takes it out of the cohort.
func loseStandby(s *snap) {
	s.Stale, s.View.Cohort.Value.Members = []string{"standby"}, []string{"mdw", "standby1"}
}

func stopStandbys(s *snap) {
	s.Postgres.Senders = nil
	for _, m := range []*cluster.Member{record(s, "standby"), record(s, "standby1")} {
		m.Status, m.Streaming = cluster.StatusStopped, false
	}
}

// etcdOn puts a server of etcd on each of the hosts. The server on the host down does not answer.
func etcdOn(s *snap, down string, hosts ...string) {
	p := &s.Plugins[0]
	p.Servers, p.ServersAnswering = len(hosts), len(hosts)
	for _, host := range hosts {
		p.Voters = append(p.Voters, dcsdata.Voter{Hosts: []string{host}, Answers: host != down, Silent: host == down})
		if host == down {
			p.ServersAnswering--
		}
	}
}

// routerOn gives each member a router that passes clients only on the named members.
func routerOn(s *snap, router string, passing ...string) {
	s.Plugins = append(s.Plugins, status.Plugin{
		Name: router, Kind: status.KindRouter, Up: true, Healthy: true,
		Blocked: !slices.Contains(passing, s.Name), Passing: slices.Contains(passing, s.Name),
	})
	for i := range s.View.Members {
		m := &s.View.Members[i].Value
		passes := slices.Contains(passing, m.Name)
		m.Routers = append(m.Routers, cluster.RouterReport{Name: router, Blocked: !passes, Passing: passes})
	}
}

func codes(all ...health.Code) []health.Code { return all }

// States returns the states in which all ways to monitor a cluster have to agree.
func States() []State {
	return slices.Concat(harmlessStates(), degradedStates(), criticalStates())
}

func harmlessStates() []State {
	return []State{
		{Name: "all is well", Change: func(*snap) {}, Severity: health.OK},
		{Name: "all is well for a standby", Change: askStandby, Severity: health.OK},
		{Name: "etcd is on all hosts", Change: func(s *snap) { etcdOn(s, "", "10.0.0.1", "10.0.0.2", "10.0.0.3") }, Severity: health.OK},
		{Name: "a standby holds the address", Change: func(s *snap) { routerOn(s, "keepalived", "standby") }, Severity: health.OK},
		{
			Name:   "a member of an earlier release may hold the address",
			Change: func(s *snap) { routerOn(s, "keepalived"); record(s, "standby").Routers = nil }, Severity: health.OK,
		},
		{Name: "asynchronous", Change: asynchronous, Severity: health.OK},
		{
			Name: "a restart is pending", Change: func(s *snap) { record(s, "standby").PendingRestart = []string{"port"} },
			Severity: health.OK, Codes: codes(health.RestartPending),
		},
		{
			Name: "one member", Change: func(s *snap) { asynchronous(s); s.View.Members = s.View.Members[:1] },
			Severity: health.OK, Codes: codes(health.SingleMember),
		},
	}
}

func degradedStates() []State {
	all := []State{
		{
			Name: "both standbys have nofailover",
			Change: func(s *snap) {
				asynchronous(s)
				record(s, "standby").NoFailover, record(s, "standby1").NoFailover = true, true
			},
			Codes: codes(health.NoReplacement), Says: "standby has the tag nofailover", Pages: []string{noStandby},
		},
		{
			Name: "a voter may lack WAL", Change: func(s *snap) { record(s, "standby1").MayLackWAL = true },
			Codes: codes(health.MemberCatchingUp, health.NoReplacement), Pages: []string{noStandby},
			Says: "an election needs 2 ballots, and only standby can vote",
		},
		{
			Name: "no standby is in the cohort", Change: func(s *snap) { s.View.Cohort.Value = cluster.Cohort{Epoch: 7, Members: []string{"mdw"}} },
			Codes: codes(health.NoReplacement), Says: "standby does not confirm commits", Pages: []string{noStandby},
		},
		{
			Name: "a voter is silent", Change: func(s *snap) { s.Stale = []string{"standby"} },
			Codes: codes(health.MemberSilent, health.NoReplacement), Says: "standby is silent", Pages: []string{noStandby},
		},
		{Name: "a former voter is silent", Change: loseStandby, Codes: codes(health.MemberSilent), Says: "standby is silent"},
		{
			Name: "a standby does not stream", Change: func(s *snap) { asynchronous(s); record(s, "standby").Streaming = false },
			Codes: codes(health.MemberNotStreaming), Says: "standby is running, but does not stream",
		},
		{
			Name: "a standby has other data", Change: func(s *snap) { asynchronous(s); record(s, "standby").SystemID = 1 },
			Codes: codes(health.MemberNotStreaming), Says: "standby has the data of another cluster",
		},
		{
			Name: "a standby is being copied",
			Change: func(s *snap) {
				asynchronous(s)
				record(s, "standby").Status, record(s, "standby").Job = cluster.StatusAbsent, "clone"
			},
			Codes: codes(health.MemberBusy), Says: "(clone)",
		},
		{
			Name: "a standby accepts no connections", Change: func(s *snap) { record(s, "standby").Closed = true },
			Codes: codes(health.MemberCannotServe), Says: "PostgreSQL of standby accepts no connections",
		},
		{
			Name: "a standby cannot serve, but votes", Recent: true,
			Change: func(s *snap) {
				record(s, "standby").CannotServe = cluster.Defect{Cause: "login", Detail: "a new login fails"}
			},
			Codes: codes(health.MemberCannotServe), Says: "standby cannot serve: a new login fails",
		},
		{
			Name: "paused", Change: func(s *snap) { s.View.Config.Value.Paused = true },
			Codes: codes(health.Paused), Says: "the cluster is paused",
		},
		{
			Name: "a server of etcd is down", Change: func(s *snap) { s.Plugins[0].ServersAnswering = 2 },
			Codes: codes(health.DCSServerDown), Says: "only 2 of 3 servers of etcd answer",
		},
		{
			Name: "a host with etcd is lost", Recent: true,
			Change: func(s *snap) { loseStandby(s); etcdOn(s, "10.0.0.2", "10.0.0.1", "10.0.0.2", "10.0.0.3") },
			Codes:  codes(health.MemberSilent, health.NoReplacement, health.DCSServerDown), Pages: []string{noStandby},
			Says: "the DCS would lose its majority with the host of mdw",
		},
		{
			Name:   "etcd is down on the leader's host",
			Change: func(s *snap) { etcdOn(s, "10.0.0.1", "10.0.0.1", "10.0.0.2", "10.0.0.3") },
			Codes:  codes(health.DCSServerDown), Says: "only 2 of 3",
		},
		{
			Name: "the only etcd is on the leader's host", Recent: true, Change: func(s *snap) { etcdOn(s, "", "10.0.0.1") },
			Codes: codes(health.NoReplacement), Says: "would lose its majority", Pages: []string{noStandby},
		},
		{
			Name: "a router of another host fails", Recent: true,
			Change: func(s *snap) {
				record(s, "standby").Routers = []cluster.RouterReport{{Name: "haproxy", Problem: "no socket"}}
			},
			Codes: codes(health.PluginFails), Says: "plugin haproxy does not work for standby: no socket",
		},
		{
			Name: "etcd is nearly full", Change: func(s *snap) { s.Plugins[0].Healthy, s.Plugins[0].Message = false, "95% full" },
			Codes: codes(health.PluginFails), Says: "the DCS does not work for mdw: 95% full",
		},
		{
			Name: "the leader goes on without the DCS", Change: func(s *snap) { s.DCSSeen = Now.Add(-2 * TTL) },
			Codes: codes(health.NoReplacement, health.DCSUnreachable), Says: "the DCS does not answer mdw", Pages: []string{noStandby},
		},
		{
			Name:   "a router fails",
			Change: func(s *snap) { s.Plugins = append(s.Plugins, status.Plugin{Name: "haproxy", Kind: status.KindRouter}) },
			Codes:  codes(health.PluginFails), Says: "plugin haproxy does not work for mdw: no answer",
		},
		{
			Name: "this host warns", Change: func(s *snap) { s.Warnings = []string{"not renewed", "no archive"} },
			Codes: codes(health.HostWarning, health.HostWarning), Says: "mdw: not renewed",
		},
		{
			Name: "another host warns", Change: func(s *snap) { record(s, "standby").Warnings = []string{"not renewed"} },
			Codes: codes(health.HostWarning), Says: "standby: not renewed",
		},
		{
			Name: "health checks are blocked", Change: func(s *snap) { record(s, "standby").Unreached = []string{"mdw"} },
			Codes: codes(health.HostWarning), Says: "mdw: answers no health checks at",
		},
	}
	for i := range all {
		all[i].Severity = health.Warning
	}
	return all
}

func criticalStates() []State {
	stopped := codes(health.CommitsWait, health.MemberNotStreaming, health.MemberNotStreaming, health.NoReplacement)
	all := []State{
		{
			Name: "nobody leads", Change: func(s *snap) { askStandby(s); s.LeaderLive = false },
			Codes: codes(health.NoLeader), Says: "nobody leads", Pages: []string{noPrimary},
		},
		{
			Name: "the lease has run out since the last tick", Change: func(s *snap) { s.Hold.Deadline = Now },
			Codes: codes(health.NoLeader), Says: "nobody leads", Pages: []string{noPrimary},
		},
		{
			Name:   "the primary is stopped",
			Change: func(s *snap) { askStandby(s); record(s, "mdw").Status = cluster.StatusStopped },
			Codes:  codes(health.PrimaryDown), Says: "PostgreSQL of mdw is stopped", Pages: []string{noPrimary},
		},
		{
			Name: "the leader is not promoted", Change: func(s *snap) { s.Postgres.Role = cluster.RoleStandby },
			Codes: codes(health.PrimaryDown), Says: "not open for writes", Pages: []string{noPrimary},
		},
		{
			Name: "the disk of the primary hangs", Change: func(s *snap) { record(s, "mdw").Stalled = true },
			Codes: codes(health.PrimaryCannotServe), Says: "waits for its disk", Pages: []string{noPrimary},
		},
		{
			Name: "the primary refuses logins", Recent: true,
			Change: func(s *snap) {
				askStandby(s)
				record(s, "mdw").CannotServe = cluster.Defect{Cause: "login", Detail: "a new login fails"}
				record(s, "mdw").Warnings = []string{"cannot serve: a new login fails"}
			},
			Codes: codes(health.PrimaryCannotServe), Says: "mdw cannot serve: a new login fails", Pages: []string{noPrimary},
		},
		{
			Name: "nobody holds the address", Recent: true, Change: func(s *snap) { routerOn(s, "keepalived") },
			Codes: codes(health.NoRoute), Says: "keepalived passes no clients on mdw, standby or standby1", Pages: []string{noRoute},
		},
		{
			Name: "two hosts hold the address", Recent: true, Change: func(s *snap) { routerOn(s, "keepalived", "mdw", "standby1") },
			Codes: codes(health.NoRoute), Says: "mdw and standby1 have the virtual address", Pages: []string{noRoute},
		},
		{
			Name: "no HAProxy has a route", Recent: true,
			Change: func(s *snap) { askStandby(s); routerOn(s, "keepalived", "mdw"); routerOn(s, "haproxy") },
			Codes:  codes(health.NoRoute), Says: "haproxy passes no clients", Pages: []string{noRoute},
		},
		{
			Name: "commits wait", Change: stopStandbys,
			Codes: stopped, Says: "commits on mdw wait for standbys", Pages: []string{commitsWait, noStandby},
		},
		{
			Name: "a standby sees that commits wait", Change: func(s *snap) { stopStandbys(s); askStandby(s) },
			Codes: stopped, Says: "commits on mdw wait for standbys", Pages: []string{commitsWait, noStandby},
		},
		{
			Name: "the leader of a paused cluster is gone",
			Change: func(s *snap) {
				askStandby(s)
				s.View.Config.Value.Paused, s.Stale = true, []string{"mdw"}
				record(s, "standby").Streaming, record(s, "standby1").Streaming = false, false
			},
			Codes: codes(health.PrimaryUnknown, health.MemberSilent, health.MemberNotStreaming, health.MemberNotStreaming,
				health.Paused, health.NoReplacement),
			Says: "the leader mdw is silent", Pages: []string{noPrimary, noStandby},
		},
		{
			Name: "a standby is cut off", Change: func(s *snap) { askStandby(s); s.LeaderLive, s.DCSSeen = false, Now.Add(-2*TTL) },
			Codes: codes(health.PrimaryUnknown, health.DCSUnreachable), Says: "the DCS does not answer standby", Pages: []string{noPrimary},
		},
		{
			Name: "the DCS has never answered", Change: func(s *snap) { askStandby(s); s.View, s.DCSSeen = nil, 0 },
			Codes: codes(health.PrimaryUnknown, health.DCSUnreachable), Says: "has not reached the DCS", Pages: []string{noPrimary},
		},
		{
			Name: "the supervisor hangs", Change: func(s *snap) { askStandby(s); s.At, s.DCSSeen = Now.Add(-2*TTL), Now.Add(-2*TTL) },
			Codes: codes(health.PrimaryUnknown, health.DCSUnreachable), Says: "the supervisor of standby hangs", Pages: []string{noPrimary},
		},
	}
	for i := range all {
		all[i].Severity = health.Critical
	}
	return all
}
