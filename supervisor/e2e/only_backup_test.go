// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// onlyBackup loses all hosts, and new hosts begin with a backup as docs/recovery.md describes. The
// backup comes from pgBackRest with quorum durability, and from pg_basebackup with asynchronous
// durability. It names the data directory of a lost host. The new hosts have another password for
// replication.
func onlyBackup(s *story) {
	backup := filepath.Join(s.primary.Dir(), "backup")
	restore := "restore-basebackup"
	if s.quorum {
		restore = "restore-pgbackrest"
		s.backUpWithArchive()
	} else {
		s.settle()
		_, port, err := net.SplitHostPort(s.primary.PostgresAddress())
		s.do(err)
		s.do(s.primary.Run(s.Context(), fmt.Sprintf("%s/pg_basebackup -Ft -c fast -U pgvigil_local -h %s -p %s -D %s",
			s.PGBin(), s.primary.SocketDir(), port, backup)))
	}
	s.later()

	first := s.standbys[0]
	s.loseHosts(s.Nodes...)
	s.watch.Stop() // the epochs begin with 1 again
	for _, n := range s.Nodes {
		for _, dir := range []string{"disk", "state", "run", "etcd"} {
			s.do(clear(filepath.Join(n.Dir(), dir)))
		}
		s.changeReplicationPassword(n)
		s.do(n.HealNetwork())
		s.do(n.StartEtcd())
	}
	s.perform(blockWithID(s.T, "recovery.md", restore), first, "BACKUP", backup)
	for _, n := range s.OtherNodes(first) {
		s.perform(blockWithID(s.T, "recovery.md", "restore-standbys"), n)
	}
	if epoch, err := s.ReadEpoch(s.Context()); err != nil || epoch != 1 {
		s.Errorf("no new cluster: epoch %d, %v", epoch, err)
	}
}

// backUpWithArchive makes a backup with pgBackRest, and archives everything that the clients wrote.
func (s *story) backUpWithArchive() {
	s.Helper()
	s.archive()
	s.perform(blockWithID(s.T, "backups.md", "first-backup"), s.primary)
	s.moreAcks(50)
	s.settle()
	s.backrest(s.primary, "--stanza=demo check") // returns when the WAL is in the archive
}

func (s *story) changeReplicationPassword(n *lab.Node) {
	s.Helper()
	text, err := os.ReadFile(n.ConfigFile())
	s.do(err)
	password := regexp.MustCompile(`(replication \{[^}]*password = )"[^"]*"`)
	if !password.Match(text) {
		s.Fatal("the configuration has no password for replication")
	}
	s.do(n.WriteConfig(password.ReplaceAllString(string(text), `${1}"of the new hosts"`)))
}
