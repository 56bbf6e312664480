// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/account"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/provision"
)

func (a *App) certificatesCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "certificates", Short: "Show, renew and copy the certificates that pgvigil makes for this host",
		Long: `Each host signs its own certificate. The signing key comes from the secret that
all hosts of the cluster share (secret_file in the certificates block).

The supervisor and pgvigil-dcs.service renew the certificate automatically, long
before it expires. A host that was off for years makes a new certificate when
it starts.`,
	}
	c.AddCommand(a.certificatesListCommand(), a.certificatesRenewCommand(), a.certificatesExportCommand(), a.certificatesBrowserCommand())
	return c
}

func (a *App) certificatesListCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "list",
		Short: "Show the names in the certificates, and how long the certificates are valid",
		Long: `Shows the certificate of this host and the certificate of the authority. The
fingerprint of the authority must be the same on all hosts.`,
	}
	f := addOutputFlag(c, "text", "json", "yaml")
	c.RunE = func(*cobra.Command, []string) error {
		cfg, err := a.loadCertificateConfig()
		if err != nil {
			return err
		}
		found, err := authority.Read(cfg.Certificates.Directory)
		if err != nil {
			return err
		}
		t := &table{head: []string{"File", "For", "Valid until", "SHA-256", "Names"}}
		for _, x := range found {
			t.addRow(x.File, x.For, x.Until.Format(time.DateTime), x.Fingerprint, strings.Join(x.Names, " "))
		}
		return f.write(a.Out, found, t.String())
	}
	return c
}

func (a *App) certificatesRenewCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "renew",
		Short: "Replace a certificate that is missing, ends soon, or does not match the configuration",
		RunE: func(*cobra.Command, []string) error {
			cfg, err := a.loadCertificateConfig()
			if err != nil {
				return err
			}
			written, err := provision.MakeCertificates(cfg)
			if err == nil && !written {
				fmt.Fprintln(a.Err, "The certificates are up to date.")
			}
			return err
		},
	}
}

func (a *App) certificatesExportCommand() *cobra.Command {
	var user string
	c := &cobra.Command{
		Use: "export DIR", Args: cobra.ExactArgs(1),
		Short: "Write certificate files for another service of this host, such as etcd",
		Long: `Writes two files into a directory: ca.pem has the certificate of the authority,
and host.pem has a certificate of this host with its key. Use the files for a
service of this host that runs as another user.

Nobody renews these files, so this certificate never expires. After you have
changed the secret of the cluster, run the command again.`,
	}
	c.Flags().StringVar(&user, "user", "", "owner of the files (default: the user who runs the command)")
	c.RunE = func(_ *cobra.Command, args []string) error {
		cfg, err := a.loadCertificateConfig()
		if err != nil {
			return err
		}
		owner := account.Account{UID: os.Geteuid(), GID: os.Getegid()}
		if user != "" {
			if owner, err = account.Find(user); err != nil {
				return usageErrorf("--user %s: %w", user, err)
			}
		}
		return cfg.CertificateKeeper().ExportFiles(args[0], owner.UID, owner.GID)
	}
	return c
}

// loadCertificateConfig loads the configuration. It returns an error if the configuration has no
// certificates block.
func (a *App) loadCertificateConfig() (*config.Config, error) {
	cfg, path, err := a.loadHostConfig()
	switch {
	case err != nil:
		return nil, err
	case cfg.Certificates == nil:
		return nil, usageErrorf("%s has no certificates block, so pgvigil makes no certificates", path)
	}
	return cfg, nil
}
