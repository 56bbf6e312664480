// SPDX-License-Identifier: Apache-2.0

package api_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/api/apitest"
	"github.com/pgvigil/pgvigil/supervisor/internal/operation"
)

// authority is a certificate authority for 127.0.0.1.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pem  []byte
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	a.cert, a.key, a.pem = sign(t, template, nil)
	return a
}

// sign creates a key and a certificate for it. If by is nil, the certificate is self-signed.
func sign(t *testing.T, template *x509.Certificate, by *authority) (*x509.Certificate, *ecdsa.PrivateKey, []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	parent, signer := template, key
	if by != nil {
		parent, signer = by.cert, by.key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert, key, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// issue returns a new certificate and its key in PEM format.
func (a *authority) issue(t *testing.T, name string) (cert, key []byte) {
	t.Helper()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	_, private, cert := sign(t, template, a)
	der, err := x509.MarshalECPrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return cert, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})
}

func write(t *testing.T, file string, content []byte) {
	t.Helper()
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func (a *authority) files(t *testing.T, name string) api.TLS {
	t.Helper()
	dir := t.TempDir()
	files := api.TLS{
		CertFile:     filepath.Join(dir, "cert"),
		KeyFile:      filepath.Join(dir, "key"),
		ClientCAFile: filepath.Join(dir, "ca"),
	}
	cert, key := a.issue(t, name)
	write(t, files.CertFile, cert)
	write(t, files.KeyFile, key)
	write(t, files.ClientCAFile, a.pem)
	return files
}

// client returns a client that trusts the authority and opens a new connection for each request. If
// certified is true, the client has a certificate.
func (a *authority) client(t *testing.T, certified bool) *http.Client {
	t.Helper()
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	config := &tls.Config{RootCAs: pool}
	if certified {
		pair, err := tls.X509KeyPair(a.issue(t, "operator"))
		if err != nil {
			t.Fatal(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
}

func TestClientCertificates(t *testing.T) {
	a := newAuthority(t)
	for _, c := range []struct {
		verify    api.Verify
		certified bool
		get, post int // 0 means that the connection fails
	}{
		{"", false, 200, 403},
		{api.VerifyNone, false, 200, 403},
		{api.VerifyOptional, false, 200, 403},
		{api.VerifyOptional, true, 200, 202},
		{api.VerifyRequired, false, 0, 0},
		{api.VerifyRequired, true, 200, 202},
	} {
		files, source, took := a.files(t, "server"), published(apitest.Primary()), operation.Request{}
		files.Verify = c.verify
		server := open(
			t,
			api.Config{
				Source:   source,
				Operator: accepting(source, &took),
				TLS:      &files,
				Auth:     api.Auth{Verify: c.verify},
			},
		)
		client := a.client(t, c.certified)
		get := code(client.Get(fmt.Sprintf("https://%s/primary", server.Addr())))
		post := code(
			client.Post(fmt.Sprintf("https://%s/switchover?wait=false", server.Addr()), "application/json", nil),
		)
		if get != c.get || post != c.post {
			t.Errorf(
				"verify %q, certified %t: got %d and %d, want %d and %d",
				c.verify,
				c.certified,
				get,
				post,
				c.get,
				c.post,
			)
		}
		if c.certified && c.post == 202 && took.By != "operator@127.0.0.1" {
			t.Errorf("asked by %q", took.By)
		}
	}
}

func code(r *http.Response, err error) int {
	if err != nil {
		return 0
	}
	r.Body.Close()
	return r.StatusCode
}

// TestCertificateIsReadAgain first replaces the files by invalid ones, which must change nothing,
// and then by a new certificate and key.
func TestCertificateIsReadAgain(t *testing.T) {
	a := newAuthority(t)
	files := a.files(t, "first")
	server := open(t, api.Config{Source: published(apitest.Primary()), TLS: &files})
	shown := func() string {
		r, err := a.client(t, false).Get(fmt.Sprintf("https://%s/primary", server.Addr()))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		return r.TLS.PeerCertificates[0].Subject.CommonName
	}
	cert, key := a.issue(t, "second certificate")
	write(t, files.CertFile, []byte("rubbish"))
	for end := time.Now().Add(1200 * time.Millisecond); time.Now().Before(end); <-time.After(100 * time.Millisecond) {
		if got := shown(); got != "first" {
			t.Fatalf("got %q", got)
		}
	}
	write(t, files.CertFile, cert)
	write(t, files.KeyFile, key)
	deadline := time.Now().Add(10 * time.Second)
	for shown() != "second certificate" {
		if time.Now().After(deadline) {
			t.Fatal("still the first certificate")
		}
		<-time.After(50 * time.Millisecond)
	}
}

func TestUnusableCertificates(t *testing.T) {
	a := newAuthority(t)
	for _, spoil := range []func(*api.TLS){
		func(f *api.TLS) { f.CertFile += ".gone" },
		func(f *api.TLS) { f.KeyFile = f.CertFile },
		func(f *api.TLS) { f.Verify, f.ClientCAFile = api.VerifyRequired, "" },
		func(f *api.TLS) { f.Verify, f.ClientCAFile = api.VerifyOptional, f.KeyFile },
	} {
		files := a.files(t, "server")
		spoil(&files)
		s := api.New(api.Config{Source: published(nil), TLS: &files})
		if err := s.Serve(loopback(t)); err == nil {
			t.Error(errors.Join(errors.New("opened"), s.Close(t.Context())))
		}
	}
}

// TestPlainTextToo sends requests with and without TLS, and with a client certificate, to a server
// that accepts both HTTP and HTTPS.
func TestPlainTextToo(t *testing.T) {
	a := newAuthority(t)
	files, source, took := a.files(t, "server"), published(apitest.Primary()), operation.Request{}
	files.Verify, files.PlainText = api.VerifyOptional, true
	server := open(
		t,
		api.Config{
			Source:   source,
			Operator: accepting(source, &took),
			TLS:      &files,
			Auth:     api.Auth{Verify: api.VerifyOptional},
		},
	)
	client := a.client(t, true)
	for url, want := range map[string]int{
		"http://%s/primary": 200, "https://%s/primary": 200, "http://%s/switchover?wait=false": 403,
		"https://%s/switchover?wait=false": 202,
	} {
		url = fmt.Sprintf(url, server.Addr())
		ask := client.Get
		if strings.Contains(url, "switchover") {
			ask = func(url string) (*http.Response, error) { return client.Post(url, "application/json", nil) }
		}
		if got := code(ask(url)); got != want {
			t.Errorf("%s: %d, want %d", url, got, want)
		}
	}
	idle, err := net.Dial("tcp", server.Addr().String()) // an idle connection must not block the listener
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	if got := raw(t, server, "GET /primary HTTP/1.0\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.0 200 OK") {
		t.Errorf("got %q", got)
	}
}
