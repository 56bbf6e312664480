// SPDX-License-Identifier: Apache-2.0

package daemon

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
)

// fencerAdapter adapts the client of the launcher to the interface loop.Fencer.
type fencerAdapter struct{ *deadman.Client }

// Arm implements loop.Fencer.
func (f fencerAdapter) Arm(ctx context.Context, until cluster.Instant) error {
	return f.Client.Arm(ctx, int64(until))
}

// Status implements loop.Fencer.
func (f fencerAdapter) Status(ctx context.Context) (core.Deadman, error) {
	s, err := f.Client.Status(ctx)
	if err != nil {
		return core.Deadman{}, err
	}
	return core.Deadman{Present: true, ArmedUntil: cluster.Instant(s.ArmedUntilNs)}, nil
}

const (
	// proofTimeout limits one attempt to prove fencing. proofPause is the time until the next one.
	proofTimeout = 10 * time.Second
	proofPause   = 2 * time.Second
)

// fencingProof says whether this supervisor has proven that it can fence, inside its own sandbox.
type fencingProof struct {
	mu      sync.Mutex
	proven  bool
	warning string
}

// run repeats the proof until it succeeds or ctx ends. A proof is never repeated after a success: the
// sandbox of a process stays the same, and fencing needs no new process.
func (p *fencingProof) run(ctx context.Context, dir string, log *slog.Logger) {
	for {
		attempt, cancel := context.WithTimeout(ctx, proofTimeout)
		err := deadman.ProveFencing(attempt, dir)
		cancel()
		if ctx.Err() != nil {
			return
		}
		p.record(err, log)
		if err == nil || !sleep.WithContext(ctx, proofPause) {
			return
		}
	}
}

func (p *fencingProof) record(err error, log *slog.Logger) {
	warning := ""
	if err != nil {
		warning = "the supervisor cannot fence PostgreSQL, so this member does not take over: " + err.Error()
	}
	p.mu.Lock()
	changed := warning != p.warning
	p.proven, p.warning = err == nil, warning
	p.mu.Unlock()
	switch {
	case changed && err != nil:
		log.Error("supervisor cannot fence, so this member does not take over", "error", err)
	case changed:
		log.Info("supervisor can fence now")
	}
}

// result implements loop.Config.FencingProof.
func (p *fencingProof) result() (proven bool, warning string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.proven, p.warning
}

func bootNow() cluster.Instant { return cluster.Instant(deadman.BootNow()) }
