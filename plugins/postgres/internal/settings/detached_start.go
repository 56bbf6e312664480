// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"encoding/json"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// DetachedStart describes a server that this plugin started detached, which means as a standby
// without an upstream. All processes of the server read their settings from files that named no
// upstream, no restore_command and these synchronous standbys. So the server has received no WAL
// since its start, and its WAL ends where it ended before the start. The plugin knows this without
// a session.
//
// The plugin also keeps this knowledge in a file, so that a new process of the plugin can continue
// a promotion. The file is removed before any of this changes. If the file is missing and the
// server accepts no session, the server must be stopped.
type DetachedStart struct {
	PID        int    `json:"pid"`
	StartTicks uint64 `json:"start_ticks"`
	StartUnix  int64  `json:"start_unix"`
	// SyncNames is synchronous_standby_names at the start. SyncNamesChanged is true if the value
	// was changed since.
	SyncNames        string `json:"synchronous_standby_names"`
	SyncNamesChanged bool   `json:"-"`
	// End is where the WAL on disk ended before the start. It is zero if that is not known.
	End datadir.WALEnd `json:"end"`
	// ControlWritten is when pg_control was last written before the start.
	ControlWritten time.Time `json:"control_written"`
	// AutoConfWritten is when postgresql.auto.conf was last written before the start. If the file
	// is newer, somebody may have set an upstream with ALTER SYSTEM.
	AutoConfWritten time.Time `json:"auto_conf_written"`
}

// detachedStartFile is a file in the run directory, which is empty after the host was restarted.
const detachedStartFile = "detached_start.json"

// loadDetachedStart reads what an earlier process of the plugin knew about its last detached start.
// It returns nil if that process knew nothing.
func loadDetachedStart(c *config.Config) *DetachedStart {
	b := &DetachedStart{}
	if found, _ := pgconf.ReadJSON(filepath.Join(c.RunDir, detachedStartFile), b); !found {
		return nil
	}
	return b
}

// save stores the knowledge for the next process of the plugin.
func (b *DetachedStart) save(c *config.Config) error {
	raw, err := json.Marshal(b)
	if err == nil {
		_, err = pgconf.WriteFile(c.OS, filepath.Join(c.RunDir, detachedStartFile), raw)
	}
	return err
}

// isAbout reports whether the knowledge is about this server.
func (b *DetachedStart) isAbout(m datadir.Postmaster) bool {
	return b.PID == m.PID && b.StartTicks == m.StartTicks && b.StartUnix == m.StartUnix
}

// HasBegunRecovery reports whether the recovery of the server has begun. By then the server has
// chosen its target timeline and has written its new state into pg_control. If a timeline were
// reserved earlier, the server would choose it as its target. Recovery may begin late, because
// PostgreSQL flushes the data directory first.
func (b *DetachedStart) HasBegunRecovery(c *config.Config) bool {
	state, at, err := datadir.ReadState(c.DataDir)
	return err == nil && !at.Equal(b.ControlWritten) &&
		(state == datadir.InCrashRecovery || state == datadir.InArchiveRecovery)
}

// NoteDetachedStart remembers that a server was started detached. b is what was known before
// the start.
func (s *Keeper) NoteDetachedStart(c *config.Config, m datadir.Postmaster, b DetachedStart) {
	s.files.Lock()
	defer s.files.Unlock()
	b.PID, b.StartTicks, b.StartUnix = m.PID, m.StartTicks, m.StartUnix
	if err := b.save(c); err != nil {
		s.log.Warn("a restart of pgvigil would stop a postgresql that accepts no connections yet", "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.detachedStart = &b
}

// updateDetachedStart updates what is known about the detached start when files are about to
// change. If the server gets an upstream, this knowledge is no longer true and is dropped. The
// caller holds s.files.
func (s *Keeper) updateDetachedStart(c *config.Config, in pgconf.Intent) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.detachedStart
	if b != nil && in.Upstream == nil && in.SyncNamesNow() == b.SyncNames {
		return nil
	}
	if b != nil && in.Upstream == nil {
		changed := *b
		changed.SyncNamesChanged = true
		s.detachedStart = &changed
	} else {
		s.detachedStart = nil
	}
	return pgconf.RemoveIfExists(filepath.Join(c.RunDir, detachedStartFile))
}

// FindDetachedStart returns what is known about a server that was started detached and still is
// detached. It returns nil for any other server.
func (s *Keeper) FindDetachedStart(c *config.Config, m datadir.Postmaster) *DetachedStart {
	s.mu.Lock()
	b := s.detachedStart
	s.mu.Unlock()
	if b == nil || !b.isAbout(m) || !b.AutoConfWritten.Equal(AutoConfTime(c)) {
		return nil
	}
	if open, err := datadir.IsOpenPrimary(c.DataDir); err != nil || open {
		return nil
	}
	return b
}

// noteSyncProofOfDetachedStart notes that the synchronous_standby_names of a detached start is in
// force in all processes. changes is the count of changes: see storeSyncProof.
func (s *Keeper) noteSyncProofOfDetachedStart(c *config.Config, changes uint64) {
	m, running, err := datadir.FindPostmaster(c.DataDir)
	if err != nil || !running {
		return
	}
	if b := s.FindDetachedStart(c, m); b != nil && !b.SyncNamesChanged {
		s.storeSyncProof(syncProof{names: b.SyncNames, pid: m.PID, startTicks: m.StartTicks}, changes)
	}
}

// WALEndWithoutUpstream implements observe.Source.
func (s *Keeper) WALEndWithoutUpstream(m datadir.Postmaster) (end datadir.WALEnd, ok bool) {
	b := s.FindDetachedStart(s.Config(), m)
	if b == nil {
		return datadir.WALEnd{}, false
	}
	return b.End, true
}
