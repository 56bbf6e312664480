// SPDX-License-Identifier: Apache-2.0

package authority

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/atomicfile"
)

// Host is what a certificate says about its host.
type Host struct {
	// Member is the name of the cluster's member.
	Member string
	// Names are host names and addresses, without duplicates.
	Names []string
	// Lifetime is how long a new certificate is valid.
	Lifetime time.Duration
}

// The names of the files in the directory of certificates.
const (
	// TrustedFile contains the certificates of the authority. Everybody may read it.
	TrustedFile = "ca.pem"
	// HostFile contains the certificate of the host and its key.
	HostFile = "host.pem"
)

// RenewFiles creates the files of a directory that are missing. It replaces the certificate when
// two thirds of its lifetime are over. It also replaces a certificate that was created for another
// secret, for other names or with another lifetime. It reports whether it wrote a file. Several
// processes may call it at the same time.
func (a *Authority) RenewFiles(dir string, host Host, now time.Time) (written bool, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return false, fmt.Errorf("directory of certificates: %w", err)
	}
	trusted := a.trustedPEM()
	if found, err := os.ReadFile(filepath.Join(dir, TrustedFile)); err != nil || !bytes.Equal(found, trusted) {
		if err := replaceFile(filepath.Join(dir, TrustedFile), trusted, 0o644, -1, -1); err != nil {
			return false, err
		}
		written = true
	}
	text, err := os.ReadFile(filepath.Join(dir, HostFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return written, fmt.Errorf("certificate of the host: %w", err)
	}
	if a.isCurrent(text, host, now) {
		return written, nil
	}
	if text, err = a.issueCertificate(host, now, now.Add(host.Lifetime)); err != nil {
		return written, err
	}
	return true, replaceFile(filepath.Join(dir, HostFile), text, 0o600, -1, -1)
}

// ExportFiles writes the files for another service, which owns them. Nobody tells that service when
// a certificate is renewed, so this certificate never expires.
func (k *Keeper) ExportFiles(dir string, uid, gid int) error {
	a, err := k.Authority()
	if err != nil {
		return err
	}
	text, err := a.issueCertificate(k.Host, time.Now(), neverExpires)
	if err != nil {
		return err
	}
	for _, f := range []struct {
		name string
		text []byte
		mode fs.FileMode
	}{{TrustedFile, a.trustedPEM(), 0o644}, {HostFile, text, 0o600}} {
		if err := replaceFile(filepath.Join(dir, f.name), f.text, f.mode, uid, gid); err != nil {
			return err
		}
	}
	return nil
}

// isCurrent reports whether the certificate in a file can still be used. A certificate that seems
// to end too late is current: the clock of this host may be behind. With this clock, a new
// certificate could already have expired for all other hosts.
func (a *Authority) isCurrent(text []byte, host Host, now time.Time) bool {
	c := firstCertificate(text)
	if c == nil {
		return false
	}
	return c.NotAfter.Sub(now) > host.Lifetime/3 && hasLifetime(c, host.Lifetime) &&
		c.Subject.CommonName == host.Member && slices.Equal(c.DNSNames, host.Names) &&
		c.CheckSignatureFrom(a.signers[0].certificate) == nil
}

// firstCertificate returns the certificate at the beginning of a PEM text, or nil if there is none.
func firstCertificate(text []byte) *x509.Certificate {
	first, _ := pem.Decode(text)
	if first == nil {
		return nil
	}
	c, _ := x509.ParseCertificate(first.Bytes)
	return c
}

// hasLifetime reports whether a certificate of issueCertificate was created with this lifetime. The
// end of a certificate has no fractions of a second.
func hasLifetime(c *x509.Certificate, lifetime time.Duration) bool {
	created := time.Unix(0, c.SerialNumber.Int64())
	return (c.NotAfter.Sub(created) - lifetime).Abs() <= time.Second
}

// replaceFile replaces a file as a whole. With uid and gid -1, the file belongs to the caller.
func replaceFile(path string, text []byte, mode fs.FileMode, uid, gid int) error {
	err := atomicfile.WriteWith(path, text, atomicfile.Options{Perm: mode, Prepare: func(f *os.File) error {
		return f.Chown(uid, gid)
	}})
	if err != nil {
		return fmt.Errorf("certificate file: %w", err)
	}
	return nil
}
