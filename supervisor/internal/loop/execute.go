// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// startAction starts one action. It never waits for the end of the action.
func (l *Loop) startAction(ctx context.Context, a core.Action) {
	switch a.Kind {
	case core.ActCommit:
		l.startCommit(ctx, a.Commit)
	case core.ActFence:
		l.fencePostgres(ctx)
	case core.ActCancel:
		l.cancelJob()
	case core.ActArm, core.ActDisarm:
		l.setDeadman(ctx, a)
	case core.ActRoute:
		l.tellRouters(ctx, *a.Routes)
	case core.ActHoldBack:
		l.holdBack(ctx, a)
	case core.ActLetGo:
		l.letGo(ctx, a)
	case core.ActPromise:
		l.Peers.SendPromise(*a.Promise)
	case core.ActExit:
		l.ended = errExit
	case core.ActRefuse:
		l.ended = fmt.Errorf("%w: %s", ErrRefused, a.Message)
	default:
		l.startJob(ctx, a)
	}
}

// fenceTimeout limits one attempt to kill PostgreSQL. The core tries again.
const fenceTimeout = 5 * time.Second

// fencePostgres kills PostgreSQL and all processes that it left behind. It works without the
// plugin. It cancels the plugin's own work if that is in the way.
func (l *Loop) fencePostgres(ctx context.Context) {
	l.lanes.runIfFree("fence", func() {
		l.Log.Warn("fencing postgresql")
		l.cancelJob()
		// Fencing that has begun is completed even if the supervisor is ending.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), fenceTimeout)
		defer cancel()
		if err := l.Fencer.Fence(ctx); err != nil {
			l.Log.Error("fencing failed", "error", err)
			sleep.WithContext(ctx, retryPause)
			l.inbox.wakeLoop()
			return
		}
		l.inbox.changeAndWake(func(in *inbox) { in.setPostgres(stateAfterFencing(in.o.Postgres, l.Clock())) })
		l.inbox.observeAgain() // only the plugin can read where the WAL ends
	})
}

// stateAfterFencing returns the state of PostgreSQL after fencing. The end of the WAL is not known
// until the plugin reports it.
func stateAfterFencing(pg *core.Postgres, now cluster.Instant) core.Postgres {
	out := core.Postgres{}
	if pg != nil {
		out = *pg
	}
	out.At, out.Status, out.Empty = now, cluster.StatusCrashed, true
	out.LSN, out.PostmasterPID, out.Receiver, out.Senders = 0, 0, nil, nil
	return out
}

// setDeadman arms or disarms the deadman and reports what the launcher confirms.
func (l *Loop) setDeadman(ctx context.Context, a core.Action) {
	l.lanes.runIfFree("deadman", func() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		confirmed := core.Deadman{Present: true}
		life := l.inbox.currentLife()
		var err error
		if a.Kind == core.ActArm {
			confirmed.ArmedUntil = a.Until
			err = l.Fencer.Arm(ctx, a.Until)
		} else {
			err = l.Fencer.Disarm(ctx)
		}
		if err != nil {
			l.Log.Warn("deadman not set", "action", a.Kind, "error", err)
			sleep.WithContext(ctx, retryPause)
			l.probeDeadman(ctx)
			return
		}
		l.recordDeadman(life, confirmed)
	})
}

// probeDeadman asks the launcher for its state. It asks again if PostgreSQL got another launcher in
// the meantime.
func (l *Loop) probeDeadman(ctx context.Context) {
	for {
		life := l.inbox.currentLife()
		d, err := l.Fencer.Status(ctx)
		if err != nil {
			d = core.Deadman{}
		}
		if l.recordDeadman(life, d) {
			return
		}
	}
}

// recordDeadman records the state that a launcher reported. The argument life identifies the start
// of PostgreSQL that the launcher belongs to. recordDeadman returns false if PostgreSQL was started
// again since then. A deadline that only moved does not wake the loop.
func (l *Loop) recordDeadman(life int, d core.Deadman) (current bool) {
	l.inbox.mu.Lock()
	old := l.inbox.o.Deadman
	if current = l.inbox.lives == life; current {
		l.inbox.o.Deadman = d
	}
	l.inbox.mu.Unlock()
	if old.ArmedUntil == 0 || d.ArmedUntil == 0 {
		l.inbox.wakeLoop()
	}
	return current
}
