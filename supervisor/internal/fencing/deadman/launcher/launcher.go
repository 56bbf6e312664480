// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
	"golang.org/x/sys/unix"
)

// Launcher runs PostgreSQL once.
type Launcher struct {
	cfg      Config
	record   launcherfiles.Record
	forkedAt int64 // when the postmaster was forked

	kill  *killTimer
	soft  *softTimer
	srv   *server
	locks []*os.File // locks on run directory and data directory

	commands chan command
	exits    chan postmasterExit
	empty    chan struct{}
	fired    chan struct{}
	signals  chan os.Signal

	armed      int64 // instant of the kill timer, 0 if not armed
	lastIssued int64 // when the last applied arm or disarm was issued
	shutdown   shutdown
}

// New returns a launcher that has not started.
func New(cfg Config) *Launcher {
	return &Launcher{
		cfg:      cfg,
		commands: make(chan command),
		exits:    make(chan postmasterExit, 1),
		empty:    make(chan struct{}),
		fired:    make(chan struct{}, 1),
		signals:  make(chan os.Signal, 16),
	}
}

// Run starts PostgreSQL and returns when PostgreSQL has ended and no descendant is left. Call it
// from the main goroutine: the thread of this goroutine becomes the parent of PostgreSQL and must
// live as long as the process. After Run, the process should end immediately with the exit code of
// PostgreSQL.
func (l *Launcher) Run() (deadman.Exit, error) {
	runtime.LockOSThread() // never unlocked, so that the thread lives as long as the process
	if err := l.start(); err != nil {
		return deadman.Exit{}, err
	}
	for !l.shutdown.nothingLeft {
		l.handleEvent()
	}
	return l.finish()
}

// start locks the directories, opens the socket and forks the postmaster. It writes the record
// before the fork, so that Fence always knows which processes to kill.
func (l *Launcher) start() error {
	if err := l.cfg.checkAndComplete(); err != nil {
		return err
	}
	held, err := lockRunDir(l.cfg.RunDir)
	if err != nil {
		return err
	}
	l.locks = append(l.locks, held)
	if err := l.prepare(); err != nil {
		return err
	}
	if err := l.forkPostmaster(); err != nil {
		return errors.Join(err, removeFiles(l.cfg.RunDir))
	}
	if err := detachOutput(l.cfg.Output); err != nil {
		l.cfg.Log.Warn("standard output and error not detached", "error", err)
	}
	go reapChildren(l.record.PostmasterPID, l.exits, l.empty)
	go l.soft.run(l.fired)
	go l.srv.run()
	l.cfg.Started()
	return nil
}

// prepare does everything that can fail before PostgreSQL exists.
func (l *Launcher) prepare() error {
	if err := errors.Join(removeFiles(l.cfg.RunDir), removeFile(l.cfg.RunDir, deadman.ExitFile)); err != nil {
		return fmt.Errorf("clear run directory: %w", err)
	}
	if err := l.enterDataDir(); err != nil {
		return err
	}
	if err := becomeSubreaper(); err != nil {
		return err
	}
	// These signals are caught and not ignored, because PostgreSQL and its commands would inherit
	// ignored signals. SIGPIPE must not end the launcher when the reader of its log is gone.
	signal.Notify(l.signals, unix.SIGHUP, unix.SIGINT, unix.SIGTERM, unix.SIGQUIT, unix.SIGPIPE)
	var err error
	if l.kill, err = newKillTimer(); err != nil {
		return err
	}
	if l.soft, err = newSoftTimer(); err != nil {
		return err
	}
	if l.record, err = newRecord(l.cfg.DataDir); err != nil {
		return err
	}
	if err := writeJSON(l.cfg.RunDir, launcherfiles.RecordFile, l.record); err != nil {
		return err
	}
	l.srv, err = listenSocket(l.cfg.RunDir, l.commands)
	return err
}

func newRecord(dataDir string) (launcherfiles.Record, error) {
	self, err := procfs.FindProcess(os.Getpid())
	if err != nil {
		return launcherfiles.Record{}, fmt.Errorf("own identity: %w", err)
	}
	boot, err := launcherfiles.BootID()
	if err != nil {
		return launcherfiles.Record{}, err
	}
	return launcherfiles.Record{PID: self.PID, StartTicks: self.StartTicks, DataDir: dataDir, BootID: boot}, nil
}

func (l *Launcher) forkPostmaster() error {
	pid, err := spawnPostmaster(l.cfg.Command, l.cfg.Output)
	if err != nil {
		return err
	}
	l.forkedAt = deadman.BootNow()
	l.record.PostmasterPID = pid
	if p, err := procfs.FindProcess(pid); err == nil {
		l.record.PostmasterStartTicks = p.StartTicks
	}
	l.cfg.Log.Info("postmaster started", "pid", pid, "data_dir", l.cfg.DataDir)
	if err := writeJSON(l.cfg.RunDir, launcherfiles.RecordFile, l.record); err != nil {
		// Without a record, nobody could fence this postmaster. It has no children yet, or they die
		// with it.
		return errors.Join(err, unix.Kill(pid, unix.SIGKILL))
	}
	return nil
}

// handleEvent waits for one event and handles it.
func (l *Launcher) handleEvent() {
	select {
	case c := <-l.commands:
		l.carryOut(c)
	case e := <-l.exits:
		l.handlePostmasterExit(e)
	case <-l.fired:
		l.handleDeadline()
	case s := <-l.signals:
		l.forwardSignal(s)
	case <-l.shutdown.sigkillChannel():
		l.killRemaining()
	case <-l.empty:
		l.shutdown.nothingLeft = true
	}
}

// finish writes and removes the files as the comment of package deadman describes, answers the
// waiting commands, and disarms the timers.
func (l *Launcher) finish() (deadman.Exit, error) {
	select { // the end of the postmaster was reported first, but select chooses among ready channels at random
	case e := <-l.exits:
		l.handlePostmasterExit(e)
	default:
	}
	exit := l.shutdown.exit
	exit.AtBoottimeNs, exit.Empty = deadman.BootNow(), true
	exit.PostmasterPID, exit.BootID = l.record.PostmasterPID, l.record.BootID
	err := errors.Join(l.setTimers(0), writeJSON(l.cfg.RunDir, deadman.ExitFile, exit), removeFiles(l.cfg.RunDir))
	for _, f := range l.locks {
		f.Close() // the next launcher may start now
	}
	for _, reply := range l.shutdown.waiters {
		reply <- deadman.Reply{OK: true, Exit: &exit}
	}
	l.cfg.Log.Info("postgres ended completely", "cause", exit.Cause, "exit_code", exit.ExitCode, "signal", exit.Signal)
	l.srv.close(exit, flushLimit)
	return exit, err
}

const flushLimit = 200 * time.Millisecond
