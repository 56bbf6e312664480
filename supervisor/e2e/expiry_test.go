// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// certificateLifetime is so short that certificates expire during the test. A third of this time is
// left for the renewal on a busy machine.
const certificateLifetime = 30 * time.Second

// TestCertificatesExpire runs a cluster whose certificates are valid for some seconds, and replaces
// the join secret, with which the hosts sign. Clients write all the time. The lab's clients verify
// the certificate of the server for each connection.
func TestCertificatesExpire(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum", CertificateLifetime: certificateLifetime})
	s := begin(t, c)
	s.expireWhileOff(s.standbys[0])
	s.replaceJoinSecret()
	for _, n := range s.Nodes {
		s.eventually("the command line finds no problem at "+n.Name, func() bool {
			_, err := n.RunPgvigil("list", "--check", "--endpoint", "https://"+n.APIAddress(),
				"--ca-file", s.TrustedFile())
			return err == nil
		})
	}
	t.Run("web console", func(t *testing.T) {
		visitor := *s
		visitor.T = t
		visitor.pauseOverHTTPS(s.Nodes[0])
		visitor.visitImpostors(s.Nodes[0], s.JoinSecrets[1])
	})
	s.end()
	limit := 2 * time.Second
	if s.leader() != s.primary {
		limit = 5 * time.Second // the primary's supervisor started so slowly that another member took over
	}
	s.waited(limit, s.mark)
}

// expireWhileOff switches a host off until every certificate that a host has now has expired. Then
// it switches the host on again.
func (s *story) expireWhileOff(off *lab.Node) {
	s.Helper()
	s.do(off.KillHost())
	var last time.Time
	for _, n := range s.Nodes {
		if end := s.certificateEnd(n); end.After(last) {
			last = end
		}
	}
	s.eventually("all certificates have expired", func() bool { return time.Now().After(last) })
	if s.certificateEnd(off).After(last) {
		s.Fatalf("%s is off, and has a new certificate", off.Name)
	}
	s.healthy(off)
	s.do(off.StartHost())
	s.healthy()
	s.do(s.WaitEtcd(s.Context()))
}

func (s *story) certificateEnd(n *lab.Node) time.Time {
	s.Helper()
	end, err := n.CertificateEnd()
	s.do(err)
	return end
}

// reconnectStandby ends the connection of a standby to the primary, and waits until the standby
// streams over a new connection.
func (s *story) reconnectStandby(primary, n *lab.Node) {
	s.Helper()
	conn, err := primary.ConnectSuperuser(s.Context())
	s.do(err)
	defer conn.Close(s.Context())
	var old int
	s.do(conn.QueryRow(s.Context(),
		"select pid from pg_stat_replication where application_name = $1", n.Name).Scan(&old))
	_, err = conn.Exec(s.Context(), "select pg_terminate_backend($1)", old)
	s.do(err)
	s.eventually(n.Name+" streams over a new connection", func() bool {
		var pid int
		err := conn.QueryRow(s.Context(), `select pid from pg_stat_replication join pg_stat_ssl using (pid)
			where application_name = $1 and state = 'streaming' and ssl`, n.Name).Scan(&pid)
		return err == nil && pid != old
	})
}

// replaceJoinSecret replaces the join secret host by host, in the three steps of docs/tls.md.
// On a busy machine, the restart of the primary's supervisor may last so long that another node
// takes over.
func (s *story) replaceJoinSecret() {
	s.Helper()
	old, fresh := s.JoinSecrets[0], s.JoinSecrets[1]
	for _, text := range []string{old + "\n" + fresh, fresh + "\n" + old, fresh} {
		for _, n := range s.Nodes {
			s.do(n.WriteFile(secretOf(n), text))
			s.do(n.KillSupervisor())
			s.do(n.StartSupervisor())
			s.do(n.KillEtcd())
			s.do(n.StartEtcd())
			s.do(s.WaitEtcd(s.Context()))
			s.healthy()
		}
		primary := s.leader()
		for _, n := range s.OtherNodes(primary) {
			s.reconnectStandby(primary, n)
		}
		s.do(s.RenewClient(fresh + "\n" + old))
	}
}
