// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/floodtest"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/strain"
)

// machine measures how slow this machine is while the tests run.
var machine *strain.Gauge

// TestMain fails if the tests cannot run on this machine. It does not skip them.
func TestMain(m *testing.M) {
	if floodtest.Main() {
		return
	}
	if err := ready(); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL: the end-to-end tests cannot run here:", err)
		os.Exit(1)
	}
	machine = strain.Start(context.Background())
	os.Exit(m.Run())
}

func ready() error {
	if err := lab.CheckNamespaceSupport(); err != nil {
		return err
	}
	for _, name := range []string{"pgvigild", "pgvigil", "pgvigil-launcher", "plugins/pgvigil-plugin-etcd", "plugins/pgvigil-plugin-postgres"} {
		if _, err := os.Stat(filepath.Join(binaries(), name)); err != nil {
			return fmt.Errorf("%w (make build)", err)
		}
	}
	_, err := bare.BinDirs()
	return err
}

// binaries returns the directory of pgvigil's programs.
func binaries() string {
	if dir := os.Getenv("PGVIGIL_BIN"); dir != "" {
		return dir
	}
	return filepath.Join("..", "..", "build")
}

// everyVersion runs a test with each requested PostgreSQL version, in parallel with other tests.
func everyVersion(t *testing.T, test func(t *testing.T, pgBin string)) {
	t.Parallel()
	bins, err := bare.BinDirs()
	if err != nil {
		t.Fatal(err)
	}
	for _, bin := range bins {
		t.Run(filepath.Base(filepath.Dir(bin)), func(t *testing.T) {
			t.Parallel()
			test(t, bin)
		})
	}
}

// part returns the part of a list of faults that a test plays with one PostgreSQL version. The
// versions take turns: the first version gets the first fault, the second version the second one.
// With PGVIGIL_TEST_VERSIONS=all, every version gets all faults.
func part[T any](t *testing.T, pgBin string, all []T) []T {
	t.Helper()
	bins, err := bare.BinDirs()
	if err != nil {
		t.Fatal(err)
	}
	if os.Getenv("PGVIGIL_TEST_VERSIONS") == "all" {
		return all
	}
	var out []T
	for i, one := range all {
		if bins[i%len(bins)] == pgBin {
			out = append(out, one)
		}
	}
	return out
}

// newest returns the newest requested PostgreSQL version.
func newest(t *testing.T) string {
	t.Helper()
	bins, err := bare.BinDirs()
	if err != nil {
		t.Fatal(err)
	}
	return bins[len(bins)-1]
}
