// SPDX-License-Identifier: Apache-2.0

package api

import (
	"net/http"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
)

// Start says what the process before this supervisor left. Until PostgreSQL has been observed, the
// answer to a health check is not known. "No" would make a load balancer end the sessions of a
// working server, and "yes" may be wrong. So the checks wait.
type Start struct {
	// Hold is the inherited leadership. Checks for the primary wait only while it is in force.
	Hold core.Hold
	// Until is when all checks stop waiting.
	Until cluster.Instant
}

// startPollInterval is how often a waiting health check looks at the snapshot.
const startPollInterval = 10 * time.Millisecond

// waitUntilObserved returns when the answer to a health check is known, or need not be waited for.
func (s *Server) waitUntilObserved(r *http.Request) {
	start := s.config.Start
	for !s.observed.Load() && r.Context().Err() == nil {
		snap, now := s.config.Source.Snapshot(), s.config.Now()
		if snap != nil && snap.Postgres != nil || now >= start.Until {
			s.observed.Store(true)
			return
		}
		leaderChecks := []string{"/", "/primary", "/master", "/read-write", "/leader"}
		if slices.Contains(leaderChecks, r.URL.Path) && !start.Hold.Valid(now) {
			return
		}
		sleep.WithContext(r.Context(), startPollInterval)
	}
}
