// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	rest "github.com/pgvigil/pgvigil/supervisor/internal/api/client"
	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

func (a *App) certificatesBrowserCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "browser",
		Short: "Print a certificate with which a browser trusts the members, and no other site",
		Long: `Prints a certificate of the cluster's authority that is valid only for the names
and addresses of the members. Import it into your browser to open the web console:

  pgvigil certificates browser > pgvigil.pem

Do not import ca.pem: with that file, whoever has the secret of the cluster can
pose as any site. After you have added a member or changed the secret, run the
command again.`,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := a.loadCertificateConfig()
			if err != nil {
				return err
			}
			signer, err := cfg.CertificateKeeper().Authority()
			if err != nil {
				return err
			}
			hosts, err := a.memberCertificates(c.Context(), cfg, signer)
			if err != nil {
				return err
			}
			certificates, names, err := signer.BrowserCertificates(hosts, time.Now())
			if err != nil {
				return err
			}
			fmt.Fprintln(a.Err, "The certificate permits only these names and addresses:", makePrintable(strings.Join(names, " ")))
			if len(certificates) > 1 {
				fmt.Fprintf(a.Err, "The members sign with different secrets, so there are %d certificates. Import each of them.\n", len(certificates))
			}
			return printf(a.Out, "%s", bytes.Join(certificates, nil))
		},
	}
}

// memberCertificates returns the certificates that the members show at their REST interfaces. It
// names each member that it cannot reach or verify on standard error.
func (a *App) memberCertificates(ctx context.Context, cfg *config.Config, signer *authority.Authority) ([]*x509.Certificate, error) {
	client, err := a.supervisorClient()
	if err != nil {
		return nil, err
	}
	status, err := client.Status(ctx)
	if err != nil {
		return nil, err
	}
	settings, err := a.connection.tls.Or(cfg.API.TLS).Config()
	if err != nil {
		return nil, err
	}
	// The addresses come from the DCS. No flag may let a stranger there choose the names.
	settings.RootCAs, settings.InsecureSkipVerify = signer.Pool(), false
	var found []*x509.Certificate
	for _, m := range status.Members {
		certificate, err := rest.FetchCertificate(ctx, settings, m.API)
		if ctx.Err() != nil {
			return nil, codedErrorf(ExitError, "interrupted")
		}
		if err != nil {
			fmt.Fprintln(a.Err, makePrintable(fmt.Sprintf(
				"pgvigil: %s cannot be reached or verified, so the browser will refuse its console: %v", m.Name, err)))
			continue
		}
		found = append(found, certificate)
	}
	if len(found) == 0 {
		return nil, codedErrorf(ExitError, "no member shows a certificate of the cluster's authority")
	}
	return found, nil
}
