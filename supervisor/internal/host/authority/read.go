// SPDX-License-Identifier: Apache-2.0

package authority

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Certificate contains the fields of a certificate that operators want to know.
type Certificate struct {
	File string `json:"file"`
	// For is the name of the member. For a certificate of the authority, it names the cluster.
	For   string    `json:"for"`
	Until time.Time `json:"until"`
	// Fingerprint is the SHA-256 checksum that openssl x509 -fingerprint -sha256 shows, without
	// colons.
	Fingerprint string   `json:"fingerprint"`
	Names       []string `json:"names,omitempty"`

	from time.Time
}

// maxNotice is the longest time before its end in which EndsSoon reports a certificate.
const maxNotice = 14 * 24 * time.Hour

// EndsSoon reports whether somebody should have replaced a certificate by now: less than two weeks
// and less than a quarter of its lifetime are left.
func (c Certificate) EndsSoon(now time.Time) bool {
	return c.Until.Sub(now) < min(maxNotice, c.Until.Sub(c.from)/4)
}

// Read returns the certificates in a directory that RenewFiles has filled.
func Read(dir string) ([]Certificate, error) {
	host, err := ReadFile(filepath.Join(dir, HostFile))
	if err != nil {
		return nil, err
	}
	trusted, err := ReadFile(filepath.Join(dir, TrustedFile))
	return append(host, trusted...), err
}

// ReadFile returns the certificates in a PEM file, in the order of the file.
func ReadFile(path string) ([]Certificate, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("certificates: %w", err)
	}
	var out []Certificate
	for {
		var b *pem.Block
		if b, text = pem.Decode(text); b == nil {
			return out, nil
		}
		if b.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(b.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate in %s: %w", path, err)
		}
		sum := sha256.Sum256(c.Raw)
		out = append(out, Certificate{
			File: path, For: c.Subject.CommonName, Until: c.NotAfter, from: c.NotBefore,
			Fingerprint: hex.EncodeToString(sum[:]), Names: c.DNSNames,
		})
	}
}
