// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"encoding/json"
	"fmt"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/pgconf"
)

const (
	certificatesFile    = "certificates.json"
	certificatesVersion = 1
)

// savedCertificates is the copy of the host's own certificates in the state directory. The plugin
// keeps the copy current, so it also helps after somebody has emptied the data directory.
type savedCertificates struct {
	Version int `json:"version"`
	// Displaced says that the data directory may contain the files of another host. The copy does
	// not change until it was restored into complete data.
	Displaced bool `json:"displaced,omitempty"`
	pgconf.HostCertificates
}

// KeepingCertificates runs work that replaces the files of the data directory by those of another
// host. Afterwards the host has its own certificates again, also if the work failed.
func (s *Keeper) KeepingCertificates(c *config.Config, work func(pgconf.HostCertificates) error) error {
	if err := s.SaveCertificates(c, true); err != nil {
		return err
	}
	saved, err := loadCertificates(c)
	if err == nil {
		err = work(saved.HostCertificates)
	}
	if failed := s.RestoreCertificates(c); failed != nil {
		s.log.Warn("own certificates not restored; the next start tries again", "error", failed)
	}
	return err
}

// SaveCertificates updates the copy. With displace, the files are about to be replaced.
func (s *Keeper) SaveCertificates(c *config.Config, displace bool) error {
	s.files.Lock()
	defer s.files.Unlock()
	saved, err := loadCertificates(c)
	if err != nil || saved.Displaced {
		return err
	}
	if present, complete := dataState(c); present && complete {
		if saved.HostCertificates, err = pgconf.ReadHostCertificates(c); err != nil {
			return fmt.Errorf("own certificates: %w", err)
		}
	}
	saved.Displaced = displace
	return saved.store(c)
}

// RestoreCertificates puts displaced certificates back. It does nothing if none are displaced.
func (s *Keeper) RestoreCertificates(c *config.Config) error {
	s.files.Lock()
	defer s.files.Unlock()
	saved, err := loadCertificates(c)
	if err != nil || !saved.Displaced {
		return err
	}
	present, complete := dataState(c)
	if !present {
		return nil
	}
	if err := saved.Restore(c); err != nil {
		return fmt.Errorf("own certificates: %w", err)
	}
	saved.Displaced = !complete
	return saved.store(c)
}

// dataState reports whether there are data, and whether no rewind or copy was interrupted in them.
func dataState(c *config.Config) (present, complete bool) {
	absent, errAbsent := datadir.IsAbsent(c.DataDir)
	broken, err := datadir.Rewinding.IsSet(c)
	return errAbsent == nil && !absent, err == nil && !broken
}

func loadCertificates(c *config.Config) (saved savedCertificates, err error) {
	path := c.StatePath(certificatesFile)
	_, err = pgconf.ReadJSON(path, &saved)
	if err == nil && saved.Version > certificatesVersion {
		err = fmt.Errorf("version %d, which only a newer pgvigil can read", saved.Version)
	}
	if err != nil {
		return saved, fmt.Errorf("copy of the host's certificates in %s: %w: check the certificates "+
			"in the data directory, and remove this file", path, err)
	}
	return saved, nil
}

// store writes the copy. A host without certificates has no such file.
func (saved savedCertificates) store(c *config.Config) error {
	path := c.StatePath(certificatesFile)
	if saved.Settings == nil {
		return pgconf.RemoveIfExists(path)
	}
	saved.Version = certificatesVersion
	raw, err := json.Marshal(saved)
	if err != nil {
		return fmt.Errorf("copy of the host's certificates: %w", err)
	}
	_, err = pgconf.WriteFile(c.OS, path, raw)
	return err
}
