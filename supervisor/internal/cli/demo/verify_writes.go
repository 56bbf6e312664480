// SPDX-License-Identifier: Apache-2.0

package demo

import (
	"context"
	"fmt"
	"slices"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
)

// findings contains the result of the check of all writes.
type findings struct {
	report ledger.Report
	rows   int64
	// differing contains the names of the nodes whose rows differ from those of the primary.
	differing []string
}

// compareNodes compares the ledger with the primary, and the other nodes with the primary. The
// writers must be stopped.
func (s *demoCluster) compareNodes(ctx context.Context) (findings, error) {
	var f findings
	primary, err := s.WaitPrimary(ctx)
	if err != nil {
		return f, err
	}
	conn, err := primary.ConnectSuperuser(ctx)
	if err != nil {
		return f, err
	}
	defer conn.Close(ctx)
	if f.report, err = s.book.Verify(ctx, conn); err != nil {
		return f, err
	}
	want, err := ledger.ReadDigest(ctx, conn)
	if err != nil {
		return f, err
	}
	end, err := ledger.ReadWALPosition(ctx, conn)
	if err != nil {
		return f, err
	}
	f.rows = want.Rows
	f.differing, err = differingStandbys(ctx, s.OtherNodes(primary), end, want)
	return f, err
}

// differingStandbys returns the names of the standbys that do not have the wanted rows at a
// position of the primary's WAL.
func differingStandbys(
	ctx context.Context,
	standbys []*lab.Node,
	position string,
	want ledger.Digest,
) ([]string, error) {
	var names []string
	for _, n := range standbys {
		digest, err := digestAt(ctx, n, position)
		if err != nil {
			return nil, fmt.Errorf("rows of %s: %w", n.Name, err)
		}
		if digest != want {
			names = append(names, n.Name)
		}
	}
	return names, nil
}

// verifyLedger compares the ledger only with the primary. The writers must be stopped.
func (s *demoCluster) verifyLedger(ctx context.Context) (ledger.Report, error) {
	primary, err := s.WaitPrimary(ctx)
	if err != nil {
		return ledger.Report{}, err
	}
	conn, err := primary.ConnectSuperuser(ctx)
	if err != nil {
		return ledger.Report{}, err
	}
	defer conn.Close(ctx)
	return s.book.Verify(ctx, conn)
}

// digestAt reads the rows of a standby as of a position of the primary's WAL.
func digestAt(ctx context.Context, n *lab.Node, position string) (ledger.Digest, error) {
	conn, err := n.ConnectSuperuser(ctx)
	if err != nil {
		return ledger.Digest{}, err
	}
	defer conn.Close(ctx)
	if err := ledger.AwaitReplay(ctx, conn, position); err != nil {
		return ledger.Digest{}, err
	}
	return ledger.ReadDigest(ctx, conn)
}

// lostWrites returns all acknowledged writes that are gone.
func (f findings) lostWrites() []ledger.Entry {
	return slices.Concat(f.report.Missing, f.report.Discarded)
}

// listFaults returns everything that was not as the acts demand.
func (f findings) listFaults(list []act, outcomes []outcome) []string {
	var faults []string
	if f.report.Acknowledged == 0 {
		faults = append(faults, "no write was acknowledged, so there was nothing to check")
	}
	for _, e := range f.report.Missing {
		faults = append(faults, fmt.Sprintf("write %s was acknowledged, but the primary does not have it", e))
	}
	for _, row := range f.report.Phantom {
		faults = append(faults, "the primary has an unexpected row: "+row)
	}
	for _, name := range f.differing {
		faults = append(faults, name+" does not have the same rows as the primary")
	}
	for i, o := range outcomes {
		for _, fault := range append(list[i].checkOutcome(o), list[i].checkLoss(o.entriesDuring(f.report.Discarded))...) {
			faults = append(faults, list[i].title+": "+fault)
		}
	}
	return append(faults, unattributedLosses(f.report.Discarded, outcomes)...)
}

// unattributedLosses returns a fault if writes were lost that belong to no act, because they were
// acknowledged later.
func unattributedLosses(lost []ledger.Entry, outcomes []outcome) []string {
	charged := 0
	for _, o := range outcomes {
		charged += len(o.entriesDuring(lost))
	}
	if charged == len(lost) {
		return nil
	}
	return []string{fmt.Sprintf("%d acknowledged writes were lost after the story", len(lost)-charged)}
}
