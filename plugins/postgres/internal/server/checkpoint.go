// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/process"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// Checkpoint implements the service. If the call is cancelled, PostgreSQL finishes the checkpoint
// nevertheless.
func (s *Server) Checkpoint(req *pluginv1.CheckpointRequest, out stream) error {
	return s.runAdmitted(out, req.GetEpoch(), func(ctx context.Context, c *config.Config, p *progress) error {
		p.setPhase("checkpointing", "")
		return s.checkpointWithProgress(ctx, c)
	})
}

// checkpointPatience is how long the checkpointer may make no progress.
const checkpointPatience = time.Minute

// checkpointWithProgress runs a checkpoint, and counts what the checkpointer does as progress. The
// work of sessions does not count, because it continues while the checkpointer hangs.
func (s *Server) checkpointWithProgress(ctx context.Context, c *config.Config) error {
	i, err := instance.Open(ctx, c)
	if err != nil {
		return err
	}
	defer i.Close()
	row, err := i.QueryRow(ctx, "SELECT max(pid) FROM pg_stat_get_activity(NULL) WHERE backend_type = 'checkpointer'")
	if err != nil {
		return err
	}
	pid, _ := strconv.Atoi(row[0]) // without a checkpointer, there is no progress
	var m process.Meter
	ctx, cancel := process.WhileAdvancing(ctx, checkpointPatience, func() bool {
		a := m.Sample(process.Alone(pid))
		if a.Advanced || a.Computed {
			s.observer.NoteProgress()
		}
		return a.Advanced || a.Computed
	})
	defer cancel()
	if _, err = i.Query(ctx, "CHECKPOINT"); err != nil && ctx.Err() != nil {
		return fmt.Errorf("checkpoint: %w", context.Cause(ctx))
	}
	return err
}
