// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// complainAfter is how long a server may be starting without progress before its state shows what
// PostgreSQL complains about.
const complainAfter = 3 * time.Second

// preparationLimit is how long a postmaster may prepare its start without visible work, for example
// while a library waits for a server. Another start would need this time again.
const preparationLimit = 30 * time.Second

// workWatch counts the progress of the server: see ObserveResponse.work_done.
type workWatch struct {
	done atomic.Uint64
	// postmaster is the server whose processes are metered. It is 0 while the answers of the server
	// tell enough, so that a server that simply runs costs nothing.
	postmaster atomic.Int32
	changed    chan struct{}
	// complaint is what PostgreSQL has logged while it does not advance, or nil.
	complaint atomic.Pointer[string]
}

// WorkDone returns a number that changes whenever the server advances.
func (o *Observer) WorkDone() uint64 { return o.work.done.Load() }

// NoteProgress notes that the server has advanced.
func (o *Observer) NoteProgress() { o.work.done.Add(1) }

// addWork adds the progress to a state that is about to be published, and decides whether the
// processes of the server must be metered. The caller holds o.mu.
func (o *Observer) addWork(state *pluginv1.ObserveResponse) {
	if replayed := state.GetReplayedLsn(); replayed != 0 && replayed != o.server.replayed {
		o.server.replayed = replayed
		o.NoteProgress()
	}
	state.WorkDone = o.WorkDone()
	if why := o.work.complaint.Load(); why != nil && state.GetStatus() == pluginv1.Status_STATUS_STARTING {
		state.Message = "PostgreSQL does not advance: " + *why
	}
	var postmaster int32
	mayRecover := state.GetRole() != pluginv1.Role_ROLE_PRIMARY && (state.GetReplayedLsn() == 0 || o.lookOftenCount.Load() > 0)
	if isTransient(state) || mayRecover {
		postmaster = state.GetPostmasterPid()
	}
	if o.work.postmaster.Swap(postmaster) != postmaster {
		select {
		case o.work.changed <- struct{}{}:
		default:
		}
	}
}

// meterWork meters the processes of the server whenever addWork asks for it, until ctx ends.
func (o *Observer) meterWork(ctx context.Context) {
	for ctx.Err() == nil {
		if pid := o.work.postmaster.Load(); pid != 0 {
			o.meterServer(ctx, pid)
			continue
		}
		select {
		case <-o.work.changed:
		case <-ctx.Done():
		}
	}
}

// meterServer meters one server. It begins with a pause, so that a quick failover is not delayed.
func (o *Observer) meterServer(ctx context.Context, postmaster int32) {
	defer o.work.complaint.Store(nil)
	var m process.Meter
	nextComplaint := time.Now().Add(complainAfter)
	for pause := process.SampleInterval; sleep.WithContext(ctx, pause) && o.work.postmaster.Load() == postmaster; {
		c, began := o.source.Config(), time.Now()
		switch {
		case datadir.IsProgress(c.DataDir, m.Sample(process.ServerProcesses(int(postmaster)))), isPreparing(c.DataDir):
			o.NoteProgress()
			o.work.complaint.Store(nil)
			nextComplaint = began.Add(complainAfter)
		case began.After(nextComplaint):
			nextComplaint = began.Add(settingsInterval)
			_, logStart := o.StartFailure()
			if why := launch.LastWALTrouble(c, logStart); why != "" {
				o.work.complaint.Store(&why)
			}
		}
		pause = process.PauseAfter(began)
	}
}

// isPreparing reports whether a postmaster has been started lately, and has not begun its recovery.
func isPreparing(dataDir string) bool {
	m, running, err := datadir.FindPostmaster(dataDir)
	age := time.Since(time.Unix(m.StartUnix, 0))
	return err == nil && running && m.Status == "" && age.Abs() < preparationLimit
}
