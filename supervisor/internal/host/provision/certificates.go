// SPDX-License-Identifier: Apache-2.0

package provision

import (
	"os"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// MakeCertificates creates the certificates with the rights of the user who runs the supervisor and
// PostgreSQL. The result written is true if a file was missing or had to be replaced.
func MakeCertificates(cfg *config.Config) (written bool, err error) {
	owner, err := account.Find(cfg.Server.User)
	if os.Geteuid() == 0 && err != nil {
		return false, err
	}
	keeper := cfg.CertificateKeeper()
	if _, missing := os.Stat(keeper.Directory); missing != nil {
		if err := owner.MakeDir(filepath.Dir(keeper.Directory)); err != nil {
			return false, failure.Permission.Errorf("%w", err)
		}
	}
	err = owner.WithFileRights(func() (err error) {
		written, err = keeper.RenewFiles(time.Now())
		return err
	})
	return written, err
}

// MakeCertificatesIn creates the certificates that the configuration in a directory names.
func MakeCertificatesIn(dir string) error {
	cfg, diags := config.Load(dir)
	if cfg == nil {
		return failure.Config{Diagnostics: diags}
	}
	if cfg.Certificates == nil {
		return nil
	}
	_, err := MakeCertificates(cfg)
	return err
}
