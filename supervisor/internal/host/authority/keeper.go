// SPDX-License-Identifier: Apache-2.0

package authority

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
)

// checkInterval is how often a supervisor checks whether a certificate must be renewed. It is
// short, because a host may have created its certificate while its clock was wrong.
const checkInterval = time.Minute

// Keeper keeps the certificates of one host up to date in a directory.
type Keeper struct {
	Cluster string
	// SecretFile contains the join secret. The Keeper reads it again every time.
	SecretFile string
	Directory  string
	Host       Host

	// loggedError is the last error that was logged. RenewAndLog logs the same error only once.
	loggedError string
}

// RenewFiles creates the certificates that are missing and renews those that need it. It reports
// whether it wrote a file.
func (k *Keeper) RenewFiles(now time.Time) (written bool, err error) {
	a, err := k.Authority()
	if err != nil {
		return false, err
	}
	return a.RenewFiles(k.Directory, k.Host, now)
}

// Authority returns the authority of the secrets that the file contains now.
func (k *Keeper) Authority() (*Authority, error) {
	text, err := secretfile.Read(k.SecretFile)
	if err != nil {
		return nil, fmt.Errorf("join secret: %w", err)
	}
	a, err := New(k.Cluster, text)
	if err != nil {
		return nil, fmt.Errorf("join secret %s: %w", k.SecretFile, err)
	}
	pem, _ := os.ReadFile(filepath.Join(k.Directory, HostFile)) // a new host has no certificate
	if own := firstCertificate(pem); own != nil {
		a.keepMarkedSigner(own)
	}
	return a, nil
}

// Run creates the certificates, and renews them in time until the context ends. If that fails, the
// existing certificates stay in use.
func (k *Keeper) Run(ctx context.Context, log *slog.Logger) {
	ticker := time.NewTicker(min(checkInterval, k.Host.Lifetime/30))
	defer ticker.Stop()
	for {
		k.RenewAndLog(log)
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// RenewAndLog calls RenewFiles and logs the result.
func (k *Keeper) RenewAndLog(log *slog.Logger) {
	written, err := k.RenewFiles(time.Now())
	switch {
	case err == nil:
		k.loggedError = ""
	case err.Error() != k.loggedError:
		k.loggedError = err.Error()
		log.Error("certificates cannot be renewed, and the present certificates stay in use", "error", err)
	}
	if written {
		log.Info("certificates made", "directory", k.Directory, "member", k.Host.Member)
	}
}
