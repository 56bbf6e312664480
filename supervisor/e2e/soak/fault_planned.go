// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// switchOver names the chosen standby as the next leader. The cluster may refuse or call the
// switchover off, and is then asked again. But no other standby may take over.
func (r *round) switchOver(ctx context.Context) error {
	r.note("from %s to %s", r.leader.Name, r.chosen.Name)
	logged, err := os.Stat(r.leader.PostgresLog())
	if err != nil {
		return err
	}
	var winner *lab.Node
	var answer error
	asked := 0
	err = r.await(ctx, func(ctx context.Context) (err error) {
		if winner, err = r.findPrimary(ctx); err != nil || winner != r.leader {
			return errors.Join(err, r.checkNewTimeline(ctx))
		}
		if asked++; asked == 2 {
			r.note("first answer: %v", answer)
			_ = r.setArchive(archiveWorks) // the archive may be the reason; repair sets it again
		}
		answer = r.leader.RequestSwitchover(ctx, r.chosen)
		return errors.Join(fmt.Errorf("%s still leads", r.leader.Name), answer)
	})
	if err == nil && winner != r.chosen {
		err = fmt.Errorf("%s took over instead of the named candidate %s", winner.Name, r.chosen.Name)
		if !wasStoppedSince(r.leader, logged.Size()) {
			return fmt.Errorf("failover before the switchover: %w", err)
		}
	}
	r.report("candidate", err)
	return nil
}

// wasStoppedSince reports whether PostgreSQL has logged an orderly stop after an offset of its log.
// Without such a stop, a false alarm on a busy machine has replaced the leader.
func wasStoppedSince(n *lab.Node, offset int64) bool {
	log, err := os.ReadFile(n.PostgresLog())
	return err != nil || bytes.Contains(log[min(offset, int64(len(log))):], []byte("received fast shutdown request"))
}

// switchOverWithoutStandby changes the leader while a standby is down and misses more WAL than
// wal_keep_size keeps. The checkpoints remove all WAL that no slot holds.
func (r *round) switchOverWithoutStandby(ctx context.Context) error {
	if err := r.cutPower(r.other); err != nil {
		return err
	}
	if err := r.outgrowKeptWAL(ctx); err != nil {
		return err
	}
	if r.variant%4 == 0 { // long enough for periodic work on the slots
		r.note("for long")
		if err := r.writeWAL(ctx, maxWALSize); err != nil {
			return err
		}
		sleep.WithContext(ctx, 3*r.ttl)
	}
	if err := r.sessions[r.leader].exec(ctx, "checkpoint"); err != nil {
		return err
	}
	if err := r.switchOver(ctx); err != nil {
		return err
	}
	return r.sessions[r.chosen].exec(ctx, "checkpoint")
}

// restart restarts the leader's PostgreSQL in place, or its whole service as systemctl does.
func (r *round) restart(ctx context.Context) error {
	if r.variant%2 == 0 {
		r.note("service of %s", r.leader.Name)
		r.disconnected[r.leader] = true
		r.report("recovery", r.leader.TerminateSupervisor(r.patience))
		return nil
	}
	r.note("%s in place", r.leader.Name)
	_, err := r.leader.RunPgvigil("restart", r.leader.Name, "--in-place", "--yes", "--anyway")
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("%w: %s", err, lastLines(string(exit.Stderr)))
	}
	if err == nil {
		r.expectFailover(ctx)
	}
	return err
}
