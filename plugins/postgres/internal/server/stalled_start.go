// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/launch"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/rewind"
)

const (
	// firstProofAfter is how long a starting standby may make no progress before the plugin asks
	// why. A proof reads the WAL on disk, so the next one waits twice as long.
	firstProofAfter = 3 * time.Second
	// complaintWait is how long the proof waits for PostgreSQL's own error.
	complaintWait = 15 * time.Second
	// hopelessAfter is how long a starting standby may make no progress while it logs trouble.
	hopelessAfter = 2 * time.Minute
)

// stalledStartError ends a start while PostgreSQL still runs. The caller must stop PostgreSQL.
type stalledStartError struct {
	code codes.Code
	why  string
}

func (e *stalledStartError) Error() string { return e.why }

// startWatch remembers since when a starting server has not advanced.
type startWatch struct {
	work       uint64
	since      time.Time
	proofAfter time.Duration
}

// check returns a stalledStartError if the server has not advanced for start_timeout, or if a
// standby with an upstream will never finish its start.
func (w *startWatch) check(ctx context.Context, s *Server, c *config.Config, m datadir.Postmaster) error {
	if work := s.observer.WorkDone(); work != w.work || w.since.IsZero() {
		*w = startWatch{work, time.Now(), firstProofAfter}
	}
	upstream, stalled := s.settings.Intent().Upstream, time.Since(w.since)
	if c.StartTimeout > 0 && stalled >= c.StartTimeout {
		return &stalledStartError{codes.FailedPrecondition, fmt.Sprintf("no progress for %s (start_timeout)", c.StartTimeout)}
	}
	if upstream == nil || stalled < w.proofAfter {
		return nil
	}
	if stalled < complaintWait && s.lastWALTrouble(c) == "" {
		return nil
	}
	w.proofAfter = stalled + min(stalled, hopelessAfter/4)
	if m.Status != "" { // the recovery may have begun
		why, err := rewind.ProveStartStuck(ctx, c, *upstream)
		if err == nil && s.observer.WorkDone() == w.work {
			return &stalledStartError{codes.OutOfRange, why}
		}
	}
	if stalled >= hopelessAfter && (m.Status == "" || s.lastWALTrouble(c) != "") {
		return &stalledStartError{codes.FailedPrecondition, fmt.Sprintf("no progress for %s", hopelessAfter)}
	}
	return nil
}

// lastWALTrouble returns what PostgreSQL has logged since its start about WAL that it cannot get.
func (s *Server) lastWALTrouble(c *config.Config) string {
	_, logStart := s.observer.StartFailure()
	return launch.LastWALTrouble(c, logStart)
}

// endStalledStart stops PostgreSQL if err says that its start does not advance. It returns the
// result of the start.
func (s *Server) endStalledStart(ctx context.Context, c *config.Config, err error, p *progress) error {
	var stalled *stalledStartError
	if !errors.As(err, &stalled) {
		return err
	}
	_, logStart := s.observer.StartFailure()
	message := "PostgreSQL did not start: " + stalled.why
	if said := cmp.Or(s.lastWALTrouble(c), launch.LastFatal(c, logStart)); said != "" {
		message += ". PostgreSQL says: " + said
	}
	s.observer.SetStartFailure(message, logStart)
	if err := (launch.Shutdown{Patience: time.Second}).Stop(ctx, c, func(phase string) { p.setPhase(phase, "") }); err != nil {
		return fmt.Errorf("%s: %w", message, err)
	}
	return status.Error(stalled.code, message)
}

// needsOtherData reports whether the files of a server that has ended prove that no start can
// succeed with these data.
func needsOtherData(ctx context.Context, c *config.Config) bool {
	k, err := datadir.ReadControl(ctx, c, c.DataDir)
	return err == nil && (datadir.HasDiverged(c.DataDir, k) || datadir.LacksCheckpoint(c.DataDir, k))
}
