// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"maps"
	"slices"
)

// QuietView reports whether two views of the DCS differ only in counters, positions, and renewals
// by this member itself. A renewal by another leader is not quiet, because the lease of the other
// leader counts from the instant at which this member sees the renewal.
func QuietView(before, after *View, self string) bool {
	return before.Era == after.Era && before.Patroni == after.Patroni && before.Identity == after.Identity && before.Config == after.Config &&
		before.Epoch == after.Epoch && before.Cohort.Rev == after.Cohort.Rev && before.Operation == after.Operation &&
		before.Reinits.Rev == after.Reinits.Rev && before.Restart.Rev == after.Restart.Rev &&
		before.Schedule.Rev == after.Schedule.Rev && before.Past.Rev == after.Past.Rev &&
		before.Settings.Rev == after.Settings.Rev && before.Procedure.Rev == after.Procedure.Rev &&
		quietLeader(before.Leader, after.Leader, self) &&
		slices.EqualFunc(before.Members, after.Members, quietMember) &&
		slices.Equal(before.Ballots, after.Ballots) && slices.Equal(before.History, after.History)
}

func quietLeader(before, after Versioned[Leader], self string) bool {
	if before.Rev == after.Rev {
		return true
	}
	if !before.Exists() || !after.Exists() {
		return false
	}
	a, b := before.Value, after.Value
	a.Renewal, a.SentAt, a.LSN = b.Renewal, b.SentAt, b.LSN
	return a == b && a.Holder == self
}

func quietMember(before, after Versioned[Member]) bool {
	if before.Rev == after.Rev {
		return true
	}
	return before.Exists() && after.Exists() && SameMember(before.Value, after.Value)
}

// SameMember reports whether two member records are the same. It ignores the counter of writes, and
// outside an election also positions in the WAL.
func SameMember(a, b Member) bool {
	a.Beat, b.Beat = 0, 0
	if a.ElectionEpoch == 0 && b.ElectionEpoch == 0 {
		a.LSN, b.LSN, a.Replayed, b.Replayed = 0, 0, 0, 0
	}
	return a.Name == b.Name && a.Instance == b.Instance && a.Token == b.Token && a.API == b.API && a.Host == b.Host &&
		a.Port == b.Port && a.Version == b.Version && a.Status == b.Status && a.Role == b.Role &&
		a.Message == b.Message && a.SystemID == b.SystemID && a.ServerVersion == b.ServerVersion &&
		a.Timeline == b.Timeline && a.LSN == b.LSN && a.Replayed == b.Replayed && a.WalEpoch == b.WalEpoch &&
		a.Streaming == b.Streaming && a.Upstream == b.Upstream && a.Checkpointed == b.Checkpointed &&
		slices.Equal(a.PendingRestart, b.PendingRestart) && a.Postmaster == b.Postmaster && a.Job == b.Job && a.NoFailover == b.NoFailover &&
		a.Priority == b.Priority && maps.Equal(a.Tags, b.Tags) && a.Closed == b.Closed && a.Stalled == b.Stalled &&
		slices.Equal(a.Warnings, b.Warnings) && slices.Equal(a.Unreached, b.Unreached) && a.Detached == b.Detached &&
		a.MayLackWAL == b.MayLackWAL && a.MustReach == b.MustReach && a.ElectionEpoch == b.ElectionEpoch &&
		a.Witness == b.Witness && a.OnlyCopy == b.OnlyCopy && a.CannotServe == b.CannotServe && a.CannotFence == b.CannotFence &&
		slices.Equal(a.CannotConnect, b.CannotConnect) && a.TestedFor == b.TestedFor &&
		a.Pools == b.Pools && a.Held == b.Held && a.Stuck == b.Stuck && sameMemory(a.Memory, b.Memory) &&
		slices.Equal(a.Notified, b.Notified) && sameSettings(a.Settings, b.Settings) && slices.Equal(a.Routers, b.Routers)
}

func sameMemory(a, b Memory) bool {
	return a.Epoch == b.Epoch && a.Timeline == b.Timeline && a.SystemID == b.SystemID &&
		a.Paused == b.Paused && a.Voted == b.Voted && slices.Equal(a.Members, b.Members)
}

func sameSettings(a, b MemberSettings) bool {
	return a.Revision == b.Revision && a.Checked == b.Checked && a.Refused == b.Refused &&
		slices.Equal(a.Own, b.Own) && slices.Equal(a.InFiles, b.InFiles) && slices.Equal(a.Differing, b.Differing)
}
