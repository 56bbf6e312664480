// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e_test

import (
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/boottime"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/ledger"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/lab/register"
)

// useGuests starts clients on the node's own host. No network fault separates them from the node's
// PostgreSQL, so they see every commit that this PostgreSQL acknowledges. They wait for an answer
// as long as the connection is open.
func (s *story) useGuests(n *lab.Node) {
	s.Helper()
	config, err := n.LocalConfig()
	s.do(err)
	s.letIn(config)
}

// letIn starts the guests: clients that always write to the same server.
func (s *story) letIn(config *pgx.ConnConfig) {
	s.Helper()
	s.guests = &ledger.Writer{
		Config:  config,
		Ledger:  s.book,
		Pause:   5 * time.Millisecond,
		Timeout: 4 * ttl,
		Retry:   100 * time.Millisecond,
	}
	s.guests.StartGuests(s.Context(), 2)
	s.Cleanup(func() {
		if err := s.guests.Stop(); err != nil {
			s.Error(err)
		}
	})
	s.moreAcks(50)
}

// useRegisters starts clients that read, write and swap rows on the current primary.
func (s *story) useRegisters() {
	s.Helper()
	config, err := s.ClientConfig(250 * time.Millisecond)
	s.do(err)
	s.registers = &register.Workload{Config: config}
	s.do(s.registers.Start(s.Context()))
	s.Cleanup(s.registers.Stop)
}

// linearizable fails the test if the history of the registers is not linearizable.
func (s *story) linearizable() {
	s.Helper()
	if s.registers == nil {
		return
	}
	s.eventually("operations on registers", func() bool {
		all, _ := s.registers.History.Size()
		return all >= 100
	})
	s.registers.Stop()
	all, open := s.registers.History.Size()
	s.Logf("registers: %d operations, %d of them of unknown outcome", all, open)
	if err := s.registers.History.CheckLinearizable(patience); err != nil {
		s.Error(err)
	}
}

// staleReads logs how long the first primary still answered reads after a newer primary had
// acknowledged its first write. This is allowed, and the checker limits the time.
func (s *story) staleReads(timeline uint32) {
	s.Helper()
	var opened boottime.Instant
	s.eventually("a write is acknowledged on a newer timeline", func() (ok bool) {
		opened, ok = s.book.FirstAckAfterTimeline(timeline)
		return ok
	})
	stale := max(0, s.watch.LastWritable(s.primary.Name).Sub(opened))
	s.Logf("%s, which was replaced, answered stale reads for %s", s.primary.Name, stale.Round(time.Millisecond))
}
