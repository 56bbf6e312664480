// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"os"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"golang.org/x/sys/unix"
)

// shortGrace is the time from SIGQUIT to SIGKILL if nobody asked for another time. It leaves half
// of SoftLead for the kernel to end the processes. sigkillInterval is the time until the launcher
// looks for survivors again.
const (
	shortGrace      = 50 * time.Millisecond
	sigkillInterval = 10 * time.Millisecond
)

// shutdown is the state of the shutdown of PostgreSQL. The first cause begins the shutdown, and
// nothing takes it back.
type shutdown struct {
	begun           bool
	postmasterEnded bool // the postmaster has ended
	nothingLeft     bool // no descendant is left
	exit            deadman.Exit
	next            *time.Timer // when to send SIGKILL (again); nil before the shutdown
	at              time.Time   // the time of next
	waiters         []chan deadman.Reply
}

// sigkillChannel returns the channel that says when to send SIGKILL. Before the shutdown has begun,
// the channel is nil, so that nothing is ever received.
func (e *shutdown) sigkillChannel() <-chan time.Time {
	if e.next == nil {
		return nil
	}
	return e.next.C
}

// sigkillWithin makes sure that SIGKILL is sent after d at the latest. It never postpones SIGKILL.
func (e *shutdown) sigkillWithin(d time.Duration) {
	at := time.Now().Add(d)
	if e.next != nil && e.at.Before(at) {
		return
	}
	e.scheduleSIGKILL(d)
}

// scheduleSIGKILL sets the time of the next SIGKILL to d from now.
func (e *shutdown) scheduleSIGKILL(d time.Duration) {
	e.at = time.Now().Add(d)
	if e.next == nil {
		e.next = time.NewTimer(d)
		return
	}
	e.next.Reset(d) // Reset drops a tick that nobody has received
}

// beginShutdown starts the shutdown of PostgreSQL. It sends SIGQUIT to the postmaster, which passes
// the signal on and waits for its backends. After grace, all processes get SIGKILL.
func (l *Launcher) beginShutdown(cause string, grace time.Duration) {
	if !l.shutdown.begun {
		l.shutdown.begun = true
		l.shutdown.exit.Cause = cause
		l.cfg.Log.Warn("ending postgres", "cause", cause)
	}
	if !l.shutdown.postmasterEnded {
		l.signalPostmaster(unix.SIGQUIT)
	}
	l.shutdown.sigkillWithin(grace)
}

// handlePostmasterExit records how the postmaster ended, and begins to end the processes that the
// postmaster left.
func (l *Launcher) handlePostmasterExit(e postmasterExit) {
	l.shutdown.postmasterEnded = true
	l.shutdown.exit.ExitCode = e.status.ExitStatus()
	if e.status.Signaled() {
		l.shutdown.exit.Signal = int(e.status.Signal())
	}
	l.signalDescendants(unix.SIGQUIT)
	l.beginShutdown(deadman.CausePostmaster, shortGrace)
}

// handleDeadline begins the shutdown when the soft timer has fired, shortly before the kill timer.
// It does nothing if the deadline has been moved in the meantime.
func (l *Launcher) handleDeadline() {
	if l.armed == 0 || deadman.BootNow() < l.armed-int64(deadman.SoftLead) {
		return
	}
	l.beginShutdown(deadman.CauseDeadline, shortGrace)
}

// killRemaining sends SIGKILL to all processes that are left. The postmaster is the first, so that
// it forks no more. This is repeated until the last process has been reaped, because a process may
// have been started while the list was made.
func (l *Launcher) killRemaining() {
	if !l.shutdown.postmasterEnded {
		l.signalPostmaster(unix.SIGKILL)
	}
	l.signalDescendants(unix.SIGKILL)
	l.shutdown.scheduleSIGKILL(sigkillInterval)
}

// signalPostmaster uses the identity of the postmaster and not only its pid, because another
// goroutine reaps the postmaster.
func (l *Launcher) signalPostmaster(sig unix.Signal) {
	if err := deadman.Signal(l.record.Postmaster(), sig); err != nil {
		l.cfg.Log.Error("signal not sent", "error", err)
	}
}

func (l *Launcher) signalDescendants(sig unix.Signal) {
	list, err := procfs.Descendants(os.Getpid())
	if err != nil {
		l.cfg.Log.Error("processes of postgres not listed", "error", err)
	}
	for _, p := range list {
		if err := deadman.Signal(p, sig); err != nil {
			l.cfg.Log.Error("signal not sent", "error", err)
		}
	}
}

// forwardSignal forwards to PostgreSQL a signal that an administrator or a service manager sent to
// the launcher. SIGTERM would make the postmaster wait for every client, so the postmaster gets
// SIGINT instead, which is a fast shutdown.
func (l *Launcher) forwardSignal(s os.Signal) {
	switch s {
	case unix.SIGTERM, unix.SIGINT:
		l.cfg.Log.Warn("told to end by a signal that pgvigil did not send", "signal", s)
		l.signalPostmaster(unix.SIGINT)
	case unix.SIGHUP, unix.SIGQUIT:
		l.signalPostmaster(s.(unix.Signal))
	}
}
