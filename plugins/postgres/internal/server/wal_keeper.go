// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/archive"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/slots"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// keepWALInterval is the usual time between two rounds of keepWAL.
const keepWALInterval = 2 * time.Second

// Topics of warnings.
const (
	archiverTopic   = "archive: archiver"
	archiveGapTopic = "archive: gap"
	inheritedTopic  = "archive: inherited WAL"
)

// serverRole identifies a server in a role. The zero value says that no server runs.
type serverRole struct {
	pid  int32
	role pluginv1.Role
}

// keepWAL ensures that WAL stays until the archive and all members have it. It runs until ctx ends.
// It waits for other hosts and for the site's commands, so it is not one of the background tasks.
func (s *Server) keepWAL(ctx context.Context) {
	var current serverRole
	var round func(context.Context) (pause time.Duration, err error)
	var due time.Time
	var lastError string
	for {
		last, changed := s.observer.LastSnapshot()
		var now serverRole
		if last != nil && last.State.GetPostmasterPid() != 0 {
			now = serverRole{last.State.GetPostmasterPid(), last.State.GetRole()}
		}
		if now != current {
			current, round, due = now, s.newWALRound(now.role), time.Time{}
			for _, topic := range []string{archiverTopic, archiveGapTopic, slots.KeptWALTopic} {
				s.observer.SetWarning(topic, "")
			}
		}
		var timer <-chan time.Time
		if round != nil && last.IsRunning() {
			if !time.Now().Before(due) {
				pause, err := round(ctx)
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

// newWALRound returns a function that does what is due for one server in one role, and returns the
// time until the next round. It is nil if the role is not known.
func (s *Server) newWALRound(role pluginv1.Role) func(context.Context) (time.Duration, error) {
	switch role {
	case pluginv1.Role_ROLE_PRIMARY:
		w := &archiverWatch{began: time.Now()}
		return func(ctx context.Context) (time.Duration, error) { return w.runRound(ctx, s) }
	case pluginv1.Role_ROLE_STANDBY:
		return s.slots.NewStandbyRound()
	default:
		return nil
	}
}

// inheritArchiving lets a standby take over the files that its primary has not archived. A failure
// does not stop the promotion, because a gap in the archive is less bad than no primary.
func (s *Server) inheritArchiving(ctx context.Context, c *config.Config) {
	d, k, err := archive.ReadDirectory(ctx, c)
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
