// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/deployment"
)

// lagCheck is the health check for the port for reads.
const lagCheck = "/replica?lag=16MB"

// fallBehind pauses the replay of a standby while clients write. When the standby exceeds the lag
// limit, the port for reads must no longer forward to it. When it has caught up, the port must
// forward to it again.
func (tr *traffic) fallBehind(s *story) {
	late := s.standbys[0]
	tr.awaitReaders(s, s.standbys...)
	command(s, late, "select pg_wal_replay_pause()")
	s.moreAcks(50)
	if !passes(s, late) {
		s.Errorf("%s fails %s when it is hardly behind", late.Name, lagCheck)
	}
	command(
		s,
		s.primary,
		"select count(pg_logical_emit_message(false, 'lag', repeat('x', 1 << 20))) from generate_series(1, 20)",
	)
	s.eventually(late.Name+" says that it is too far behind", func() bool { return !passes(s, late) })
	told := boottime.Now()
	tr.awaitReaders(s, s.standbys[1])
	if took := boottime.Now().Sub(told); took > machine.StretchLimit(5*time.Second, told) {
		s.Errorf("port 5001 led to %s for %s after it had said that it is too far behind", late.Name, took)
	}
	// The supervisor repeats the routes every five seconds. This must not bring the standby back.
	s.always("port 5001 leads past "+late.Name, 6*time.Second, func() bool {
		return !passes(s, late) && !slices.Contains(tr.readers(s, 2), late.Address)
	})
	tr.awaitReaders(s, s.standbys[1])
	command(s, late, "select pg_wal_replay_resume()")
	tr.awaitReaders(s, s.standbys...)
}

// passes reports whether a node's health check allows reads on the node.
func passes(s *story, n *lab.Node) bool {
	s.Helper()
	code, _, err := n.Get(s.Context(), lagCheck)
	s.do(err)
	return code == http.StatusOK
}

// awaitReaders waits until the port for reads forwards to exactly these nodes.
func (tr *traffic) awaitReaders(s *story, nodes ...*lab.Node) {
	s.Helper()
	var want []string
	for _, n := range nodes {
		want = append(want, n.Address)
	}
	slices.Sort(want)
	s.eventually(
		"port 5001 leads to those that are not too far behind",
		func() bool { return slices.Equal(tr.readers(s, 6), want) },
	)
}

// readers opens several sessions through the port for reads. It returns the addresses of the
// servers that answer.
func (tr *traffic) readers(s *story, sessions int) []string {
	s.Helper()
	config, err := tr.ClientConfigTo(deployment.VIP, deployment.ReadPort, time.Second)
	s.do(err)
	var addresses []string
	for range sessions {
		conn, err := pgx.ConnectConfig(s.Context(), config)
		if err != nil {
			continue
		}
		address := ""
		if err := conn.QueryRow(s.Context(), "select host(inet_server_addr())").Scan(&address); err == nil {
			addresses = append(addresses, address)
		}
		_ = conn.Close(s.Context())
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// command runs a statement as the superuser of a node.
func command(s *story, n *lab.Node, sql string) {
	s.Helper()
	conn, err := n.ConnectSuperuser(s.Context())
	s.do(err)
	defer conn.Close(s.Context())
	_, err = conn.Exec(s.Context(), sql)
	s.do(err)
}
