// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/apps"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// TestPlannedWork does what administrators plan, while applications with default settings use the
// virtual address. The address must stay, and no client of PgBouncer may see an error. A restart of
// a supervisor must not disturb the clients of HAProxy either.
func TestPlannedWork(t *testing.T) {
	t.Parallel()
	tr := &traffic{T: t}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum", TTL: 30 * time.Second}, func(c *lab.Cluster) {
		var err error
		tr.Deployment, err = deployment.DeployPgvigil(c)
		must(err)
	})
	t.Cleanup(tr.Close)
	must(tr.StartPrograms())
	ctx, cancel := context.WithTimeout(t.Context(), 6*patience)
	defer cancel()
	_, holder, err := tr.PlacePrimary(ctx, deployment.WithAddress)
	must(err)
	clients, err := apps.Start(ctx, c, apps.Options{
		Clients: 3, Pause: 50 * time.Millisecond, Targets: []apps.Target{deployment.WriteTarget(), deployment.PooledTarget()},
	})
	must(err)
	defer clients.Stop()

	switchOver := func(primary *lab.Node) error { return primary.RequestSwitchover(ctx, nil) }
	for _, work := range []struct {
		name string
		do   func(primary *lab.Node) error
		// cuts says that the clients of HAProxy lose their sessions.
		cuts bool
	}{
		{"switchover away from the address", switchOver, true},
		{"restart of the supervisor at the address", func(*lab.Node) error { return replaceSupervisor(ctx, holder) }, false},
		{"slow restart of the primary's supervisor", func(n *lab.Node) error { return restartSlowly(ctx, n) }, false},
		{"second switchover", switchOver, true},
		{"rolling restart", func(n *lab.Node) error {
			_, err := n.RunPgvigil("restart", "--yes", "--all")
			return err
		}, true},
	} {
		primary, err := c.WaitPrimary(ctx)
		must(err)
		must(clients.Reset(ctx))
		must(work.do(primary))
		must(tr.WaitReady(ctx))
		report, err := clients.Measure(ctx, time.Minute)
		must(err)
		t.Logf("%s:%s", work.name, report)
		for i, r := range report {
			spared := clients.Targets[i].Pooled || !work.cuts
			if len(r.Hung)+len(r.Orphans) > 0 || spared && r.FailedStatements+r.FailedConnects > 0 {
				t.Errorf("%s: %s", work.name, r)
			}
		}
		if now, err := tr.Holder(); now != holder {
			t.Fatalf("%s: the address has left %s (%v)", work.name, holder.Name, err)
		}
	}
}

// replaceSupervisor restarts the supervisor as systemctl restart does, and waits until it decides.
func replaceSupervisor(ctx context.Context, n *lab.Node) error {
	done, err := n.SupervisorDone()
	if err == nil {
		err = syscall.Kill(n.SupervisorPID(), syscall.SIGUSR1)
	}
	if err != nil {
		return err
	}
	<-done
	if err := n.StartSupervisor(); err != nil {
		return err
	}
	for pause(ctx, 100*time.Millisecond) {
		if status, err := n.Status(ctx); err == nil && status.Rule != "" {
			return nil
		}
	}
	return ctx.Err()
}

// restartSlowly restarts the supervisor with a PostgreSQL plugin that needs ten seconds to start.
func restartSlowly(ctx context.Context, n *lab.Node) error {
	slow, plugin := filepath.Join(n.Dir(), "slow-plugin"), filepath.Join(os.Getenv("PGVIGIL_BIN"), "plugins", "pgvigil-plugin-postgres")
	if err := n.WriteFile(slow, fmt.Sprintf("#!/bin/sh\nsleep 10\nexec %s \"$@\"\n", plugin)); err != nil {
		return err
	}
	if err := os.Chmod(slow, 0o755); err != nil {
		return err
	}
	config, err := os.ReadFile(n.ConfigFile())
	if err != nil {
		return err
	}
	block := fmt.Sprintf("\npostgres {\n  plugin { command = %q }\n", slow)
	if err := n.WriteConfig(strings.Replace(string(config), "\npostgres {\n", block, 1)); err != nil {
		return err
	}
	return replaceSupervisor(ctx, n)
}
