// SPDX-License-Identifier: Apache-2.0

// Package authority creates the certificates by which the hosts of a cluster recognise each other.
// All hosts have the same secret, the join secret, and derive the same signing key from it. So
// every host signs its own certificate, and needs no other host for that.
package authority

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/secretfile"
)

// MinSecret is the minimum length of a join secret, in bytes.
const MinSecret = 16

// DefaultLifetime is how long the certificate of a host is valid if the configuration does not say
// this.
const DefaultLifetime = 365 * 24 * time.Hour

// beginning is when all certificates become valid. A host whose clock is behind accepts the
// certificates of the other hosts, too.
var beginning = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// neverExpires is the end date that means "no end" in a certificate (RFC 5280, 4.1.2.5).
var neverExpires = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)

// Authority signs certificates for one cluster.
type Authority struct {
	cluster string
	// signers contains one signer for each secret. The first signer signs, and the others are only
	// trusted.
	signers []signer
}

type signer struct {
	secret      []byte
	key         *ecdsa.PrivateKey
	certificate *x509.Certificate
}

// New returns the authority of a cluster. The text has one secret per line. The first secret signs.
// Certificates that were signed with one of the others are trusted, so that operators can replace a
// secret host by host.
func New(cluster, text string) (*Authority, error) {
	var secrets []string
	for _, line := range secretfile.Lines(text) {
		if len(strings.TrimSpace(line)) < MinSecret {
			return nil, fmt.Errorf("a secret has %d bytes and must have %d at least", len(strings.TrimSpace(line)), MinSecret)
		}
		secrets = append(secrets, secretfile.Clean(line))
	}
	if secrets == nil {
		return nil, errors.New("there is no secret in it")
	}
	if strings.Contains(text, secretfile.ByteOrderMark) {
		// For release 3c7f7985, the mark is a part of the secret that follows it.
		for _, secret := range slices.Clone(secrets) {
			secrets = append(secrets, secretfile.ByteOrderMark+secret)
		}
	}
	a := &Authority{cluster: cluster}
	for _, secret := range secrets {
		s, err := newSigner(cluster, []byte(secret))
		if err != nil {
			return nil, err
		}
		a.signers = append(a.signers, s)
	}
	return a, nil
}

// keepMarkedSigner goes on signing with a byte order mark in the secret if the certificate of this
// host was signed so. The other hosts of such a cluster may trust nothing else.
func (a *Authority) keepMarkedSigner(own *x509.Certificate) {
	marked := secretfile.ByteOrderMark + string(a.signers[0].secret)
	for i, s := range a.signers {
		if string(s.secret) == marked && own.CheckSignatureFrom(s.certificate) == nil {
			a.signers[0], a.signers[i] = s, a.signers[0]
			return
		}
	}
}

// newSigner derives a key and its certificate from a secret. Both are the same on every host.
func newSigner(cluster string, secret []byte) (signer, error) {
	key, err := deriveKey(secret, "authority")
	if err != nil {
		return signer{}, err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "pgvigil cluster " + cluster},
		NotBefore: beginning, NotAfter: neverExpires,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	certificate, err := signCertificate(template, template, key, key)
	return signer{secret, key, certificate}, err
}

// signCertificate creates a certificate. The signature is deterministic, because there is no source
// of random numbers (RFC 6979).
func signCertificate(template, parent *x509.Certificate, key, by *ecdsa.PrivateKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(nil, template, parent, key.Public(), by)
	if err != nil {
		return nil, fmt.Errorf("certificate of %s: %w", template.Subject.CommonName, err)
	}
	return x509.ParseCertificate(der)
}

// DeriveSecret derives a secret for one purpose from the join secret. All hosts derive the same.
// The result reveals neither the join secret nor the secrets for other purposes.
func (a *Authority) DeriveSecret(purpose string) []byte {
	return deriveSecret(a.signers[0].secret, purpose)
}

func deriveSecret(secret []byte, purpose string) []byte {
	out, err := hkdf.Key(sha256.New, secret, nil, "pgvigil "+purpose, sha256.Size)
	if err != nil {
		panic(err) // this fails only for impossible lengths
	}
	return out
}

// deriveKey derives numbers until one of them is a valid key of the curve. The first one almost
// always is.
func deriveKey(secret []byte, purpose string) (*ecdsa.PrivateKey, error) {
	for try := range 100 {
		key, err := ecdsa.ParseRawPrivateKey(
			elliptic.P256(),
			deriveSecret(secret, fmt.Sprintf("%s key %d", purpose, try)),
		)
		if err == nil {
			return key, nil
		}
	}
	return nil, errors.New("no key could be derived")
}

// issueCertificate creates the certificate of a host, and returns the certificate and its key in
// PEM. The key is always the same. So a service that reads the certificate and the key one after
// the other gets a matching pair, even if the certificate is replaced in between. The serial number
// is the time at which the certificate was created.
func (a *Authority) issueCertificate(host Host, now, until time.Time) ([]byte, error) {
	return a.issue("host "+host.Member, host, now, until, x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
}

// issue creates a certificate with the key that is derived for a purpose.
func (a *Authority) issue(purpose string, host Host, now, until time.Time, usages ...x509.ExtKeyUsage) ([]byte, error) {
	key, err := deriveKey(a.signers[0].secret, purpose)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()), Subject: pkix.Name{CommonName: host.Member},
		NotBefore: beginning, NotAfter: until,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: usages,
	}
	for _, name := range host.Names {
		if address, err := netip.ParseAddr(name); err == nil {
			template.IPAddresses = append(template.IPAddresses, address.AsSlice())
		}
		// Addresses are also added as DNS names, because libpq before version 15 looks for them
		// only there.
		template.DNSNames = append(template.DNSNames, name)
	}
	certificate, err := signCertificate(template, a.signers[0].certificate, key, a.signers[0].key)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("key of %s: %w", host.Member, err)
	}
	return append(encodePEM("CERTIFICATE", certificate.Raw), encodePEM("PRIVATE KEY", der)...), nil
}

// trustedPEM returns the certificates of the authority in PEM.
func (a *Authority) trustedPEM() []byte {
	var out []byte
	for _, s := range a.signers {
		out = append(out, encodePEM("CERTIFICATE", s.certificate.Raw)...)
	}
	return out
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
