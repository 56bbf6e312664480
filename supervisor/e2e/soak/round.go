// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// round is one fault, the repair, and the verdicts.
type round struct {
	*world
	plan
	began time.Time
	// leader is the primary at the beginning. chosen and other are its standbys.
	leader, chosen, other *lab.Node
	// events say what was done, for the log.
	events []string
	frozen []*os.Process
	// disconnected contains the nodes that are down or cut off.
	disconnected map[*lab.Node]bool
	// mayCopy is the node whose data the fault has made unusable, or nil.
	mayCopy *lab.Node
	// incomplete says that the fault was not played as planned, for example after a false alarm.
	incomplete bool
	findings   []finding
}

func (w *world) newRound(p plan) *round {
	standbys := w.OtherNodes(w.primary)
	return &round{
		world: w, plan: p, began: time.Now(), disconnected: map[*lab.Node]bool{},
		leader: w.primary, chosen: standbys[p.standby], other: standbys[1-p.standby],
	}
}

func (r *round) String() string { return fmt.Sprintf("%s (%s)", r.plan, strings.Join(r.events, "; ")) }

func (r *round) note(format string, args ...any) {
	r.events = append(r.events, fmt.Sprintf(format, args...))
}

// play inflicts the fault, and then repairs everything but the data.
func (r *round) play(ctx context.Context) {
	err := r.prepare(ctx)
	if err == nil {
		err = r.fault.play(r, ctx)
	}
	if err != nil {
		r.incomplete = true
		r.note("not played in full: %v", err)
	}
	r.report("recovery", r.repair(ctx))
}

// prepare gives the primary the WAL and the archive backlog that the plan asks for.
func (r *round) prepare(ctx context.Context) error {
	if err := r.setArchive(r.archive); err != nil {
		return err
	}
	switch {
	case r.busy:
		return r.outgrowKeptWAL(ctx)
	case r.archive != archiveWorks:
		return errors.Join(r.writeWAL(ctx, 2*segmentSize), r.awaitAcks(ctx, writers))
	}
	return nil
}

// outgrowKeptWAL writes more WAL than wal_keep_size keeps.
func (r *round) outgrowKeptWAL(ctx context.Context) error {
	return errors.Join(r.writeWAL(ctx, walKeepSize+4*segmentSize), r.awaitAcks(ctx, writers))
}

// repair thaws the processes, and brings the hosts back one after the other.
func (r *round) repair(ctx context.Context) error {
	r.thaw()
	var errs []error
	for _, i := range r.order {
		if n := r.Nodes[i]; r.disconnected[n] {
			errs = append(errs, r.bringBack(n))
			if len(r.disconnected) > 0 {
				sleep.WithContext(ctx, r.stagger)
			}
		}
	}
	return errors.Join(append(errs, r.setArchive(archiveWorks))...)
}

func (r *round) bringBack(n *lab.Node) error {
	delete(r.disconnected, n)
	r.note("%s is back", n.Name)
	return n.StartHost()
}

func (r *round) cutPower(nodes ...*lab.Node) error {
	for _, n := range nodes {
		r.disconnected[n] = true
		r.note("%s loses power", n.Name)
	}
	return lab.CutPower(nodes...)
}

// freeze stops the process of a node's PostgreSQL whose id a query returns.
func (r *round) freeze(ctx context.Context, n *lab.Node, query string) error {
	var pid int
	if err := r.sessions[n].scan(ctx, query, &pid); err != nil {
		return err
	}
	process, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	r.frozen = append(r.frozen, process)
	return process.Signal(syscall.SIGSTOP)
}

// starve keeps the leader from sending WAL to a standby.
func (r *round) starve(ctx context.Context, standby *lab.Node) error {
	r.note("%s gets no WAL", standby.Name)
	return r.freeze(ctx, r.leader, "select pid from pg_stat_replication where client_addr = '"+standby.Address+"'")
}

func (r *round) thaw() {
	for _, process := range r.frozen {
		_ = process.Signal(syscall.SIGCONT) // the fault has killed most of them
		_ = process.Release()
	}
	r.frozen = nil
}

// expectFailover waits for a new primary while the fault lasts. One failure must not stop a
// cluster.
func (r *round) expectFailover(ctx context.Context) {
	r.report("recovery", r.await(ctx, r.checkNewTimeline))
}

// allowFailover gives the cluster time to choose a new primary. After two failures or with a
// damaged disk, the cluster may also wait for a host.
func (r *round) allowFailover(ctx context.Context, limit time.Duration) {
	if awaitWithin(ctx, limit, r.checkNewTimeline) != nil {
		r.note("no primary yet")
	}
}
