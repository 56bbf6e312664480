// SPDX-License-Identifier: Apache-2.0

// Package orphans ends the sessions that the routers of a lost host have left on this member's
// PostgreSQL. Nobody else closes them, so their locks would stay until TCP gives up, hours later.
package orphans

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/sleep"
	"github.com/pgvigil/pgvigil/supervisor/internal/cluster"
	"github.com/pgvigil/pgvigil/supervisor/internal/core"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

const (
	// answerLimit is the age of the last answered heartbeat at which a leader suspects a host: the
	// member has missed a heartbeat.
	answerLimit = 400 * cluster.Millisecond
	// answerWindow is how long the heartbeats count. Afterwards the member's record shows the silence.
	answerWindow = 15 * cluster.Second
	// recheckPause is the time between two checks of a host that lives while its supervisor is silent.
	recheckPause = 500 * time.Millisecond
	// callLimit is how long PostgreSQL may take to end the sessions.
	callLimit = 2 * time.Second
)

// Postgres ends the sessions of clients with these addresses. It spares the sessions whose commits
// wait for a standby, and counts them as left.
type Postgres interface {
	EndSessions(ctx context.Context, clients []netip.Addr) (ended, left int, err error)
}

// Sweeper watches the other members' hosts.
type Sweeper struct {
	postgres Postgres
	log      *slog.Logger
	suspects atomic.Pointer[[]cluster.Member]
	changed  chan struct{}
}

// New returns a Sweeper that has not started.
func New(postgres Postgres, log *slog.Logger) *Sweeper {
	return &Sweeper{postgres: postgres, log: log, changed: make(chan struct{}, 1)}
}

// OnTick takes the latest snapshot. It never blocks.
func (s *Sweeper) OnTick(snapshot *status.Snapshot) {
	now := silentMembers(snapshot)
	if before := s.suspects.Swap(&now); len(now) > 0 || before != nil && len(*before) > 0 {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
}

// Run sweeps once for each time that a member falls silent, until ctx ends.
func (s *Sweeper) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	watched := map[string]context.CancelFunc{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
		}
		suspects := *s.suspects.Load()
		for name, cancel := range watched {
			if !slices.ContainsFunc(suspects, func(m cluster.Member) bool { return m.Name == name }) {
				cancel()
				delete(watched, name)
			}
		}
		for _, m := range suspects {
			if watched[m.Name] == nil {
				silence, cancel := context.WithCancel(ctx)
				watched[m.Name] = cancel
				running.Go(func() { s.watch(silence, m) })
			}
		}
	}
}

// watch waits until the host of a silent member is lost, and then ends its sessions.
func (s *Sweeper) watch(ctx context.Context, m cluster.Member) {
	for {
		ports := portsOf(ctx, m)
		if len(ports) > 0 && !hostAnswers(ctx, ports) && s.sweep(ctx, m.Name, addressesOf(ports)) {
			return
		}
		if !sleep.WithContext(ctx, recheckPause) {
			return
		}
	}
}

// sweep reports whether no session of the clients is left.
func (s *Sweeper) sweep(ctx context.Context, member string, clients []netip.Addr) bool {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	ended, left, err := s.postgres.EndSessions(ctx, clients)
	if err != nil {
		s.log.Debug("sessions of a lost host not ended", "member", member, "error", err)
		return false
	}
	if ended > 0 {
		s.log.Warn("ended the sessions that came from a lost host", "member", member, "sessions", ended)
	}
	return left == 0
}

// silentMembers returns the other members whose hosts may be lost, while PostgreSQL runs here.
func silentMembers(s *status.Snapshot) []cluster.Member {
	if s.View == nil || s.Postgres == nil || s.Postgres.Status != cluster.StatusRunning {
		return nil
	}
	var out []cluster.Member
	for _, m := range s.View.Members {
		if name := m.Value.Name; name != s.Name && (missesRecords(s, name) || missesHeartbeats(s, name)) {
			out = append(out, m.Value)
		}
	}
	return out
}

// missesRecords reports whether a member's record has grown old while the DCS answers.
func missesRecords(s *status.Snapshot, name string) bool {
	interval := core.Policy{TTL: s.TTL}.MemberRecordInterval()
	return slices.Contains(s.Stale, name) && s.At.Sub(s.DCSSeen) < interval*5/4
}

// missesHeartbeats reports whether a member has stopped to answer this leader, or to send heartbeats
// as the last leader. Another member or the DCS must have answered since then. Otherwise the whole
// network may be down for a moment, and the sessions can continue afterwards.
func missesHeartbeats(s *status.Snapshot, name string) bool {
	if !s.Leads() || len(s.Cohort().Members) == 0 {
		return false
	}
	var heard cluster.Instant
	anybody := s.DCSSeen
	for _, h := range s.Heard {
		anybody = max(anybody, h.Answered)
		if h.Name == name {
			heard = max(h.Answered, h.At)
		}
	}
	silence := s.At.Sub(heard)
	return heard != 0 && silence >= answerLimit && silence < answerWindow && anybody.Sub(heard) >= answerLimit/2
}
