// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

// hasCertificates reports whether the nodes have certificates.
func (c *Cluster) hasCertificates() bool { return c.options.CertificateLifetime > 0 }

// clientCertificates returns the directory with the certificate of the lab's clients.
func (c *Cluster) clientCertificates() string { return filepath.Join(c.Dir, "client") }

// TrustedFile returns the path of the PEM file with which clients verify the nodes.
func (c *Cluster) TrustedFile() string {
	return filepath.Join(c.clientCertificates(), authority.TrustedFile)
}

// makeClient creates the client for the REST interfaces of the nodes. If the nodes have
// certificates, it also creates a certificate for the lab's clients.
func (c *Cluster) makeClient() error {
	transport := &http.Transport{DialContext: c.dial, DisableKeepAlives: true}
	c.client = &http.Client{Transport: transport}
	if !c.hasCertificates() {
		return nil
	}
	if err := c.RenewClient(c.JoinSecrets[0] + "\n" + c.JoinSecrets[1]); err != nil {
		return err
	}
	trusted, err := os.ReadFile(c.TrustedFile())
	if err != nil {
		return err
	}
	c.clientTLS = &tls.Config{
		RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS13,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			file := filepath.Join(c.clientCertificates(), authority.HostFile)
			pair, err := tls.LoadX509KeyPair(file, file)
			return &pair, err
		},
	}
	c.clientTLS.RootCAs.AppendCertsFromPEM(trusted)
	transport.TLSClientConfig = c.clientTLS
	return nil
}

// RenewClient makes a new certificate for the lab's clients. The text has the join secrets, one on
// each line. The first secret signs.
func (c *Cluster) RenewClient(secrets string) error {
	signer, err := authority.New(c.options.Name, secrets)
	if err != nil {
		return err
	}
	host := authority.Host{Member: "client", Lifetime: authority.DefaultLifetime}
	_, err = signer.RenewFiles(c.clientCertificates(), host, time.Now())
	return err
}

// CreateCertificates creates the node's certificates before its first start, as pgvigil setup does.
// It does nothing if the nodes have no certificates.
func (n *Node) CreateCertificates() error {
	c := n.cluster
	if !c.hasCertificates() {
		return nil
	}
	signer, err := authority.New(c.options.Name, c.JoinSecrets[0])
	if err != nil {
		return err
	}
	host := authority.Host{Member: n.Name, Names: []string{n.Address}, Lifetime: c.options.CertificateLifetime}
	if _, err := signer.RenewFiles(n.path("certificates"), host, time.Now()); err != nil {
		return err
	}
	return c.processUser.ChownAll(n.path("certificates"))
}

// sslMode returns the settings with which clients connect to PostgreSQL.
func (c *Cluster) sslMode() string {
	if !c.hasCertificates() {
		return "sslmode=disable"
	}
	return "sslmode=verify-full sslrootcert=" + c.TrustedFile()
}

// CertificateEnd returns until when the node's certificate is valid.
func (n *Node) CertificateEnd() (time.Time, error) {
	found, err := authority.ReadFile(n.certificateFile())
	if err != nil || len(found) == 0 {
		return time.Time{}, fmt.Errorf("certificate of %s: %w", n.Name, err)
	}
	return found[0].Until, nil
}

func (n *Node) certificateFile() string { return n.path("certificates", authority.HostFile) }

// certificatesConfig returns the blocks with the join secret. It is empty if the nodes have no
// certificates.
func (n *Node) certificatesConfig() string {
	if !n.cluster.hasCertificates() {
		return ""
	}
	return fmt.Sprintf(`certificates {
  secret_file = %q
  directory   = %q
  lifetime    = %q
}

heartbeats {
  secret_file = %q
}

`, n.path("cluster.secret"), n.path("certificates"), n.cluster.options.CertificateLifetime, n.path("cluster.secret"))
}

// tlsBlock returns a block that names the node's certificates. It is empty if there are none.
func (n *Node) tlsBlock(name string) string {
	if !n.cluster.hasCertificates() {
		return ""
	}
	return fmt.Sprintf("  %s {\n    cert_file = %q\n    key_file  = %q\n    ca_file   = %q\n  }\n",
		name, n.certificateFile(), n.certificateFile(), n.path("certificates", authority.TrustedFile))
}

// replicationTLS returns the attributes that make standbys verify the primary.
func (n *Node) replicationTLS() string {
	if !n.cluster.hasCertificates() {
		return ""
	}
	return fmt.Sprintf("    sslmode = \"verify-ca\"\n    sslrootcert = %q\n    channel_binding = \"require\"\n",
		n.path("certificates", authority.TrustedFile))
}
