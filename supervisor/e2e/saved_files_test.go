// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestFilesAsSaved runs a cluster whose hosts have saved the join secret in three ways. The socket of
// PostgreSQL is in the data directory, as after the import of unix_socket_directories: '.'. The
// directory above the data directory belongs to root, like /opt.
func TestFilesAsSaved(t *testing.T) {
	t.Parallel()
	options := lab.Options{PGBin: newest(t), Durability: "quorum", CertificateLifetime: authority.DefaultLifetime}
	c := start(t, options, func(c *lab.Cluster) {
		for i, saved := range []string{"%s\n", "\ufeff%s\r\n", "%s \r\n\r\nthe next secret of the cluster\r\n"} {
			n := c.Nodes[i]
			if err := n.Run(t.Context(), "mkdir -m 0700 "+n.DataDir()); err != nil {
				t.Fatal(err)
			}
			if err := os.Chown(filepath.Dir(n.DataDir()), 0, 0); err != nil {
				t.Fatal(err)
			}
			sockets := fmt.Sprintf("socket_dir = %q\n  more_socket_dirs = [%q]", n.DataDir(), n.SocketDir())
			config := strings.Replace(n.DefaultConfig(), fmt.Sprintf("socket_dir = %q", n.SocketDir()), sockets, 1)
			if err := n.WriteConfig(config); err != nil || !strings.Contains(config, sockets) {
				t.Fatal(err, config)
			}
			if err := n.WriteFile(secretOf(n), fmt.Sprintf(saved, c.JoinSecrets[0])); err != nil {
				t.Fatal(err)
			}
		}
	})
	s := begin(t, c)
	s.pgvigil(s.primary, "reinit", "--yes", s.standbys[0].Name)
	s.healthy()
	s.inStep()
	for _, next := range s.standbys {
		s.pgvigil(next, "switchover", "--yes", "--candidate", next.Name)
		s.healthy()
		s.inStep()
	}
	s.primary = s.leader()
	s.do(s.primary.KillPostmaster())
	s.moved()
	s.end()
}
