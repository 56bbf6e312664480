// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// TLSFiles names the PEM files with the authorities, the client's certificate and its key.
type TLSFiles struct {
	CA, Cert, Key string
	// Insecure switches the check of the server's certificate off.
	Insecure bool
}

// Or fills in the missing files with those of this host's REST interface. own may be nil.
func (f TLSFiles) Or(own *config.APITLS) TLSFiles {
	if own != nil && f.CA == "" {
		f.CA = own.CAFile
	}
	if own != nil && f.Cert == "" {
		f.Cert, f.Key = own.CertFile, own.KeyFile
	}
	return f
}

// Config reads the files.
func (f TLSFiles) Config() (*tls.Config, error) {
	settings := &tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: f.Insecure,
	} //nolint:gosec // the user chose --insecure
	if f.CA != "" {
		pem, err := os.ReadFile(f.CA)
		if err != nil {
			return nil, failure.Usage.Errorf("authorities: %w", err)
		}
		settings.RootCAs = x509.NewCertPool()
		if !settings.RootCAs.AppendCertsFromPEM(pem) {
			return nil, failure.Usage.Errorf("authorities: %s contains no certificate", f.CA)
		}
	}
	if f.Cert != "" {
		pair, err := tls.LoadX509KeyPair(f.Cert, f.Key)
		if err != nil {
			return nil, failure.Permission.Errorf("client certificate: %w", err)
		}
		settings.Certificates = []tls.Certificate{pair}
	}
	return settings, nil
}

// FetchCertificate returns the verified certificate of a supervisor.
func FetchCertificate(ctx context.Context, settings *tls.Config, endpoint string) (*x509.Certificate, error) {
	u, err := ParseEndpoint(endpoint)
	if err != nil {
		return nil, errors.New("no address of its REST interface")
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	conn, err := Dialer.DialContext(ctx, "tcp", u.Host)
	if err != nil {
		return nil, err
	}
	settings = settings.Clone()
	settings.ServerName = u.Hostname()
	secure := tls.Client(conn, settings)
	defer secure.Close()
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return secure.ConnectionState().PeerCertificates[0], nil
}
