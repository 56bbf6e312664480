// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// RestoreStandbySignal creates standby.signal again if somebody has removed the file. PostgreSQL
// removes the file itself when it is promoted, and ends if the file is missing then.
//
// A promotion by pgvigil first takes the upstream away from the standby. So while there is an
// upstream, PostgreSQL has not removed the file, unless somebody promotes the standby by hand at
// this moment. The new file then takes effect only at the next start, and pgvigil starts every
// server as a standby.
func (s *Keeper) RestoreStandbySignal() {
	c := s.Config()
	if datadir.HasStandbySignal(c.DataDir) {
		return
	}
	s.files.Lock()
	defer s.files.Unlock()
	if s.Intent().Upstream == nil {
		return
	}
	if err := SetStandby(c, c.DataDir); err != nil {
		s.log.Warn("standby.signal is missing, and could not be created", "error", err)
		return
	}
	s.log.Warn("somebody removed standby.signal, and pgvigil created the file again")
}

// KeepDetached removes the upstream that somebody else gave to a detached standby with ALTER
// SYSTEM. Meanwhile the supervisor has seen this upstream, too. A standby that pgvigil has not
// taken over yet keeps the upstream that it has.
func (s *Keeper) KeepDetached() {
	c := s.Config()
	if s.Intent().Upstream != nil || !pgconf.HasPgvigilConfig(c) {
		return
	}
	changed, err := s.ReloadIfChanged(c, keepIntent)
	if changed {
		s.log.Warn("somebody set primary_conninfo of a detached standby, and pgvigil removes the setting")
	}
	if err != nil {
		s.log.Warn("standby could not be kept detached", "error", err)
	}
	s.observer.Wake()
}

// RemoveStandbyTimeouts gives the subscriptions of a new primary PostgreSQL's own timeouts.
func (s *Keeper) RemoveStandbyTimeouts(c *config.Config) error {
	s.files.Lock()
	defer s.files.Unlock()
	if changed, err := pgconf.RemoveStandbyTimeouts(c); err != nil || !changed {
		return err
	}
	return instance.Reload(c)
}

// CutOff takes the upstream out of the files, and suspends a replay delay that would hold up an
// election. It does not reload the server.
func (s *Keeper) CutOff(c *config.Config) error {
	suspend := s.HasUnwantedDelay(c)
	_, err := s.Change(c, func(in *pgconf.Intent) { in.Upstream, in.DelaySuspended = nil, in.DelaySuspended || suspend })
	if err == nil && suspend {
		s.noteDelaySuspended()
	}
	return err
}
