// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// toTLS changes a running cluster to TLS, one host after the other, as docs/tls.md describes.
// First every supervisor and every PostgreSQL accepts connections with and without TLS. Then the
// standbys require TLS from the primary.
func toTLS(s *story) {
	for _, n := range s.Nodes {
		s.do(n.Run(s.Context(), "umask 077; echo 'the secret of all hosts' > "+secretOf(n)))
		s.do(n.WriteConfig(withCertificates(n, false)))
		_, err := n.RunPgvigil("certificates", "renew")
		s.do(err)
		s.restart(n)
		s.healthy()
	}
	s.moreAcks(50)
	for _, n := range s.Nodes {
		s.do(n.WriteConfig(withCertificates(n, true)))
		s.do(n.ReloadSupervisor())
	}
	s.eventually("both standbys stream over TLS", func() bool {
		conn, err := s.leader().ConnectSuperuser(s.Context())
		if err != nil {
			return false
		}
		defer conn.Close(s.Context())
		encrypted := 0
		err = conn.QueryRow(s.Context(),
			"select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl").
			Scan(&encrypted)
		return err == nil && encrypted == 2
	})
	s.moreAcks(50)
}

func secretOf(n *lab.Node) string { return filepath.Join(n.Dir(), "cluster.secret") }

// withCertificates returns the node's configuration with the certificates that pgvigil creates. If
// demanded is true, replication requires TLS.
func withCertificates(n *lab.Node, demanded bool) string {
	dir := filepath.Join(n.Dir(), "certificates")
	host, trusted := filepath.Join(dir, "host.pem"), filepath.Join(dir, "ca.pem")
	replication := "  replication {\n"
	if demanded {
		replication += fmt.Sprintf(
			"    sslmode = \"verify-ca\"\n    sslrootcert = %q\n    channel_binding = \"require\"\n",
			trusted,
		)
	}
	text := strings.NewReplacer(
		"api {\n",
		fmt.Sprintf(
			"api {\n  tls {\n    cert_file = %q\n    key_file = %q\n    ca_file = %q\n    plain_text = true\n  }\n",
			host,
			host,
			trusted,
		),
		"  parameters = {\n",
		fmt.Sprintf("  parameters = {\n    ssl = \"on\"\n    ssl_cert_file = %q\n    ssl_key_file = %q\n", host, host),
		"  replication {\n",
		replication,
	).Replace(n.DefaultConfig())
	return text + fmt.Sprintf("certificates {\n  secret_file = %q\n  directory = %q\n}\n", secretOf(n), dir)
}
