// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
	"github.com/pgvigil/pgvigil/plugins/sdk"
	pluginv1 "github.com/pgvigil/pgvigil/proto/plugin/v1"
)

// delayShownFor is how long operators are shown that the replay delay was suspended.
const delayShownFor = time.Hour

// SetDelaySuspended suspends the replay delay, or puts the site's value into force again.
func (s *Keeper) SetDelaySuspended(suspended bool) error {
	c, before := s.Config(), s.Intent().DelaySuspended
	changed, err := s.Change(c, func(in *pgconf.Intent) { in.DelaySuspended = suspended })
	if err != nil || !changed && before == suspended {
		return err
	}
	if suspended {
		s.noteDelaySuspended()
	} else {
		s.log.Info("recovery_min_apply_delay is in force again")
	}
	s.observer.Wake()
	return instance.Reload(c)
}

// noteDelaySuspended tells operators that the replay delay was suspended.
func (s *Keeper) noteDelaySuspended() {
	s.log.Warn("postgresql connects to a primary only when it has replayed its wal, " +
		"so pgvigil suspends recovery_min_apply_delay; the tag nofailover prevents this")
	s.mu.Lock()
	s.delaySuspended = time.Now()
	s.mu.Unlock()
}

// HasUnwantedDelay reports whether a replay delay is in force on a member that commits may wait
// for.
func (s *Keeper) HasUnwantedDelay(c *config.Config) bool {
	in := s.Intent()
	settings, err := pgconf.NextStartSettings(c, s.Site())
	return err == nil && !c.NoFailover && !in.DelaySuspended && settings.DelaysReplay()
}

// DelaySuspension implements observe.Source.
func (s *Keeper) DelaySuspension() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.intent.DelaySuspended && time.Since(s.delaySuspended) > delayShownFor {
		return ""
	}
	return "pgvigil suspended recovery_min_apply_delay here, because PostgreSQL connects to a primary only " +
		"when it has replayed its WAL; the tag nofailover prevents this"
}

// delayWarnings returns a warning if a member that commits may wait for has a replay delay.
func delayWarnings(c *config.Config, site pgconf.Site) []*pluginv1.Diagnostic {
	settings, err := pgconf.NextStartSettings(c, site)
	if err != nil || c.NoFailover || !settings.DelaysReplay() {
		return nil
	}
	const name = "recovery_min_apply_delay"
	var path []string
	if _, configured := c.Parameters[name]; configured {
		path = c.ParameterPath(name)
	}
	return []*pluginv1.Diagnostic{sdk.Warnf(path, "replay delay without the tag nofailover",
		"pgvigil suspends %s when this member loses its connection to the primary, "+
			"unless the member has the tag nofailover.", name)}
}
