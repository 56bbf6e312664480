// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
)

// Run watches the server until ctx ends.
func (o *Observer) Run(ctx context.Context) {
	var meter sync.WaitGroup
	defer meter.Wait()
	meter.Go(func() { o.meterWork(ctx) })
	timer := time.NewTimer(0)
	defer timer.Stop()
	defer o.stopWatching()
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-o.worker.replies:
			o.worker.busy = false
			o.handleReply(r)
			o.server.lastReplied = o.server.lastAsked
			o.publishRunning(o.server.lastReplied)
			if o.askAgain {
				o.checkServer(ctx)
			}
		case <-timer.C:
			if o.worker.busy {
				o.server.noteSilence(time.Now())
				o.publishWithoutReply() // publish what is certain without a reply
			}
			o.checkServer(ctx)
		case <-o.wake:
			waiting := o.worker.busy
			o.checkServer(ctx)
			if waiting {
				continue // frequent wake-ups must not postpone the state without a reply
			}
		case <-o.server.exit.Done():
			o.checkServer(ctx)
		case <-o.receiver.exit.Done():
			o.receiver.setProcess(0)
			o.checkServer(ctx)
		}
		delay := o.nextDelay(time.Since(o.server.statusSince))
		timer.Reset(o.server.stall.shortenDelay(o.senders.shortenDelay(delay)))
	}
}

// publishWithoutReply publishes a state while the observer waits for a reply. Its time is the time
// of the last query that the server answered. Before the first reply, it is the time when the
// server was first seen.
func (o *Observer) publishWithoutReply() {
	began := o.server.lastReplied
	if began.IsZero() {
		began = o.server.firstSeen
	}
	o.publishRunning(began)
}

// stopWatching releases everything that Run holds: the watched processes and the connection.
func (o *Observer) stopWatching() {
	o.server.close()
	o.receiver.setProcess(0)
	o.senders.close()
	if o.worker.busy {
		<-o.worker.replies
	}
	o.worker.closeConnection()
}

// checkServer finds out whether a server runs. If none runs, it publishes the state at once.
// Otherwise it asks the server, and the state is published after the reply. If an earlier reply is
// still missing, it notes to ask again after that.
func (o *Observer) checkServer(ctx context.Context) {
	c, began := o.source.Config(), readClocks()
	if c == nil {
		return
	}
	server, running, err := datadir.FindPostmaster(c.DataDir)
	switch {
	case err != nil:
		o.publish(unknownState(c, err), began)
	case !running:
		o.server.close()
		o.server = serverState{statusSince: o.server.statusSince, status: o.server.status}
		o.receiver.setProcess(0)
		o.senders.close()
		o.publishStatus(o.describeStopped(ctx, c), began)
	default:
		o.watchServer(ctx, c, server, began)
		o.server.noteSetup()
		o.askServer(ctx, c, began)
	}
}

// askServer starts the queries, unless the server would certainly refuse them.
func (o *Observer) askServer(ctx context.Context, c *config.Config, began moment) {
	o.askAgain = o.worker.busy
	if o.worker.busy {
		return
	}
	if o.server.hasRecentRefusal() {
		o.publishRunning(began)
		return
	}
	pending := o.recheck.Swap(false) || time.Since(o.server.pendingAt) > settingsInterval
	o.server.lastAsked = began
	o.worker.startQuery(ctx, c, o.server.postmaster, pending)
}

// watchServer starts to watch a server, unless it is watched already. The time since must not be
// later than that of the first query, because the supervisor ignores a report that goes back in time.
func (o *Observer) watchServer(ctx context.Context, c *config.Config, server datadir.Postmaster, since moment) {
	if o.server.postmaster.PID == server.PID && o.server.postmaster.StartTicks == server.StartTicks {
		o.server.postmaster = server
		o.server.findLauncher(c)
		return
	}
	o.server.close()
	o.files.dropSearch()
	o.hints = walHints{} // this server may fail to replay the WAL that the hints would skip
	o.server = serverState{
		postmaster:  server,
		exit:        process.WatchExit(server.PID),
		firstSeen:   since,
		lastHeard:   since.Time,
		statusSince: since.Time,
	}
	o.server.findLauncher(c)
	if o.server.launched {
		o.server.answer = o.primaryByFiles(ctx, c)
	}
}
