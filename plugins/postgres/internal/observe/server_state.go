// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"time"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/session"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
)

// serverState is what the observer remembers about the server that it watches.
type serverState struct {
	postmaster     datadir.Postmaster
	exit           *process.ExitWatch
	launched       bool
	inUnit         bool      // the launcher started the server in its systemd unit
	firstSeen      moment    // when the observer first saw the server
	lastAsked      moment    // when the last query was sent
	lastReplied    moment    // send time of the last query that the server answered
	lastHeard      time.Time // when the server last sent anything
	settingUp      bool      // see noteSetup
	setUpAt        time.Time // when the setup ended
	replayed       uint64    // the last replayed position that was published
	answer         *answer   // the last complete answer
	answerAsked    moment    // when the query for answer was sent
	answerReceived time.Time // when answer arrived
	pending        []string
	pendingAt      time.Time
	refusedLines   string // lines of its configuration files that the server refuses
	loginProblem   string // why pgvigil's usual login fails
	lowersSettings bool   // the lower settings take effect only at a start as the leader
	lowerAdvice    string // how to make the lower settings take effect
	idleSlotAdvice string // advice about slots that no client reads
	lastError      string // the error or refusal that came instead of an answer
	notReady       bool
	stopping       bool
	receivedTLI    uint32
	upstream       upstreamCache
	silence        silence
	stall          diskStall
	status         pluginv1.Status
	statusSince    time.Time
}

func (s *serverState) close() {
	if s.exit != nil {
		s.exit.Close()
		s.exit = nil
	}
}

// findLauncher finds out whether the launcher started the server. The launcher writes its file a
// little after the start of the server, so findLauncher tries again for some time.
func (s *serverState) findLauncher(c *config.Config) {
	if s.launched || time.Since(s.firstSeen.Time) > 10*time.Second {
		return
	}
	l, ok := launch.RunningLauncher(c.DaemonRunDir)
	s.launched = ok && l.Postmaster() == s.postmaster.Process()
	s.inUnit = s.launched && process.SystemdUnit(l.PID) == c.UnitName()
}

// pendingRestart returns the parameters that take effect at the next start. The attribute manage is
// included if it has changed.
func (s *serverState) pendingRestart(c *config.Config) []string {
	if !s.launched || s.inUnit == c.UseSystemd {
		return s.pending
	}
	return append([]string{"manage"}, s.pending...)
}

// handleReply processes a reply.
func (o *Observer) handleReply(r reply) {
	s := &o.server
	if r.server != s.postmaster.PID {
		return
	}
	now := time.Now()
	s.stall.dataDiskHangs = r.dataDiskHangs
	if r.err == nil {
		s.lastHeard, s.answer, s.lastError, s.notReady = now, r.answer, "", false
		s.answerAsked, s.answerReceived = s.lastAsked, now
		s.stall.noteAnswer(r.answer, s.postmaster.PID, now)
		if rec := r.answer.receiver; rec != nil {
			rec.SilenceNs = int64(
				s.silence.measureSilence(r.answer.heardUnixUs, time.Duration(rec.GetSilenceNs()), now),
			)
		}
		s.receivedTLI = max(s.receivedTLI, r.answer.receivedTimeline)
		o.receiver.setProcess(r.answer.receiverPID)
		o.senders.trackSenders(r.answer.senderPIDs, r.answer.senders, o.source.Intent().Slots, o.Wake)
		o.hints.noteAnswer(r.answer)
		if r.fresh {
			s.pending, s.refusedLines, s.loginProblem, s.pendingAt = r.pending, r.refusedLines, r.loginProblem, now
			o.standbySettings = r.standbySettings
			o.notePendingUpgrade(r.answer.version)
			o.notePendingEnvironment()
			o.noteLoweredSettings(r.standbySettings)
			o.noteIdleSlots(r.idleSlots)
		}
		return
	}
	s.lastError = r.err.Error()
	s.stopping, s.notReady = session.NotReady(r.err)
	if _, message, ok := session.ServerError(r.err); ok {
		s.lastHeard, s.lastError = now, message
	}
	if r.alive {
		s.lastHeard = now
	}
	s.noteSilence(now)
}

// noteSilence notes that the server has not answered a query. A primary that hangs in this way may
// wait for its disk.
func (s *serverState) noteSilence(now time.Time) {
	if s.answer != nil && !s.answer.recovering {
		s.stall.noteSilence(s.postmaster.PID, now)
	}
}

// hasRecentAnswer reports whether the last answer still describes the server. It must be recent,
// and the server must not have refused connections since then.
func (s *serverState) hasRecentAnswer() bool {
	return s.answer != nil && !s.notReady && time.Since(s.answerReceived) <= hungAfter
}

// hasRecentRefusal reports whether the server would certainly refuse connections again. It did so a
// moment ago, and postmaster.pid still says that the server is starting or stopping. Not asking
// saves work, because PostgreSQL starts a process for every such refusal.
func (s *serverState) hasRecentRefusal() bool {
	return s.notReady && (s.postmaster.Status == "starting" || s.postmaster.Status == "stopping") &&
		time.Since(s.lastHeard) < refusalInterval
}

// noteSetup notes whether the postmaster still sets itself up. It allocates shared memory, loads
// libraries and removes temporary files, which can take minutes. It answers nobody meanwhile, and
// postmaster.pid has no status yet.
func (s *serverState) noteSetup() {
	was := s.settingUp
	s.settingUp = s.postmaster.Status == "" && s.lastHeard.Equal(s.firstSeen.Time) && !process.IsStopped(s.postmaster.PID)
	if was {
		s.setUpAt = time.Now()
	}
}

// judgeStatus derives the status from what the server answered.
func (s *serverState) judgeStatus() pluginv1.Status {
	switch {
	case s.settingUp:
		return pluginv1.Status_STATUS_STARTING
	case time.Since(s.lastHeard) > hungAfter && time.Since(s.setUpAt) > hungAfter:
		return pluginv1.Status_STATUS_HUNG
	case s.notReady && s.stopping, s.postmaster.Status == "stopping":
		return pluginv1.Status_STATUS_STOPPING
	case s.notReady, s.answer == nil && s.lastHeard.Equal(s.firstSeen.Time), s.postmaster.Status == "starting":
		return pluginv1.Status_STATUS_STARTING
	}
	return pluginv1.Status_STATUS_RUNNING
}

// watchedProcess is a process whose end the observer notices.
type watchedProcess struct {
	exit *process.ExitWatch
	pid  int
}

// setProcess replaces the watched process. 0 means none.
func (w *watchedProcess) setProcess(pid int) {
	if w.pid == pid {
		return
	}
	if w.exit != nil {
		w.exit.Close()
		w.exit = nil
	}
	w.pid = pid
	if pid != 0 {
		w.exit = process.WatchExit(pid)
	}
}

// walHints are positions on disk where WAL records start. With them, the end of the WAL is found
// without reading everything since the last checkpoint.
type walHints struct {
	unproven        wal.LSN
	newest, earlier wal.LSN
}

func (h *walHints) noteAnswer(a *answer) {
	if a.recovering {
		h.addPosition(a.replayed)
		h.unproven = 0
		return
	}
	if h.unproven != 0 && a.flush >= h.unproven {
		h.addPosition(h.unproven)
	}
	if h.unproven == 0 || a.flush >= h.unproven {
		h.unproven = a.insert
	}
}

func (h *walHints) addPosition(at wal.LSN) {
	if at != 0 && at != h.newest {
		h.newest, h.earlier = at, h.newest
	}
}
