// SPDX-License-Identifier: Apache-2.0

// Package baretest starts PostgreSQL servers without a supervisor for a test.
package baretest

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare"
)

// BinDirs returns the program directories of the PostgreSQL versions to test with: see
// bare.BinDirs.
func BinDirs(t testing.TB) []string {
	t.Helper()
	bins, err := bare.BinDirs()
	if err != nil {
		t.Fatal(err)
	}
	return bins
}

// Primary starts a new server that ends with the test.
func Primary(t testing.TB) *bare.Server {
	t.Helper()
	bin := BinDirs(t)[0]
	return start(t, func(dir string) (*bare.Server, error) { return bare.New(bin, dir) })
}

// Standby starts a standby of a server. The standby ends with the test.
func Standby(t testing.TB, primary *bare.Server) *bare.Server {
	t.Helper()
	return start(t, primary.Clone)
}

func start(t testing.TB, create func(dir string) (*bare.Server, error)) *bare.Server {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "pgvigil-bare-") // paths of sockets must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	s, err := create(filepath.Join(dir, "pg"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.StopWith(syscall.SIGQUIT); err != nil {
			t.Error(err)
		}
	})
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

// Connect opens a session that ends with the test.
func Connect(t testing.TB, s *bare.Server) *pgx.Conn {
	t.Helper()
	conn, err := s.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}
