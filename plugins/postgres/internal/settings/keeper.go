// SPDX-License-Identifier: Apache-2.0

// Package settings alone writes the files that configure PostgreSQL, and proves that the server uses
// them. Package pgconf knows their formats.
package settings

import (
	"log/slog"
	"sync"
	"time"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/instance"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

// Observer shows what a Keeper has done.
type Observer interface {
	Wake()
	SetWarning(topic, text string)
}

// Keeper owns the configuration in force, the intent, the files that follow from both, and the
// knowledge of what the running server has read. Its methods may be called from any goroutine.
type Keeper struct {
	log      *slog.Logger
	observer Observer
	// siteUse is locked from the check of the operator's settings until the result is in use.
	// Otherwise the result for an earlier configuration could replace the result for a later one.
	siteUse sync.Mutex
	// files is locked while the intent and the configuration files change.
	files sync.Mutex

	// mu is locked last, and never during a trial or a flush, so that the observer does not wait.
	mu             sync.Mutex
	config         *config.Config
	intent         pgconf.Intent
	site           *pgconf.Site // the operator's settings from which the files are written
	checkedSite    *pgconf.Site // the result of the last check; the checked body may never have been activated
	syncProof      latestSyncProof
	detachedStart  *DetachedStart
	delaySuspended time.Time // when the replay delay was last suspended
}

// New allocates a Keeper.
func New(log *slog.Logger, observer Observer) *Keeper { return &Keeper{log: log, observer: observer} }

// Load loads what earlier processes of the plugin stored.
func (s *Keeper) Load(c *config.Config) error {
	in, err := pgconf.LoadIntent(c)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.intent, s.detachedStart = in, loadDetachedStart(c)
	s.mu.Unlock()
	s.noteSyncProofOfDetachedStart(c, 0)
	return nil
}

// Config returns the configuration in force. It is nil before the first one.
func (s *Keeper) Config() *config.Config {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.config
}

// UseUnchecked puts a configuration into force without a trial, and writes nothing.
func (s *Keeper) UseUnchecked(c *config.Config) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.config = c
}

// Intent returns the intent that was stored last.
func (s *Keeper) Intent() pgconf.Intent {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.intent
}

// Change changes the intent, stores it, and updates the files of the data directory. It
// reports whether a file changed. The data directory must exist.
func (s *Keeper) Change(c *config.Config, f func(*pgconf.Intent)) (changed bool, err error) {
	s.files.Lock()
	defer s.files.Unlock()
	in := s.Intent()
	f(&in)
	if err := in.Save(c); err != nil {
		return false, err
	}
	if err := s.updateDetachedStart(c, in); err != nil {
		return false, err
	}
	s.mu.Lock()
	s.intent, in.Site = in, s.site
	s.mu.Unlock()
	// c may be older than the configuration in force, for example during a start.
	if err := pgconf.WritePasswords(s.Config()); err != nil {
		return false, err
	}
	return pgconf.WriteConfigFiles(c, c.DataDir, in)
}

// Rewrite is Change without a change of the intent.
func (s *Keeper) Rewrite(c *config.Config) (changed bool, err error) { return s.Change(c, keepIntent) }

func keepIntent(*pgconf.Intent) {}

// ChangeAndReload calls Change, and then makes a running server read its files.
func (s *Keeper) ChangeAndReload(c *config.Config, f func(*pgconf.Intent)) error {
	if _, err := s.Change(c, f); err != nil {
		return err
	}
	return instance.Reload(c)
}

// ReloadIfChanged is ChangeAndReload, but leaves the server alone if no file changed.
func (s *Keeper) ReloadIfChanged(c *config.Config, f func(*pgconf.Intent)) (changed bool, err error) {
	if changed, err = s.Change(c, f); err != nil || !changed {
		return false, err
	}
	return true, instance.Reload(c)
}

// WritePasswords writes the password file by a configuration that is in force or about to be.
func (s *Keeper) WritePasswords(c *config.Config) error {
	s.files.Lock()
	defer s.files.Unlock()
	return pgconf.WritePasswords(c)
}
