// SPDX-License-Identifier: Apache-2.0

package authority

import (
	"bytes"
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

const earlierSecret, laterSecret = "the earlier secret of the hosts", "the later secret of the hosts"

// signed returns a certificate for some names that is signed with a secret.
func signed(t *testing.T, secret string, names ...string) *x509.Certificate {
	t.Helper()
	text, err := open(t, "main", secret).issueCertificate(Host{Member: "member", Names: names}, time.Now(), neverExpires)
	if err != nil {
		t.Fatal(err)
	}
	return firstCertificate(text)
}

// Ensure the certificates for browsers are valid for the hosts, whichever secret signed for them,
// and for nothing else.
func TestBrowserCertificates(t *testing.T) {
	a := open(t, "main", laterSecret+"\n"+earlierSecret)
	hosts := []*x509.Certificate{signed(t, laterSecret, "dev", "10.0.0.1"), signed(t, earlierSecret, "DB2.example.com", "fd00::2")}
	certificates, names, err := a.BrowserCertificates(hosts, time.Now())
	if got := strings.Join(names, " "); err != nil || got != "10.0.0.1 db2.example.com dev fd00::2" {
		t.Fatalf("permitted are %s: %v", got, err)
	}
	options := x509.VerifyOptions{Roots: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM(bytes.Join(certificates, nil))
	for _, h := range hosts {
		if _, err := h.Verify(options); err != nil {
			t.Errorf("%s: %v", h.DNSNames, err)
		}
	}
	for _, name := range []string{"go.dev", "*.dev", "example.com", "a.db2.example.com", "10.0.0.2", "fd00::3"} {
		if _, err := signed(t, laterSecret, name).Verify(options); err == nil {
			t.Errorf("%s is permitted", name)
		}
	}
	options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if _, err := hosts[0].Verify(options); err == nil {
		t.Error("a client is permitted")
	}
	if certificates, _, err := a.BrowserCertificates(hosts[:1], time.Now()); err != nil || len(certificates) != 1 {
		t.Errorf("%d certificates, although one secret signs: %v", len(certificates), err)
	}
}

// Ensure there is no certificate for browsers if it would permit more than the names of the hosts.
func TestBrowserCertificatesAreExact(t *testing.T) {
	for _, names := range [][]string{{"dev", "db1.dev", "10.0.0.1"}, {"dev"}, {}} {
		hosts := []*x509.Certificate{signed(t, laterSecret, names...)}
		if _, _, err := open(t, "main", laterSecret).BrowserCertificates(hosts, time.Now()); err == nil {
			t.Errorf("no error for %s", names)
		}
	}
}
