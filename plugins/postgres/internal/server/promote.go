// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/settings"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/slots"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Promote implements the service.
func (s *Server) Promote(req *pluginv1.PromoteRequest, out stream) error {
	return s.runAdmitted(out, req.GetEpoch(), func(ctx context.Context, c *config.Config, p *progress) error {
		i, err := s.tryConnect(ctx, c)
		if err != nil {
			return errors.Join(s.promoteWithoutSession(ctx, c, req, p), ctx.Err())
		}
		defer i.Close()
		recovering, err := i.IsRecovering(ctx)
		if err != nil {
			return err
		}
		if !recovering {
			return s.completePromotion(ctx, i, req)
		}
		return s.promoteStandby(ctx, i, req, p)
	})
}

// completePromotion finishes a promotion if PostgreSQL is already a primary, for example when the
// supervisor repeats the call.
func (s *Server) completePromotion(ctx context.Context, i *instance.Session, req *pluginv1.PromoteRequest) error {
	tli, err := primaryTimeline(ctx, i)
	if err != nil {
		return err
	}
	if tli <= req.GetMinTimeline() {
		return refusedErrorf(
			"PostgreSQL is a primary on timeline %d, which is not greater than %d",
			tli,
			req.GetMinTimeline(),
		)
	}
	if err := s.confirmByFork(i.Config); err != nil {
		return err
	}
	return s.applyBeforeOpening(ctx, i, req, false)
}

// syncProofLimit is how long the proof may take that synchronous_standby_names is in force before a
// promotion.
const syncProofLimit = 10 * time.Second

// applyBeforeOpening prepares a server for writes. It creates the replication slots and ensures
// that synchronous_standby_names is in force in all processes. If a slot cannot be created, only
// the member that needs the slot cannot follow. That is better than no primary. The supervisor
// calls Apply after the promotion, and Apply then reports the missing slot.
func (s *Server) applyBeforeOpening(
	ctx context.Context,
	i *instance.Session,
	req *pluginv1.PromoteRequest,
	blockCommits bool,
) error {
	limited, cancel := context.WithTimeoutCause(
		ctx,
		syncProofLimit,
		refusedErrorf("synchronous_standby_names is not proven to be in force"),
	)
	defer cancel()
	err := s.applyState(limited, i, settings.Desired{
		Slots: slots.Names(req.GetMembers()), SyncNames: req.GetSynchronousStandbyNames(), BlockCommits: blockCommits,
		ProveSync: true, Detach: true,
	})
	var slots *slotError
	if errors.As(err, &slots) && limited.Err() == nil {
		s.log.Warn("replication slots could not be created before the promotion", "error", err)
		return nil
	}
	return err
}

func (s *Server) promoteStandby(ctx context.Context, i *instance.Session, req *pluginv1.PromoteRequest, p *progress) error {
	p.setPhase("preparing", "")
	if err := s.prepareToOpen(ctx, i, req); err != nil {
		return err
	}
	if err := s.forceTimelineAbove(ctx, i, req.GetMinTimeline()); err != nil {
		return err
	}
	s.inheritArchiving(ctx, i.Config)
	p.setPhase("promoting", "")
	if _, err := i.QueryRow(ctx, "SELECT pg_promote(false)"); err != nil {
		return err
	}
	err := s.awaitEndOfRecovery(ctx, i)
	if err == nil {
		err = s.confirmByFork(i.Config)
	}
	if err == nil {
		err = s.settings.MoveSyncBarrier(ctx, i)
	}
	if err == nil && s.settings.Intent().CommitsBlocked {
		err = s.applyBeforeOpening(ctx, i, req, false)
	}
	if err != nil {
		return err
	}
	return s.checkTimeline(ctx, i, req.GetMinTimeline())
}

// checkTimeline checks that PostgreSQL chose a timeline greater than least.
func (s *Server) checkTimeline(ctx context.Context, i *instance.Session, least uint32) error {
	tli, err := primaryTimeline(ctx, i)
	if err == nil && tli <= least {
		return refusedErrorf("PostgreSQL was promoted to timeline %d, which is not greater than %d", tli, least)
	}
	return err
}

func primaryTimeline(ctx context.Context, i *instance.Session) (uint32, error) {
	row, err := i.QueryRow(ctx, "SELECT substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8)")
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(row[0], 16, 32)
	return uint32(n), err
}

// forceTimelineAbove makes PostgreSQL choose a timeline greater than least. PostgreSQL counts up
// from its own timeline while it finds a history file, and chooses the first timeline without one.
// So each timeline up to least gets a history file. These files name no ancestor, so no server
// follows them.
func (s *Server) forceTimelineAbove(ctx context.Context, i *instance.Session, least uint32) error {
	if least == 0 {
		return nil
	}
	row, err := i.QueryRow(
		ctx,
		"SELECT greatest((pg_control_checkpoint()).timeline_id, (pg_control_recovery()).min_recovery_end_timeline)",
	)
	if err != nil {
		return err
	}
	current, err := strconv.ParseUint(row[0], 10, 32)
	if err != nil {
		return err
	}
	return reserveTimelines(i.Config, uint32(current), least)
}
