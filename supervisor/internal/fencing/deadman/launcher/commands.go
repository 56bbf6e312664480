// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"errors"
	"fmt"
	"os"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
)

// carryOut carries out one command. The reply to kill and wait is sent when PostgreSQL has ended.
// The other commands are answered immediately.
func (l *Launcher) carryOut(c command) {
	switch c.verb {
	case "arm", "disarm":
		c.reply <- replyOf(l.setDeadline(c))
	case "status":
		c.reply <- deadman.Reply{OK: true, Status: l.status()}
	case "kill":
		l.shutdown.waiters = append(l.shutdown.waiters, c.reply)
		l.beginShutdown(deadman.CauseKill, c.grace)
	case "wait":
		l.shutdown.waiters = append(l.shutdown.waiters, c.reply)
	}
}

// setDeadline arms the timers, or disarms them if c.at is 0. It refuses once the shutdown has
// begun: if the launcher then gets stuck, the kill timer still ends PostgreSQL.
func (l *Launcher) setDeadline(c command) error {
	if l.shutdown.begun {
		return errors.New("postgres is being ended")
	}
	if err := l.checkOrder(c); err != nil {
		return err
	}
	return l.setTimers(c.at)
}

// checkOrder returns an error if a command was issued before the last command that was applied.
// Such a command waited in the socket while the launcher was stopped.
func (l *Launcher) checkOrder(c command) error {
	if c.issued < l.lastIssued {
		return fmt.Errorf("issued at %d, before the last command applied (%d)", c.issued, l.lastIssued)
	}
	l.lastIssued = c.issued
	return nil
}

// setTimers sets both timers. The kill timer comes first, because it needs no help of the launcher.
func (l *Launcher) setTimers(at int64) error {
	if err := errors.Join(l.kill.set(at), l.soft.set(at)); err != nil {
		return err
	}
	l.armed = at
	return nil
}

func (l *Launcher) status() *deadman.Status {
	list, err := procfs.Descendants(os.Getpid())
	if err != nil {
		l.cfg.Log.Error("processes of postgres not listed", "error", err)
	}
	return &deadman.Status{
		Record:       l.record,
		ArmedUntilNs: l.armed,
		Running:      !l.shutdown.postmasterEnded,
		Stopping:     l.shutdown.begun,
		Children:     len(list),
		UptimeNs:     deadman.BootNow() - l.forkedAt,
	}
}

func replyOf(err error) deadman.Reply {
	if err != nil {
		return deadman.Reply{Error: err.Error()}
	}
	return deadman.Reply{OK: true}
}
