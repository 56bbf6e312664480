// SPDX-License-Identifier: Apache-2.0

package api

import (
	"encoding/json"
	"slices"
	"sync"

	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// view is one snapshot with values that are derived from it. There is one view for each snapshot,
// and all requests share it. The documents are made when a caller asks for them for the first time.
type view struct {
	*status.Snapshot

	// scheme is "https" or "http". The server assumes that either all members use TLS, or no member
	// uses TLS.
	scheme  string
	running bool
	role    cluster.Role
	// self is this member's own record in the DCS. It is zero if the DCS has none.
	self cluster.Member
	// noloadbalance is true if this member must not get read traffic: /replica responds with 503.
	noloadbalance bool
	// countsForCommits is true if this member is a synchronous standby.
	countsForCommits bool

	statusJSON  func() []byte
	clusterJSON func() []byte
}

// currentView returns the view of the latest snapshot, or nil before the first snapshot.
func (s *Server) currentView() *view {
	snap := s.config.Source.Snapshot()
	if v := s.cachedView.Load(); v != nil && v.Snapshot == snap {
		return v
	}
	if snap == nil {
		return nil
	}
	v := newView(snap, s.urlScheme())
	s.cachedView.Store(v)
	return v
}

func (s *Server) urlScheme() string {
	if s.config.TLS != nil {
		return "https"
	}
	return "http"
}

func newView(snap *status.Snapshot, scheme string) *view {
	v := &view{Snapshot: snap, scheme: scheme}
	v.statusJSON = sync.OnceValue(func() []byte { return encodeDocument(v.patroniStatusDocument()) })
	v.clusterJSON = sync.OnceValue(func() []byte { return encodeDocument(v.patroniClusterDocument()) })
	if p := snap.Postgres; p != nil {
		v.running, v.role = p.Status == cluster.StatusRunning, p.Role
	}
	if snap.View == nil {
		return v
	}
	v.self = snap.View.Member(snap.Name).Value
	v.noloadbalance = v.self.Tags["noloadbalance"] == "true"
	v.countsForCommits = v.isSyncStandby(snap.Name)
	return v
}

// encodeDocument returns a document as JSON. This cannot fail, because all documents are plain
// structs.
func encodeDocument(doc any) []byte {
	body, err := json.Marshal(doc)
	if err != nil {
		return []byte("{}\n")
	}
	return append(body, '\n')
}

// leaderName returns the name of the member whose leadership is in force. It returns an empty
// string if there is no such member.
func (v *view) leaderName() string {
	if v.View == nil || !v.LeaderLive || v.View.Leader.Value.Released {
		return ""
	}
	return v.View.Leader.Value.Holder
}

// isPaused reports whether an operator has paused the cluster.
func (v *view) isPaused() bool { return v.View != nil && v.View.Config.Value.Paused }

// isStale reports whether the supervisor of a member seems to be dead.
func (v *view) isStale(name string) bool { return slices.Contains(v.Stale, name) }

// hasFreshReports reports whether the loop and the PostgreSQL plugin have both reported within
// twice the TTL. Older reports do not count any more.
func (v *view) hasFreshReports(now cluster.Instant) bool {
	return now.Sub(v.At) < 2*v.TTL && v.Postgres != nil && now.Sub(v.Postgres.At) < 2*v.TTL
}
