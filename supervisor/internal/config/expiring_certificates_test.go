// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
)

// TestCheckCertificates ensures that there is a warning if a certificate should have been replaced,
// and not earlier. The certificates of the site are in a directory of their own.
func TestCheckCertificates(t *testing.T) {
	const day = 24 * time.Hour
	dir := t.TempDir()
	secret, site := write(t, dir, "secret", "a secret of the cluster"), filepath.Join(dir, "site")
	text := `cluster "demo" {}` + rest + fmt.Sprintf(`
api {
  tls {
    cert_file = %q
    key_file = %q
    ca_file = %q
  }
}
certificates {
  secret_file = %q
  directory = %q
  lifetime = "2400h"
}
`, filepath.Join(site, "host.pem"), filepath.Join(site, "host.pem"), filepath.Join(site, "ca.pem"), secret, dir)
	c := mustLoad(t, text)
	now := time.Now()
	if found := c.CheckCertificates(now); len(found.List) != 2 || strings.Count(linesOf(found), site+"/") != 2 {
		t.Errorf("without files: %s", linesOf(found))
	}
	if _, err := c.CertificateKeeper().RenewFiles(now); err != nil {
		t.Fatal(err)
	}
	a, err := authority.New("site", "a secret of the site")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.RenewFiles(site, authority.Host{Member: "mdw", Lifetime: 60 * day}, now); err != nil {
		t.Fatal(err)
	}
	// A file of a host may also contain its authority, which is valid for longer.
	chain := ""
	for _, name := range []string{"host.pem", "ca.pem"} {
		text, err := os.ReadFile(filepath.Join(site, name))
		if err != nil {
			t.Fatal(err)
		}
		chain += string(text)
	}
	write(t, site, "host.pem", chain)
	ends := c.CertificateEnds()
	if got := ends[filepath.Join(site, "host.pem")].Sub(now); len(ends) != 2 || (got-60*day).Abs() > time.Minute {
		t.Errorf("certificates are valid until %v", ends)
	}
	for _, test := range []struct {
		after time.Duration
		want  []string
	}{
		{0, nil},
		{45 * day, nil},
		{47 * day, []string{"The certificate of the REST interface ends soon"}},
		{70 * day, []string{"The certificate of the REST interface ends soon"}},
		{76 * day, []string{"The certificate of this host was not renewed",
			"The certificate of the REST interface ends soon"}},
	} {
		found := c.CheckCertificates(now.Add(test.after))
		var got []string
		for _, d := range found.List {
			got = append(got, d.Summary)
		}
		if strings.Join(got, "\n") != strings.Join(test.want, "\n") || found.HasErrors() {
			t.Errorf("after %s: %q", test.after, got)
		}
	}
}
