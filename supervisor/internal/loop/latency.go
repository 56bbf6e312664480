// SPDX-License-Identifier: Apache-2.0

package loop

import (
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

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

func (s *latencies) latency() status.Latency {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.of
}
