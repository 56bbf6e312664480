// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/observe"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/slots"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// closeWatchInterval is how often the server is asked while a quick reaction may be needed.
const closeWatchInterval = 200 * time.Millisecond

// guardReplication looks after the replication clients until ctx ends.
func (s *Server) guardReplication(ctx context.Context) {
	var g replicationGuard
	defer g.watchClosely(s, false)
	s.observer.AfterEachAnswer(ctx, func(st *pluginv1.ObserveResponse, r *observe.Replication) { g.react(s, st, r) })
}

// replicationGuard withholds the names of namesakes, and chooses the standbys that consumers wait
// for. Every choice keeps the promises of the synchronous_standby_names that the supervisor asked
// for. So the guard needs no proof, and leaves the supervisor's proof as it is.
type replicationGuard struct {
	namesakes namesakeMemory
	slots     slots.Chooser
	// mustReload stays true until the server was told about the changed files.
	mustReload bool
	// unsubscribe ends the close watch. It is nil if there is none.
	unsubscribe func()
}

func (g *replicationGuard) react(s *Server, st *pluginv1.ObserveResponse, r *observe.Replication) {
	in, isPrimary := s.settings.Intent(), st.GetRole() == pluginv1.Role_ROLE_PRIMARY
	withheld := g.namesakes.namesToWithhold(in.Withheld, r)
	hasConsumers := isPrimary && in.HoldsConsumers && len(r.FailoverSlots) > 0
	var preferred []string
	if hasConsumers {
		preferred = g.slots.Choose(in, r)
	}
	g.mustReload = g.mustReload || !slices.Equal(withheld, in.Withheld) || !slices.Equal(preferred, in.PreferredSlots)
	if c := s.settings.Config(); g.mustReload && pgconf.HasPgvigilConfig(c) {
		changed, err := s.settings.Change(c, func(in *pgconf.Intent) { in.Withheld, in.PreferredSlots = withheld, preferred })
		if err == nil {
			err = instance.Reload(c)
		}
		if g.mustReload = err != nil; err != nil {
			s.log.Warn("settings for replication clients could not be changed", "error", err)
		} else if changed {
			s.log.Info("settings for replication clients changed", "withheld_names", withheld, "consumers_wait_for", preferred)
		}
	}
	s.observer.SetWarning("namesakes", g.namesakes.warning())
	// A namesake does most harm while the member is away.
	syncSlots, _ := in.SyncSlots()
	isAway := func(slot string) bool { _, streams := r.Flushed[slot]; return !streams }
	g.watchClosely(s, hasConsumers || isPrimary && slices.ContainsFunc(syncSlots, isAway))
}

func (g *replicationGuard) watchClosely(s *Server, on bool) {
	switch {
	case on && g.unsubscribe == nil:
		g.unsubscribe = s.observer.Subscribe(closeWatchInterval)
	case !on && g.unsubscribe != nil:
		g.unsubscribe()
		g.unsubscribe = nil
	}
}
