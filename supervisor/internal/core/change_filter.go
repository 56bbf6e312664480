// SPDX-License-Identifier: Apache-2.0

package core

import (
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
)

// IsIdle reports whether this member has nothing to do: it is an open leader whose PostgreSQL
// follows the cohort record, or it is a standby that streams, and all its writes to the DCS are
// confirmed. Changes that QuietView and QuietPostgres call quiet may then wait for the next tick.
// The argument s is the state after the decision, and o is the observation on which the decision is
// based.
func IsIdle(s State, o Observation) bool {
	v, pg := o.View, o.Postgres
	if v == nil || pg == nil {
		return false
	}
	busy := o.Stopping || o.Job != nil || len(s.Retries) > 0
	if busy || s.Voted != 0 || s.MayLackWAL {
		return false
	}
	leaderless := s.LeaderlessSince != 0
	if !s.Claim.Done || leaderless || v.Operation.Value.State == cluster.Pending {
		return false
	}
	if v.Revision < s.LastCommit || pg.At < s.LastJobEnd {
		return false
	}
	if pg.Status != cluster.StatusRunning {
		return false
	}
	if s.Hold.Epoch == 0 {
		return receivesWAL(pg)
	}
	return pg.Role == cluster.RolePrimary && s.inStep()
}

// WantsFrequentReports reports whether PostgreSQL should be observed more often than usual. This is
// necessary while the leader is suspected, and while this member regains its vote. The argument s
// is the state that Decide returned for o.
func WantsFrequentReports(s State, o Observation, p Policy) bool {
	if MemberToProbe(s, o, p) != nil || gatherFacts(s, o, p).isAloneWithoutDCS() {
		return true
	}
	return s.MayLackWAL && o.Postgres != nil && receivesWAL(o.Postgres)
}

// WantsFrequentReads reports whether the DCS must be read again and again, although a watch reports
// its changes. This is necessary at the beginning of an election, because the watch may be
// connected to the host that has failed. It is also necessary for a leader whose heartbeats are no
// longer answered. The argument s is the state that Decide returned for o.
func WantsFrequentReads(s State, o Observation) bool {
	const enough = 5 * cluster.Second
	if o.View == nil {
		return false
	}
	recent := func(since cluster.Instant) bool { return since != 0 && o.Now.Sub(since) < enough }
	voted := s.Voted != 0 && s.Voted == o.View.Epoch.Value.Epoch
	if voted && (s.VotedAt == 0 || recent(s.VotedAt)) {
		return true
	}
	return recent(s.AloneSince) || recent(s.LeaderlessSince)
}

// inStep reports whether the cohort record and the synchronous standbys of PostgreSQL agree.
func (s State) inStep() bool {
	if s.CohortSent.Epoch != 0 || s.SyncProven.String() != s.SyncRequested.String() {
		return false
	}
	return syncSetOf(s.Cohort, s.Hold.Record.Holder).String() == s.SyncRequested.String()
}

// QuietPostgres reports whether two reports about a running PostgreSQL differ only in positions.
func QuietPostgres(before, after *Postgres) bool {
	a, b := before, after
	return a.Status == cluster.StatusRunning && b.Status == cluster.StatusRunning && a.Role == b.Role && a.Message == b.Message &&
		a.Empty == b.Empty && a.HalfRewound == b.HalfRewound && a.SystemID == b.SystemID && a.Timeline == b.Timeline &&
		(a.LSN == 0) == (b.LSN == 0) &&
		quietReceiver(a.Receiver, b.Receiver) && slices.EqualFunc(a.Senders, b.Senders, quietSender) &&
		a.PostmasterPID == b.PostmasterPID && a.StartedUnix == b.StartedUnix && a.ServerVersion == b.ServerVersion &&
		slices.Equal(a.PendingRestart, b.PendingRestart) && a.Launched == b.Launched && a.DataDir == b.DataDir &&
		a.Closed == b.Closed && a.Lowers == b.Lowers && a.Advice == b.Advice && a.Upstream == b.Upstream &&
		a.Restores == b.Restores && a.Checkpointed == b.Checkpointed && slices.Equal(a.Slots, b.Slots) &&
		a.SyncNames == b.SyncNames && a.SyncSettled == b.SyncSettled && a.SyncBarrier == b.SyncBarrier &&
		a.ReplayPaused == b.ReplayPaused && a.SettingsTooLow == b.SettingsTooLow && a.Stalled == b.Stalled &&
		a.FellShort == b.FellShort && a.Confirmed == b.Confirmed && a.Namesake == b.Namesake &&
		slices.Equal(a.Warnings, b.Warnings)
}

func quietReceiver(a, b *Receiver) bool {
	if a == nil || b == nil {
		return a == b
	}
	x := *a
	x.Silence = b.Silence
	return x == *b
}

func quietSender(a, b Sender) bool {
	a.Sent, a.Write, a.Flush, a.Replay = b.Sent, b.Write, b.Flush, b.Replay
	return a == b
}
