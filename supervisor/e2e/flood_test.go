// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/floodtest"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
)

// killWhileFlooded kills the PostgreSQL of the primary while a client has opened the maximum number
// of connections to the standbys' REST interfaces. The client sends one request on each connection
// and is then silent. The standbys need free file descriptors to vote and to take over.
func killWhileFlooded(s *story) {
	const attempts, allowed = 600, 200
	for _, n := range s.standbys {
		before := descriptors(s, n)
		defer s.flood(n, attempts)()
		s.eventually(
			"the supervisor of "+n.Name+" is flooded",
			func() bool { return descriptors(s, n) >= before+allowed/2 },
		)
		if more := descriptors(s, n) - before; more > allowed+50 {
			s.Errorf(
				"%d connections hold %d descriptors of the supervisor of %s, more than the %d that one address "+
					"may have",
				attempts,
				more,
				n.Name,
				allowed,
			)
		}
	}
	s.do(s.primary.KillPostmaster())
	s.moreAcks(50) // the client holds the connections until there is a primary again
}

// flood opens connections to the REST interface of a node. The returned function closes them.
func (s *story) flood(n *lab.Node, count int) func() {
	s.Helper()
	var open []net.Conn
	s.do(s.AsClient(func() error {
		for range count {
			conn, err := net.DialTimeout("tcp", n.APIAddress(), time.Second)
			if err != nil {
				continue // the supervisor may refuse connections
			}
			open = append(open, conn)
			_, _ = io.WriteString(
				conn,
				"GET /health HTTP/1.1\r\nHost: pgvigil\r\n\r\n",
			) // the supervisor may have closed the connection
		}
		return nil
	}))
	return func() {
		for _, conn := range open {
			_ = conn.Close()
		}
	}
}

// floodPostgres connects many clients to the PostgreSQL of the primary again and again, for longer
// than the ttl. PostgreSQL starts a process for each connection, and refuses the client only then.
func floodPostgres(s *story) {
	refused, err := (&pgproto3.StartupMessage{
		ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": "nobody"},
	}).Encode(nil)
	s.do(err)
	for began := boottime.Now(); boottime.Now().Sub(began) < 2*s.TTL(); {
		var ended <-chan error
		s.do(s.AsClient(func() error {
			ended = floodtest.Start(s.T, "0.0.0.0", s.primary.PostgresAddress(), 3, refused)
			return nil
		}))
		s.do(<-ended)
	}
}

// descriptors returns the number of open file descriptors of a node's supervisor.
func descriptors(s *story, n *lab.Node) int {
	s.Helper()
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.SupervisorPID()))
	s.do(err)
	return len(files)
}
