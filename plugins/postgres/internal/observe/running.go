// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// publishRunning publishes what is known about the running server.
func (o *Observer) publishRunning(began moment) {
	c, s := o.source.Config(), &o.server
	if c == nil || s.postmaster.PID == 0 {
		return
	}
	out := &pluginv1.ObserveResponse{
		Status: s.judgeStatus(), Role: pluginv1.Role_ROLE_UNKNOWN, DataDir: c.DataDir,
		PostmasterPid: int32(s.postmaster.PID), PostmasterStartUnix: s.postmaster.StartUnix,
		Launched: s.launched, PendingRestart: s.pendingRestart(c), SystemIdentifier: o.systemID(c),
	}
	end, alone := o.source.WALEndWithoutUpstream(s.postmaster)
	switch {
	case s.hasRecentAnswer():
		began = s.answerAsked
		o.fillFromAnswer(out, c, s.answer)
		if alone && s.answer.recovering { // the standby may not have replayed all of its WAL
			out.Lsn, out.Timeline = max(out.Lsn, uint64(end.Flushed())), max(out.Timeline, end.Timeline)
		}
	case alone && (out.GetStatus() == pluginv1.Status_STATUS_STARTING || out.GetStatus() == pluginv1.Status_STATUS_RUNNING):
		o.fillWithoutUpstream(out, end)
	default:
		o.fillFromOldAnswer(out, c)
	}
	out.Message, out.Stalled = o.runningMessage(c, out.GetStatus()), s.stall.isLong(time.Now())
	out.Advice = cmp.Or(s.lowerAdvice, s.idleSlotAdvice, o.source.RoleRepair(), o.source.DelaySuspension())
	o.publishStatus(out, began)
}

// publishStatus publishes a state. If the status has changed, it notes the time.
func (o *Observer) publishStatus(out *pluginv1.ObserveResponse, began moment) {
	if out.GetStatus() != o.server.status {
		o.server.status, o.server.statusSince = out.GetStatus(), time.Now()
	}
	o.source.AddFindings(out)
	o.addWarnings(out)
	o.publish(out, began)
}

// fillWithoutUpstream adds what is certain about a standby without an upstream that accepts no
// sessions.
func (o *Observer) fillWithoutUpstream(out *pluginv1.ObserveResponse, end datadir.WALEnd) {
	out.Status, out.Role, out.Closed = pluginv1.Status_STATUS_STARTING, pluginv1.Role_ROLE_STANDBY, true
	out.Lsn, out.Timeline = uint64(end.Flushed()), end.Timeline
	in := o.source.Intent()
	out.SynchronousStandbyNames = in.SyncNames
	_, out.SyncSettled = o.source.SyncNamesInForce(o.server.postmaster, in.SyncNamesNow(), time.Time{})
}

// fillFromOldAnswer adds what is still true although the last answer is old. A primary stays a
// primary on the same timeline, and its WAL position does not go back. The walsenders and the
// position of a standby are not known any more. If the server has never answered but the launcher
// started it, the files of the start tell its role.
func (o *Observer) fillFromOldAnswer(out *pluginv1.ObserveResponse, c *config.Config) {
	o.recognizePromotion(c)
	a, running := o.server.answer, out.GetStatus() == pluginv1.Status_STATUS_RUNNING
	switch {
	case a != nil && !a.recovering:
		out.Role, out.Timeline, out.Lsn, out.ServerVersion = pluginv1.Role_ROLE_PRIMARY, a.timeline, uint64(
			a.flush,
		), a.version
		out.Checkpointed, out.Closed = a.controlTimeline == a.timeline, running
		out.NamesakeLsn = uint64(o.identifySenders(a, o.source.Intent()).namesakeLSN)
	case (a != nil || o.server.launched) && datadir.HasStandbySignal(c.DataDir):
		out.Role, out.Closed = pluginv1.Role_ROLE_STANDBY, running
		if a != nil {
			out.ServerVersion = a.version
		}
		if up := o.source.Intent().Upstream; up != nil {
			out.Upstream = up.Name
		}
	}
}

// recognizePromotion finds out by the files whether a standby has become a primary since its last
// answer. A standby can be promoted without a session, and may accept none afterwards. Its clients
// may work nevertheless, for example if somebody took the login from pgvigil's roles.
func (o *Observer) recognizePromotion(c *config.Config) {
	s := &o.server
	if !s.launched || s.answer != nil && !s.answer.recovering {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if primary := o.primaryByFiles(ctx, c); primary != nil {
		s.answer, s.answerReceived = primary, time.Time{}
	}
}

// primaryByFiles returns what the files tell about a primary that the launcher started. It returns
// nil if they do not prove that the server is an open primary. The WAL position is left out.
//
// Without this, a primary that accepts no session of a new plugin process would not be recognized.
// Example: somebody restarts pgvigil while all connections are in use. The supervisor would then
// lead the clients away from a healthy primary.
func (o *Observer) primaryByFiles(ctx context.Context, c *config.Config) *answer {
	if open, err := datadir.IsOpenPrimary(c.DataDir); !open || err != nil || o.files.readControl(ctx, c) != nil {
		return nil
	}
	timeline, _, err := datadir.RecoveryTimeline(c.WALDir(), o.files.control)
	if err != nil {
		return nil
	}
	version, _ := datadir.ProgramVersion(ctx, c)
	return &answer{timeline: timeline, controlTimeline: o.files.control.Timeline, version: version}
}

// fillFromAnswer adds what the server answered last.
func (o *Observer) fillFromAnswer(out *pluginv1.ObserveResponse, c *config.Config, a *answer) {
	in := o.source.Intent()
	found := o.identifySenders(a, in)
	out.ServerVersion, out.SynchronousStandbyNames, out.Senders = a.version, a.syncNames, found.senders
	barrier, settled := o.source.SyncNamesInForce(o.server.postmaster, a.syncNames, o.server.answerAsked.Time)
	out.SyncSettled = settled && (a.recovering || barrier != 0)
	for _, name := range a.slots {
		if slices.Contains(in.Slots, name) {
			out.Slots = append(out.Slots, name)
		}
	}
	if !a.recovering {
		out.Role, out.Timeline, out.Lsn = pluginv1.Role_ROLE_PRIMARY, a.timeline, uint64(a.flush)
		out.Checkpointed = a.controlTimeline == a.timeline
		out.SyncBarrierLsn, out.NamesakeLsn = uint64(barrier), uint64(found.namesakeLSN)
		return
	}
	if in.CommitsBlocked && a.syncNames == in.SyncNamesNow() {
		out.SynchronousStandbyNames = in.SyncNames // no commit is acknowledged with an earlier value
	}
	out.Role, out.Timeline = pluginv1.Role_ROLE_STANDBY, o.standbyTimeline(c, a)
	out.ReceivedLsn, out.ReplayedLsn = uint64(a.received), uint64(a.replayed)
	out.Lsn = max(out.ReceivedLsn, out.ReplayedLsn)
	streamEnded := a.received == a.replayed && !a.received.IsPageStart() // at the end of a record
	if in.Upstream == nil && a.receiver == nil && !streamEnded {
		out.Lsn = max(out.Lsn, uint64(o.endWithFragment(c, out.Timeline, a.replayed)))
	}
	out.Receiver, out.Upstream = a.receiver, o.server.upstream.findName(c, in, a.conninfo)
	out.Restores = a.restores
	out.ReplayPaused, out.ReplayedAtUnixNs = a.paused, a.replayedAt
	out.Lowers = o.server.lowersSettings && !in.StartedToLead
}

// endWithFragment returns where the WAL of a detached standby ends, with the beginning of a record
// that it cannot replay. After a restart, PostgreSQL does not report this part. The member would
// then seem to have lost WAL, and would have no vote.
func (o *Observer) endWithFragment(c *config.Config, timeline uint32, replayed wal.LSN) wal.LSN {
	r := wal.Reader{Dir: c.WALDir(), SegmentSize: o.files.control.SegmentSize, Timeline: timeline}
	if r.SegmentSize == 0 {
		return replayed
	}
	defer r.Close()
	if wal.NewestTimeline(r.Dir, replayed, r.SegmentSize) == timeline { // or the fragment is another timeline's
		r.History, _ = wal.ReadHistory(r.Dir, timeline) // without it, the reader finds less
	}
	end, _ := r.FragmentEnd(replayed)
	return end
}

// standbyTimeline returns the timeline of the last WAL that a standby has. Usually the WAL receiver
// has reported it. If there is no WAL receiver now, the function also checks the WAL files. A WAL
// receiver may have started after the last check, written WAL of another timeline, and ended.
func (o *Observer) standbyTimeline(c *config.Config, a *answer) uint32 {
	if o.server.receivedTLI == 0 || a.receiver == nil {
		o.server.receivedTLI = max(
			o.server.receivedTLI,
			wal.NewestTimeline(c.WALDir(), max(a.received, a.replayed), o.files.control.SegmentSize),
		)
	}
	return max(o.server.receivedTLI, a.controlTimeline, a.minTimeline)
}

func (o *Observer) runningMessage(c *config.Config, status pluginv1.Status) string {
	if full := fullDisk(c); full != "" {
		return full
	}
	if o.server.stall.isLong(time.Now()) {
		return stalledMessage
	}
	switch status {
	case pluginv1.Status_STATUS_HUNG:
		return fmt.Sprintf("no answer for %d s: %s", int(time.Since(o.server.lastHeard).Seconds()), o.server.lastError)
	case pluginv1.Status_STATUS_RUNNING, pluginv1.Status_STATUS_STARTING:
		return cmp.Or(o.server.lastError, o.server.loginProblem, o.source.RefusedSettings(), o.server.refusedLines)
	}
	return ""
}

// fullDisk returns a message if a directory has no space for another WAL segment.
func fullDisk(c *config.Config) string {
	const least = 16 << 20
	for _, dir := range []string{c.DataDir, c.WALDir(), filepath.Dir(c.DataDir)} {
		var st unix.Statfs_t
		if unix.Statfs(dir, &st) == nil && st.Bavail*uint64(st.Bsize) < least && st.Blocks > 0 {
			return "no space left on device: " + dir
		}
	}
	return ""
}
