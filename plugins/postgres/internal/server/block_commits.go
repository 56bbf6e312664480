// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/procfs"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// prepareToOpen gives a standby what it needs before it may be promoted. If the standby may have
// received only the beginning of a record, commits are blocked when it opens: see
// pgconf.BlockingSyncNames.
func (s *Server) prepareToOpen(ctx context.Context, i *instance.Session, req *pluginv1.PromoteRequest) error {
	if err := s.applyBeforeOpening(ctx, i, req, false); err != nil {
		return err
	}
	if err := s.confirmByReplay(ctx, i, req); err != nil {
		return err
	}
	whole, err := waitForRest(ctx, i)
	if err != nil || whole || req.GetSynchronousStandbyNames() == "" {
		return err
	}
	return s.applyBeforeOpening(ctx, i, req, true)
}

// mustBlockCommits reports whether commits must be blocked from now on. requested says that the
// caller wants to block the commits of a standby.
//
// Blocked commits of a standby stay blocked. An earlier promotion may be under way although its
// call has ended, and the standby may open at any moment. On a primary, this function first ends
// the walsenders that are the reason for the block.
func (s *Server) mustBlockCommits(ctx context.Context, i *instance.Session, now instance.Settings, requested bool) (bool, error) {
	blocked := s.settings.Intent().CommitsBlocked
	if now.Recovering {
		return blocked || requested, nil
	}
	if blocked {
		return false, endAllWalsenders(ctx, i)
	}
	return false, nil
}

// restPatience is how long a standby that was just cut off may take to come to rest. This takes
// some milliseconds, and more on a busy machine. If the standby is promoted before it is at rest,
// all its standbys must connect again.
const restPatience = 300 * time.Millisecond

// waitForRest waits until a standby that was cut off is at rest, and completes its WAL. whole is
// true if the standby certainly has nothing after its last complete record. It is false if the
// standby takes too long.
func waitForRest(ctx context.Context, i *instance.Session) (whole bool, err error) {
	look, err := pollReplay(ctx, i, func(look replayState, waited time.Duration) (bool, error) {
		return look.atRest || waited > restPatience, nil
	})
	if err != nil || !look.atRest {
		return false, err
	}
	return look.end == look.replayed, completeSegment(ctx, i, look)
}

// endAllWalsenders ends all walsenders of a primary that was promoted while commits were blocked.
// So no walsender counts a fragment as new WAL. Walsenders that start later begin on the new
// timeline. The function returns when the old ones are gone.
func endAllWalsenders(ctx context.Context, i *instance.Session) error {
	pids, err := i.QueryPIDs(ctx, "SELECT pid FROM pg_stat_get_wal_senders()")
	if err != nil {
		return err
	}
	var senders []procfs.Process
	for _, pid := range pids {
		if p, err := procfs.FindProcess(pid); err == nil {
			senders = append(senders, p)
		}
	}
	if len(senders) == 0 {
		return nil
	}
	if err := i.TerminateWalsenders(ctx, pids); err != nil {
		return err
	}
	return instance.Poll(ctx, time.Millisecond, func() (bool, error) {
		return !slices.ContainsFunc(senders, procfs.Process.Alive), nil
	})
}
