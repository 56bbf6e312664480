// SPDX-License-Identifier: Apache-2.0

package pluginhost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

const (
	// observeSlack is how much later than its interval a report may arrive.
	observeSlack = 5 * time.Second
	// progressSilence limits the time between two progress reports of a long action. The plugin
	// should send a report every second.
	progressSilence = 30 * time.Second
	// unaryTimeout limits a call without progress reports if its caller has set no deadline.
	unaryTimeout = 30 * time.Second
)

// Postgres is the typed client of the PostgreSQL plugin.
type Postgres struct{ plugin *Plugin }

// Postgres returns the client of the PostgreSQL plugin; nil if the host has none.
func (h *Host) Postgres() *Postgres {
	for _, p := range h.plugins {
		if p.spec.Kind == KindPostgres {
			return &Postgres{p}
		}
	}
	return nil
}

// Observe calls seen with the state of PostgreSQL: immediately, after each change, and at least
// once per interval. The field At is when the plugin read the state, or 0 if the plugin does not
// say so. Observe blocks until the stream ends, and always returns an error.
func (p *Postgres) Observe(ctx context.Context, interval cluster.Span, seen func(core.Postgres)) error {
	s, err := p.plugin.configuredSession()
	if err != nil {
		return err
	}
	v := s.watchForSilence(ctx, time.Duration(interval)+observeSlack)
	defer v.close()
	stream, err := pluginv1.NewPostgresClient(s.conn).Observe(v, &pluginv1.ObserveRequest{IntervalNs: int64(interval)})
	for err == nil {
		var answer *pluginv1.ObserveResponse
		var state core.Postgres
		if answer, err = stream.Recv(); err == nil {
			v.restartTimer()
			state, err = postgresFromWire(answer)
		}
		if err == nil {
			seen(state)
		}
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("stream ended by the plugin")
	}
	return fmt.Errorf("observation by plugin %s: %w", p.plugin.spec.Name, v.explainError(err))
}

// Do performs one of core.PostgresActions and returns when the action has ended. During a long
// action it calls progress. The field Since of the progress stays 0. The field At of the result is
// when the work ended, or 0 if the plugin does not say so.
func (p *Postgres) Do(ctx context.Context, a core.Action, progress func(core.Job)) core.Finished {
	finished := core.Finished{Kind: a.Kind, Epoch: a.Epoch, Outcome: core.OutcomeRefused}
	call, err := callFor(a)
	if err != nil {
		finished.Message = err.Error()
		return finished
	}
	s, err := p.plugin.configuredSession()
	if err != nil {
		finished.Message = err.Error()
		return finished
	}
	r := call(ctx, s, a, progress)
	finished.Outcome, finished.Hopeless = callOutcome(r.err, r.trailer)
	finished.Message, finished.At, finished.Received = r.note, r.doneAt, r.received
	if r.err != nil {
		finished.Message = statusMessage(r.err)
	}
	return finished
}
