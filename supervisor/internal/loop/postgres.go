// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// reportInterval returns how often PostgreSQL is reported when nothing but positions changes.
func (l *Loop) reportInterval() cluster.Span {
	return min(max(l.DCS.TTL()/2, 500*cluster.Millisecond), 2*cluster.Second)
}

// observePostgres keeps a stream of reports running. Each stream begins with a current report.
func (l *Loop) observePostgres(ctx context.Context) {
	for ctx.Err() == nil {
		stream, again := context.WithCancel(ctx)
		l.inbox.setRestartReports(again)
		err := l.Postgres.Observe(stream, l.reportInterval(), func(pg core.Postgres) { l.handleReport(ctx, pg) })
		asked := stream.Err() != nil
		again()
		if asked {
			continue
		}
		if err != nil {
			l.Log.Debug("reports about postgresql ended", "error", err)
		}
		sleep.WithContext(ctx, retryPause)
	}
}

// handleReport records one report. If the postmaster has changed, it also asks the launcher for its
// state.
func (l *Loop) handleReport(ctx context.Context, pg core.Postgres) {
	pg.At = l.reportTime(pg.At)
	if l.inbox.receiveReport(pg) && pg.Launched {
		l.askLauncher(ctx)
	}
}

// askLauncher asks the launcher for its state in the background.
func (l *Loop) askLauncher(ctx context.Context) {
	l.lanes.runLatest("deadman probe", func() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		l.probeDeadman(ctx)
	})
}

// reportTime returns an instant that a plugin reported. If the plugin reported no instant, or an
// instant in the future, it returns the current time.
func (l *Loop) reportTime(at cluster.Instant) cluster.Instant {
	now := l.Clock()
	if at == 0 || at > now {
		return now
	}
	return at
}

// startJob starts an action of the PostgreSQL plugin. Only one such action runs at a time: if
// another one is running, the new action is dropped.
func (l *Loop) startJob(ctx context.Context, a core.Action) {
	ctx, cancel := context.WithCancel(ctx)
	job := core.Job{Kind: a.Kind, Epoch: a.Epoch, Since: l.Clock()}
	if !l.inbox.startJob(job, cancel) {
		cancel()
		return
	}
	l.Log.Info("action begun", "action", a.Kind, "epoch", a.Epoch)
	l.lanes.start(func() {
		defer cancel()
		if a.Routes != nil {
			l.tellRoutersAndWait(ctx, *a.Routes)
		}
		done := l.Postgres.Do(ctx, a, func(p core.Job) { l.recordProgress(job, p) })
		done.Kind, done.Epoch, done.At = a.Kind, a.Epoch, l.reportTime(done.At)
		l.logFinished(job, done)
		if done.Outcome != core.OutcomeDone {
			sleep.WithContext(ctx, retryPause)
		}
		l.inbox.changeAndWake(func(in *inbox) {
			in.o.Job, in.cancelJob = nil, nil
			in.o.Finished = append(in.o.Finished, done)
		})
	})
}

func (l *Loop) logFinished(job core.Job, done core.Finished) {
	took := time.Duration(done.At.Sub(job.Since))
	if done.Outcome == core.OutcomeDone {
		l.Log.Info("action done", "action", done.Kind, "epoch", done.Epoch, "took", took)
		return
	}
	l.Log.Warn("action failed", "action", done.Kind, "epoch", done.Epoch, "took", took,
		"outcome", done.Outcome, "error", done.Message)
}

// recordProgress records the progress of an action. It does not wake the loop.
func (l *Loop) recordProgress(job core.Job, p core.Job) {
	l.inbox.mu.Lock()
	defer l.inbox.mu.Unlock()
	if l.inbox.o.Job != nil {
		job.Phase, job.Done, job.Total = p.Phase, p.Done, p.Total
		l.inbox.o.Job = &job
	}
}

// cancelJob cancels the action that the plugin is performing.
func (l *Loop) cancelJob() {
	l.inbox.mu.Lock()
	defer l.inbox.mu.Unlock()
	if l.inbox.cancelJob != nil {
		l.inbox.cancelJob()
	}
}
