// SPDX-License-Identifier: Apache-2.0

package authority

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var (
	today = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	n1    = host("n1", "n1", "localhost", "127.0.0.1", "::1")
	n2    = host("n2", "n2", "localhost", "127.0.0.1", "::1")
)

const (
	secret = "BSuuY5XZN6pCOe5Au6bIbiOrPm9J3e2a"
	other  = "another secret of the same length"
)

func host(member string, names ...string) Host {
	return Host{Member: member, Names: names, Lifetime: DefaultLifetime}
}

func open(t *testing.T, cluster, text string) *Authority {
	t.Helper()
	a, err := New(cluster, text)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// keep creates the files of a host in a new directory, and returns the directory.
func keep(t *testing.T, text string, host Host, now time.Time) string {
	t.Helper()
	dir := t.TempDir()
	if written, err := open(t, "demo", text).RenewFiles(dir, host, now); err != nil || !written {
		t.Fatal(written, err)
	}
	return dir
}

// config returns the TLS configuration of a server or a client that asks the other side for a
// certificate.
func config(t *testing.T, dir string, now time.Time) *tls.Config {
	t.Helper()
	file := filepath.Join(dir, HostFile)
	pair, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, TrustedFile))
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(text)
	return &tls.Config{
		Certificates: []tls.Certificate{
			pair,
		}, RootCAs: pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
		ServerName: "127.0.0.1", Time: func() time.Time { return now }, MinVersion: tls.VersionTLS13,
	}
}

// shake makes a TLS handshake, and returns the errors of the client and the server.
func shake(client, server *tls.Config) (clientErr, serverErr error) {
	here, there := net.Pipe()
	done := make(chan error, 1)
	go func() {
		s := tls.Server(there, server)
		done <- s.Handshake()
		_ = s.Close()
	}()
	c := tls.Client(here, client)
	clientErr = c.Handshake()
	if clientErr == nil {
		// The server's verdict about the client's certificate arrives after the handshake.
		_, clientErr = c.Read(make([]byte, 1))
		if clientErr.Error() == "EOF" {
			clientErr = nil
		}
	}
	_ = here.Close()
	return clientErr, <-done
}

func TestHostsKnowEachOther(t *testing.T) {
	a, b := keep(t, secret, n1, today), keep(t, secret+"\n", n2, today.Add(-300*24*time.Hour))
	clientErr, serverErr := shake(config(t, a, today), config(t, b, today))
	if clientErr != nil || serverErr != nil {
		t.Error(clientErr, serverErr)
	}
	stranger := keep(t, other, n2, today)
	if clientErr, serverErr = shake(config(t, a, today), config(t, stranger, today)); clientErr == nil ||
		serverErr == nil {
		t.Error("a host with another secret was let in")
	}
}

// TestSameAuthorityEverywhere ensures that all hosts derive the same bytes, so that people can
// compare their fingerprints.
func TestSameAuthorityEverywhere(t *testing.T) {
	one, two := open(t, "demo", secret).trustedPEM(), open(t, "demo", secret).trustedPEM()
	if !bytes.Equal(one, two) {
		t.Errorf("%s\n%s", one, two)
	}
	if bytes.Equal(one, open(t, "other", secret).trustedPEM()) {
		t.Error("two clusters have the same authority")
	}
}

func TestRenewal(t *testing.T) {
	a, dir := open(t, "demo", secret), t.TempDir()
	renamed := host("n1", "db")
	shorter := renamed
	shorter.Lifetime = 24 * time.Hour
	for _, step := range []struct {
		what string
		a    *Authority
		host Host
		now  time.Time
		want bool
	}{
		{"first", a, n1, today, true},
		{"an hour later", a, n1, today.Add(time.Hour), false},
		{"half a year later", a, n1, today.Add(182 * 24 * time.Hour), false},
		{"nine months later", a, n1, today.Add(273 * 24 * time.Hour), true},
		{"long after its end", a, n1, today.Add(5 * 365 * 24 * time.Hour), true},
		{"other names", a, renamed, today, true},
		{"other secret", open(t, "demo", other), renamed, today, true},
		{"no change", open(t, "demo", other), renamed, today, false},
		{"other lifetime", open(t, "demo", other), shorter, today, true},
		{"still the same day", open(t, "demo", other), shorter, today.Add(15 * time.Hour), false},
		{"the next day", open(t, "demo", other), shorter, today.Add(17 * time.Hour), true},
	} {
		written, err := step.a.RenewFiles(dir, step.host, step.now)
		if err != nil || written != step.want {
			t.Errorf("%s: written %v, want %v (%v)", step.what, written, step.want, err)
		}
		c := config(t, dir, step.now)
		c.ServerName = step.host.Names[0]
		if clientErr, serverErr := shake(c, c); clientErr != nil || serverErr != nil {
			t.Errorf("%s: %v, %v", step.what, clientErr, serverErr)
		}
	}
}

// TestClockIsBehind starts a host whose clock is years behind, as after a power failure with an
// empty battery. The host must not replace its certificate: the new one would have expired for the
// others. A host without a certificate makes a new one when its clock is right.
func TestClockIsBehind(t *testing.T) {
	a, behind := open(t, "demo", secret), today.Add(-3*365*24*time.Hour)
	other := config(t, keep(t, secret, n2, today), today)
	for name, begun := range map[string]time.Time{"with a certificate": today, "without a certificate": behind} {
		dir := keep(t, secret, n1, begun)
		for _, now := range []time.Time{behind.Add(time.Minute), today.Add(time.Minute)} {
			if _, err := a.RenewFiles(dir, n1, now); err != nil {
				t.Fatal(err)
			}
			if begun.Equal(behind) && now.Before(today) {
				continue // nobody can help this host yet
			}
			if clientErr, serverErr := shake(config(t, dir, now), other); clientErr != nil || serverErr != nil {
				t.Errorf("%s, at %s: %v, %v", name, now, clientErr, serverErr)
			}
		}
	}
}

// TestSecretIsReplaced replaces a secret host by host. After each step, all hosts must accept each
// other.
func TestSecretIsReplaced(t *testing.T) {
	steps := []string{secret, secret + "\n" + other, other + "\n" + secret, other}
	for i := range len(steps) - 1 {
		before, after := keep(t, steps[i], n1, today), keep(t, steps[i+1], n2, today)
		clientErr, serverErr := shake(config(t, before, today), config(t, after, today))
		if clientErr != nil || serverErr != nil {
			t.Errorf("step %d: %v, %v", i, clientErr, serverErr)
		}
	}
}

func TestUnusableSecrets(t *testing.T) {
	for text, want := range map[string]string{"": "no secret", "\n \n": "no secret", "short": "5 bytes", secret + "\nx": "1 bytes"} {
		if _, err := New("demo", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestFileModes(t *testing.T) {
	dir := keep(t, secret, n1, today)
	for name, want := range map[string]os.FileMode{TrustedFile: 0o644, HostFile: 0o600} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode() != want {
			t.Error(name, info.Mode(), err)
		}
	}
}

// TestByteOrderMark ensures that a new host ignores the mark, and that a cluster whose hosts signed
// with the mark goes on doing so.
func TestByteOrderMark(t *testing.T) {
	const marked = "\ufeff" + secret
	signerOf := func(text string) signer {
		s, err := newSigner("demo", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	file := filepath.Join(t.TempDir(), "cluster.secret")
	if err := os.WriteFile(file, []byte(marked+" \r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	fresh, upgraded := t.TempDir(), t.TempDir()
	earlier := &Authority{cluster: "demo", signers: []signer{signerOf(marked)}}
	if _, err := earlier.RenewFiles(upgraded, n1, today); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{fresh: secret, upgraded: marked} {
		keeper := &Keeper{Cluster: "demo", SecretFile: file, Directory: dir, Host: n1}
		if _, err := keeper.RenewFiles(today.Add(DefaultLifetime)); err != nil {
			t.Fatal(err)
		}
		own, _ := os.ReadFile(filepath.Join(dir, HostFile))
		if err := firstCertificate(own).CheckSignatureFrom(signerOf(want).certificate); err != nil {
			t.Errorf("not signed with %q: %v", want, err)
		}
		if trusted, err := ReadFile(filepath.Join(dir, TrustedFile)); len(trusted) != 2 {
			t.Errorf("%d authorities are trusted: %v", len(trusted), err)
		}
	}
}
