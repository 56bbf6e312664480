// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
)

// startApplications starts one client of each driver. Their rows are in the ledger, so the other
// judges check them, too.
func (w *world) startApplications(ctx context.Context) (err error) {
	w.applications, err = apps.Start(ctx, w.Cluster, apps.Options{
		Targets: []apps.Target{apps.HostListWithTimeouts(w.Cluster)}, Clients: 3, Ledger: w.writer.Ledger,
	})
	w.judged = make([]int, len(w.writer.Ledger.Entries()))
	return err
}

// judgeClients checks that every application commits again, and has left no session behind.
func (w *world) judgeClients(ctx context.Context) error {
	report, err := w.applications.Measure(ctx, w.patience)
	if err == nil && len(report[0].Hung)+len(report[0].Orphans) > 0 {
		return fmt.Errorf("%s", report[0])
	}
	return err
}
