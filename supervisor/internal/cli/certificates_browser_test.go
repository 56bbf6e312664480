// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

// serveWithCertificate starts a server whose certificate has a name and is signed with a secret.
func serveWithCertificate(t *testing.T, secret, name string) *httptest.Server {
	t.Helper()
	signer, err := authority.New("demo", secret)
	if err != nil {
		t.Fatal(err)
	}
	dir, host := t.TempDir(), authority.Host{Member: name, Names: []string{name, "127.0.0.1"}, Lifetime: time.Hour}
	if _, err := signer.RenewFiles(dir, host, time.Now()); err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, authority.HostFile), filepath.Join(dir, authority.HostFile))
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

// Ensure only members that prove their names get into the certificate for browsers, also with
// --insecure. Ensure the command names the other members.
func TestCertificatesBrowser(t *testing.T) {
	const secret = "the secret of all hosts"
	good, stranger := serveWithCertificate(t, secret, "db1"), serveWithCertificate(t, "the secret of a stranger", "bank.example")
	supervisor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"members": [{"name": "db1", "api": %q}, {"name": "db2", "api": %q}, {"name": "db3"}]}`, good.URL, stranger.URL)
	}))
	defer supervisor.Close()
	dir := t.TempDir()
	for name, text := range map[string]string{"secret": secret, "pgvigil.hcl": fmt.Sprintf(`cluster "demo" { member = "db1" }
dcs "etcd" { endpoints = ["http://127.0.0.1:2379"] }
postgres { connect = "127.0.0.1:5432" }
certificates { secret_file = "%s/secret" }
state_dir = %[1]q
`, dir)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := shell{}.run(t, "certificates", "browser", "--insecure", "--config", filepath.Join(dir, "pgvigil.hcl"), "--endpoint", supervisor.URL)
	for _, want := range []string{"db2 cannot be reached or verified", "db3 cannot be reached", "addresses: 127.0.0.1 db1\n"} {
		if !strings.Contains(r.err, want) {
			t.Errorf("standard error lacks %q:\n%s", want, r.err)
		}
	}
	if r.code != 0 || strings.Count(r.out, "BEGIN CERTIFICATE") != 1 {
		t.Errorf("exit code %d:\n%s", r.code, r.out)
	}
}
