// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// frequentReportInterval is the interval of reports about PostgreSQL while
// core.WantsFrequentReports asks for them. The decision then depends on the state of the WAL
// stream, and ordinary reports come too seldom.
const frequentReportInterval = 200 * cluster.Millisecond

// updatePeers gives Peers the members, the heartbeat and the member to probe of this tick. It
// returns the latest time for the next tick.
func (l *Loop) updatePeers(o core.Observation, next cluster.Instant) cluster.Instant {
	if o.View != nil {
		l.Peers.SetMembers(o.View.Members)
		l.Peers.WatchForSilence(leaderToWatch(o.View, l.policy))
	}
	l.heartbeat = nil
	if beat, speak := core.HeartbeatToSend(l.state, o, l.policy); speak {
		l.heartbeat = &beat
	}
	l.Peers.SetHeartbeat(l.heartbeat)
	l.Peers.SetProbeTarget(core.MemberToProbe(l.state, o, l.policy))
	if !core.WantsFrequentReports(l.state, o, l.policy) {
		return next
	}
	if o.Now >= l.nextReportAt {
		l.nextReportAt = o.Now.Add(frequentReportInterval)
		l.inbox.observeAgain()
	}
	return min(next, l.nextReportAt)
}

// leaderToWatch returns the leader whose silence must wake the loop, and how long the leader may be
// silent. The name is empty when no silence matters. If this member is the leader, it watches
// whether the others answer its heartbeats.
func leaderToWatch(v *cluster.View, p core.Policy) (string, cluster.Span) {
	leader := v.Leader.Value
	switch {
	case len(v.Cohort.Value.Members) == 0 || leader.Released:
		return "", 0
	case leader.Holder == p.Self.Name:
		return leader.Holder, p.AloneAfter()
	}
	return leader.Holder, p.ProbeAfter()
}
