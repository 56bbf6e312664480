// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/bare"
)

// TestMajorUpgrade upgrades a cluster from the oldest to the newest PostgreSQL version of the
// tests, as docs/upgrade-postgresql.md describes. No row may be lost.
func TestMajorUpgrade(t *testing.T) {
	t.Parallel()
	bins, err := bare.BinDirs()
	if err != nil {
		t.Fatal(err)
	}
	if len(bins) < 2 {
		t.Skip("only one version of PostgreSQL: see PGVIGIL_TEST_PG")
	}
	old, upgraded := bins[0], newest(t)
	c := start(t, lab.Options{PGBin: old, Durability: "quorum"})
	s := begin(t, c)
	s.settle()
	s.watch.Stop() // the epochs of the new cluster may begin with 1

	first := s.leader()
	others := s.OtherNodes(first)
	follow := func(id string, nodes ...*lab.Node) {
		for _, n := range nodes {
			s.perform(blockWithID(t, "upgrade-postgresql.md", id), n, "NEW_BIN_DIR", upgraded, "OLD_BIN_DIR", old)
		}
	}
	follow("major-stop", append(others, first)...)
	follow("major-convert", first)
	s.forgetCluster(old, upgraded)
	follow("major-start", first)
	follow("major-standbys", others...)
	s.healthy()
	if got := s.value("show server_version"); !strings.HasPrefix(got, filepath.Base(filepath.Dir(upgraded))+".") {
		t.Errorf("PostgreSQL is %s, and its programs are in %s", got, upgraded)
	}
	if report := s.verify(nil); report.LostWrites() > 0 || len(report.Phantom) > 0 {
		t.Errorf("not as it was before: %s", report)
	}
}

// forgetCluster changes the directory of PostgreSQL's programs on all nodes, and lets etcd begin
// with empty data.
func (s *story) forgetCluster(old, upgraded string) {
	s.Helper()
	for _, n := range s.Nodes {
		s.do(n.WriteConfig(strings.ReplaceAll(n.DefaultConfig(), old, upgraded)))
	}
	s.withoutEtcd(func(n *lab.Node) { s.do(clear(etcdDir(n))) })
}
