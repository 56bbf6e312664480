// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/basebackup"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/rewind"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/wal"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Stop implements the service. It checks the epoch but does not store it, because stopping must
// work on a full disk.
func (s *Server) Stop(req *pluginv1.PostgresStopRequest, out stream) error {
	if req.GetPatienceNs() < 0 {
		return invalidErrorf("patience must not be negative")
	}
	return s.runLong(out, func(ctx context.Context, p *progress) error {
		if err := s.epochs.Check(req.GetEpoch()); err != nil {
			return err
		}
		if err := s.checkReplaceable(ctx, req, p); err != nil {
			return err
		}
		how := launch.Shutdown{Patience: time.Duration(req.GetPatienceNs())}
		if how.Patience > 0 {
			how.Consumers, how.AwaitArchiver = s.logicalConsumers(ctx), s.isPrimaryWithoutStandby()
		}
		return how.Stop(ctx, s.settings.Config(), func(phase string) { p.setPhase(phase, "") })
	})
}

// isPrimaryWithoutStandby reports whether no member is ready to take over from this primary.
func (s *Server) isPrimaryWithoutStandby() bool {
	last, _ := s.observer.LastSnapshot()
	return last.IsRunning() && !last.State.GetClosed() &&
		last.State.GetRole() == pluginv1.Role_ROLE_PRIMARY && len(last.State.GetSenders()) == 0
}

// consumersLimit is how long the server may take to name its consumers of logical replication.
const consumersLimit = 300 * time.Millisecond

// logicalConsumers returns the PIDs of the walsenders for logical replication. It returns none if
// the server does not answer at once.
func (s *Server) logicalConsumers(ctx context.Context) []int {
	ctx, cancel := context.WithTimeout(ctx, consumersLimit)
	defer cancel()
	i, err := s.spare.Connect(ctx, s.settings.Config())
	if err != nil {
		return nil
	}
	defer i.Close()
	pids, err := i.QueryPIDs(
		ctx,
		"SELECT active_pid FROM pg_get_replication_slots() WHERE slot_type = 'logical' AND active_pid IS NOT NULL",
	)
	if err != nil {
		return nil
	}
	return pids
}

// checkReplaceable returns an error if PostgreSQL must not be stopped. A stop for a rewind or a
// clone is allowed only if the rewind or the clone is needed and can begin.
func (s *Server) checkReplaceable(ctx context.Context, req *pluginv1.PostgresStopRequest, p *progress) error {
	if req.GetReplacementSource() == nil {
		return nil
	}
	source, err := parsePeer(req.GetReplacementSource())
	if err != nil {
		return err
	}
	c := s.settings.Config()
	p.setPhase("asking "+source.Name, "")
	if req.GetReplacementRequested() {
		return errors.Join(rewind.CheckReplicationLogin(ctx, c, source), basebackup.CheckSource(ctx, c, source))
	}
	seen, err := s.observer.Refresh(ctx)
	if err != nil {
		return err
	}
	if seen.State.GetStatus() != pluginv1.Status_STATUS_RUNNING || seen.State.GetRole() != pluginv1.Role_ROLE_STANDBY {
		return refusedErrorf("PostgreSQL is no running standby")
	}
	why, err := rewind.ProveStuck(ctx, c, source, wal.LSN(seen.State.GetLsn()))
	if errors.Is(err, rewind.ErrCanFollow) && seen.State.GetUpstream() != source.Name {
		return nil // the standby has another upstream or none, so it must be restarted with the source as its upstream
	}
	if errors.Is(err, rewind.ErrCanFollow) && s.restsBeforeEndOfWAL(ctx, c) {
		s.log.Warn("standby cannot replay the wal that it has received, and pgvigil restarts postgresql")
		return nil
	}
	if errors.Is(err, rewind.ErrCanFollow) {
		return refusedErrorf(
			"PostgreSQL does not stream from %s, and continues to try: %s",
			source.Name,
			cmp.Or(s.lastWALTrouble(c), err.Error()),
		)
	}
	if err != nil {
		return fmt.Errorf("PostgreSQL does not stream, and continues to try: %w", err)
	}
	s.log.Warn("standby can never stream again, and pgvigil stops postgresql for a rewind or a clone",
		"source", source.Name, "reason", why)
	return nil
}

// restLimit is how long restsBeforeEndOfWAL waits for the replay to come to rest.
const restLimit = 2 * time.Second

// restsBeforeEndOfWAL reports whether a standby has stopped replaying before the end of the WAL
// that it has received. PostgreSQL reads a damaged page again and again. It asks its upstream for
// this page only after a restart, which also ends this state.
func (s *Server) restsBeforeEndOfWAL(ctx context.Context, c *config.Config) bool {
	ctx, cancel := context.WithTimeout(ctx, restLimit)
	defer cancel()
	i, err := s.spare.Connect(ctx, c)
	if err != nil {
		return false
	}
	defer i.Close()
	look, err := pollReplay(ctx, i, func(look replayState, _ time.Duration) (bool, error) {
		return look.atRest || look.replayed >= look.received, nil
	})
	return err == nil && look.replayed < look.received
}
