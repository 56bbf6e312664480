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
// tests, as docs/operate.md describes. No row may be lost.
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
	words := []string{"NEW_BIN_DIR", upgraded, "OLD_BIN_DIR", old}
	for _, b := range commands(t, "operate.md") {
		if b.section != "Major upgrades of PostgreSQL" {
			continue
		}
		switch b.where {
		case "every host, and last on the primary's host":
			for _, n := range append(others, first) {
				s.perform(b, n, words...)
			}
		case "the host that was the primary":
			s.perform(b, first, words...)
			s.forgetCluster(old, upgraded)
		case "the host with the upgraded data":
			s.perform(b, first, words...)
		case "the hosts with the old data":
			for _, n := range others {
				s.perform(b, n, words...)
			}
		default:
			t.Fatalf("nobody follows the commands on %s", b.where)
		}
	}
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
