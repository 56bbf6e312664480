// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// findPrimary returns the only node whose PostgreSQL is not in recovery.
func (w *world) findPrimary(ctx context.Context) (primary *lab.Node, err error) {
	var reasons []error
	for _, n := range w.Nodes {
		if err := w.sessions[n].expect(ctx, "select not pg_is_in_recovery()", "a standby"); err != nil {
			reasons = append(reasons, err)
			continue
		}
		if primary != nil {
			return nil, fmt.Errorf("neither %s nor %s is in recovery", primary.Name, n.Name)
		}
		primary = n
	}
	if primary == nil {
		return nil, fmt.Errorf("no primary: %w", errors.Join(reasons...))
	}
	return primary, nil
}

// followPrimary updates the primary and its history.
func (w *world) followPrimary(ctx context.Context) error {
	primary, err := w.findPrimary(ctx)
	if err != nil {
		return err
	}
	h, err := readHistory(ctx, w.sessions[primary])
	if err == nil {
		w.primary, w.history = primary, h
	}
	return err
}

// awaitComplete waits until there is one primary, both standbys stream from it and count for its
// commits, and writes are acknowledged.
func (w *world) awaitComplete(ctx context.Context) error {
	if err := w.await(ctx, w.checkComplete); err != nil {
		for _, n := range w.Nodes {
			err = fmt.Errorf("%w\n    PostgreSQL of %s:%s", err, n.Name, logEnd(n.PostgresLog()))
		}
		return err
	}
	return w.awaitAcks(ctx, writers)
}

func (w *world) checkComplete(ctx context.Context) error {
	if err := w.followPrimary(ctx); err != nil {
		return err
	}
	for _, n := range w.OtherNodes(w.primary) {
		err := w.sessions[w.primary].expect(ctx, "select bool_or(state = 'streaming' and sync_state = 'quorum') "+
			"from pg_stat_replication where client_addr = '"+n.Address+"'", n.Name+" does not stream as a quorum standby")
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitVotes waits until every member has its vote. Only then does pgvigil promise to survive the
// next fault. This is the one place where the soak relies on what the supervisors say.
func (w *world) awaitVotes(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, w.patience)
	defer cancel()
	if err := w.WaitCohort(limited, 1, w.Nodes...); err != nil {
		return err
	}
	return w.await(ctx, w.checkComplete)
}

// awaitReady waits until the next round can begin.
func (w *world) awaitReady(ctx context.Context) error {
	return errors.Join(w.awaitVotes(ctx), w.awaitSlotCopies(ctx))
}
