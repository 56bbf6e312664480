// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/archive"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// keepWALInterval is the usual time between two rounds of keepWAL.
const keepWALInterval = 2 * time.Second

// Topics of warnings.
const (
	archiverTopic   = "archive: archiver"
	archiveGapTopic = "archive: gap"
	keptWALTopic    = "archive: kept WAL"
	inheritedTopic  = "archive: inherited WAL"
)

// walKeeper does the work for one server in one role.
type walKeeper interface {
	// runRound does what is due, and returns the time until the next round.
	runRound(ctx context.Context, s *Server) (time.Duration, error)
}

// serverRole identifies a server in a role. The zero value says that no server runs.
type serverRole struct {
	pid  int32
	role pluginv1.Role
}

// keepWAL ensures that WAL stays until the archive and all members have it. It runs until ctx ends.
// It waits for other hosts and for the site's commands, so it is not one of the background tasks.
func (s *Server) keepWAL(ctx context.Context) {
	var current serverRole
	var keeper walKeeper
	var due time.Time
	var lastError string
	for {
		last, changed := s.observer.LastSnapshot()
		var now serverRole
		if last != nil && last.State.GetPostmasterPid() != 0 {
			now = serverRole{last.State.GetPostmasterPid(), last.State.GetRole()}
		}
		if now != current {
			current, keeper, due = now, newWALKeeper(now.role), time.Time{}
			for _, topic := range []string{archiverTopic, archiveGapTopic, keptWALTopic} {
				s.observer.SetWarning(topic, "")
			}
		}
		var timer <-chan time.Time
		if keeper != nil && last.IsRunning() {
			if !time.Now().Before(due) {
				pause, err := keeper.runRound(ctx, s)
				if err != nil && err.Error() != lastError && ctx.Err() == nil {
					lastError = err.Error()
					s.log.Warn("wal for the archive and for other members could not be maintained", "error", err)
				}
				due = time.Now().Add(pause)
			}
			timer = time.After(time.Until(due))
		}
		select {
		case <-changed:
		case <-timer:
		case <-ctx.Done():
			return
		}
	}
}

func newWALKeeper(role pluginv1.Role) walKeeper {
	switch role {
	case pluginv1.Role_ROLE_PRIMARY:
		return &archiverWatch{began: time.Now()}
	case pluginv1.Role_ROLE_STANDBY:
		return &keptSlots{}
	default:
		return nil
	}
}

// walDirectory describes pg_wal with the newest timeline that the server can reach. It also returns
// the content of pg_control.
func walDirectory(ctx context.Context, c *config.Config) (archive.Directory, datadir.Control, error) {
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	if err != nil {
		return archive.Directory{}, k, err
	}
	d := archive.Directory{Path: c.WALDir(), Owner: c.OS, SystemID: k.SystemID, SegmentSize: k.SegmentSize}
	d.Timeline, d.History, err = datadir.RecoveryTimeline(d.Path, k)
	return d, k, err
}

// firstUnarchived returns the position from which the archive still needs WAL.
func firstUnarchived(p archive.Progress, d archive.Directory) wal.LSN {
	return wal.LSN(p.NextSegment * d.SegmentSize)
}

// inheritArchiving lets a standby take over the files that its primary has not archived. A failure
// does not stop the promotion, because a gap in the archive is less bad than no primary.
func (s *Server) inheritArchiving(ctx context.Context, c *config.Config) {
	d, k, err := walDirectory(ctx, c)
	if err == nil && k.State != "in production" { // an earlier call may have promoted the server
		err = d.Inherit(archive.LoadProgress(c), reservation)
	}
	if err != nil && archive.LoadProgress(c).IsKnown() {
		s.observer.SetWarning(inheritedTopic, "the WAL archive may have a gap from before the last promotion: "+
			"make a new base backup, then restart pgvigil here")
	}
	if err != nil {
		s.log.Error("wal that the last primary has not archived may stay missing in the archive", "error", err)
	}
}
