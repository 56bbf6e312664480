// SPDX-License-Identifier: Apache-2.0

package dcs

import (
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/dcs/dcsdata"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// writeHealth records whether the DCS accepts what this member writes. Reads may work all the time,
// so only this record shows the problem.
type writeHealth struct {
	mu sync.Mutex
	// failingSince is when the first write failed since the last successful one; 0 when the last
	// write succeeded.
	failingSince cluster.Instant
	// problem is the reason why writes fail while reads work. It is empty if writes work, and if
	// reads fail as well.
	problem string
}

// recordWrite records the result of a write. A failed write shows a problem with writes only if
// reads worked between two failures: the first write failed, then a read succeeded, then this write
// failed. Otherwise the whole DCS was unavailable.
func (c *Client) recordWrite(sent cluster.Instant, a dcsdata.CommitResult) {
	readAt, _ := c.readHealth()
	w := &c.writeHealth
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.Outcome == core.OutcomeDone || a.Conflict {
		if w.problem != "" {
			c.Log.Info("dcs accepts writes again")
		}
		w.failingSince, w.problem = 0, ""
		return
	}
	switch {
	case w.failingSince == 0:
		w.failingSince = c.Clock()
	case w.failingSince < readAt && readAt < sent:
		if w.problem == "" {
			c.Log.Warn("dcs can be read, but accepts no writes", "error", a.Message)
		}
		w.problem = a.Message
	}
}

// Problem returns why the DCS cannot be read, or else why it accepts no writes. It is empty when
// the DCS works.
func (c *Client) Problem() string {
	if _, why := c.readHealth(); why != "" {
		return "the DCS cannot be read: " + why
	}
	c.writeHealth.mu.Lock()
	defer c.writeHealth.mu.Unlock()
	if c.writeHealth.problem != "" {
		return "the DCS accepts no writes: " + c.writeHealth.problem
	}
	return ""
}

// latencies records how long calls took.
type latencies struct {
	mu sync.Mutex
	of status.Latency
}

func (s *latencies) addCall(took cluster.Span) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.of.Add(took)
}

// Latency returns how long the successful calls of the DCS took.
func (c *Client) Latency() status.Latency {
	c.latencies.mu.Lock()
	defer c.latencies.mu.Unlock()
	return c.latencies.of
}
