// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
)

// TestSchedule schedules a switchover with Patroni's REST call, and a restart with pgvigil. Both
// must begin when they are due. Then a standby restarts by Patroni's REST call.
func TestSchedule(t *testing.T) {
	t.Parallel()
	c := start(t, lab.Options{PGBin: newest(t), Durability: "quorum"})
	live(t, c, fault{play: scheduleOperations, lossless: true})
}

func scheduleOperations(s *story) {
	next, left := s.standbys[0], s.standbys[1]
	due := time.Now().Add(4 * time.Second)
	s.post(s.primary, "/switchover", 202, fmt.Sprintf(`{"leader": %q, "candidate": %q, "scheduled_at": %q}`,
		s.primary.Name, next.Name, due.Format(time.RFC3339Nano)))
	if now := s.moved(); now != next || time.Now().Before(due) {
		s.Errorf("%s leads, %s after the switchover was due", now.Name, time.Since(due))
	}
	s.healthy()
	s.inStep()

	began := s.postgresStart(left)
	s.scheduleRestart(next, left.Name, "--window", "1m")
	s.eventually("the standby restarts when it is due", func() bool {
		now := s.postgresStart(left)
		return now != "" && now != began
	})
	s.healthy()
	s.inStep()

	began = s.postgresStart(left)
	s.post(left, "/restart", 200, `{"role": "replica"}`)
	if s.postgresStart(left) == began {
		s.Error("POST /restart has not restarted PostgreSQL")
	}
	s.post(left, "/restart", 503, `{"role": "primary"}`)
}

// scheduleRestart asks for a restart in a moment. On a busy machine, this time may be over when
// pgvigil starts, and then pgvigil refuses it.
func (s *story) scheduleRestart(at *lab.Node, more ...string) {
	s.Helper()
	s.eventually("pgvigil accepts the time of the restart", func() bool {
		due := time.Now().Add(4 * time.Second).Format(time.RFC3339)
		_, err := at.RunPgvigil(append([]string{"restart", "--at", due, "--yes"}, more...)...)
		return err == nil
	})
}

// post sends a change to a supervisor and fails the test if the status code is another one.
func (s *story) post(n *lab.Node, path string, want int, body string) {
	s.Helper()
	code, answer, err := n.Post(s.Context(), path, strings.NewReader(body))
	s.do(err)
	if code != want {
		s.Fatalf("POST %s %s: %d %s, want %d", path, body, code, answer, want)
	}
}

// postgresStart returns when the running PostgreSQL of a node was started. It is empty if
// PostgreSQL does not answer.
func (s *story) postgresStart(n *lab.Node) (at string) {
	conn, err := n.ConnectSuperuser(s.Context())
	if err != nil {
		return ""
	}
	defer conn.Close(s.Context())
	if err := conn.QueryRow(s.Context(), "select pg_postmaster_start_time()::text").Scan(&at); err != nil {
		return ""
	}
	return at
}
