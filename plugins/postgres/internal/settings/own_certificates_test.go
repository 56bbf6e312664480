// SPDX-License-Identifier: Apache-2.0

package settings

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/pgvigil/pgvigil/plugins/postgres/internal/config"
	"github.com/pgvigil/pgvigil/plugins/postgres/internal/datadir"
)

// Ensure the files of another host are never taken for the host's own if the plugin ends in the
// middle of a rewind, and again in the middle of the copy that follows.
func TestCertificatesAfterInterruptions(t *testing.T) {
	c := &config.Config{DataDir: t.TempDir(), StateDir: t.TempDir()}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	names := []string{"server.key", "tls/key of host", "tls/lists/9d66eef0.r0"}
	writeAll := func(host string) {
		t.Helper()
		must(os.MkdirAll(filepath.Join(c.DataDir, "tls/lists"), 0o700))
		for _, name := range names {
			must(os.WriteFile(filepath.Join(c.DataDir, name), []byte(host), 0o600))
		}
	}
	writeAll("own")
	must(os.WriteFile(filepath.Join(c.DataDir, "postgresql.base.conf"), []byte("include 'tls.conf'\n"), 0o600))
	must(os.WriteFile(filepath.Join(c.DataDir, "tls.conf"),
		[]byte("ssl_key_file = '"+c.DataDir+"/tls/key of host'\nssl_crl_dir = 'tls/lists'\n"), 0o600))
	s := New(slog.New(slog.DiscardHandler), nil)

	must(errors.Join(s.SaveCertificates(c, true), datadir.Rewinding.Set(c, c.DataDir), s.RestoreCertificates(c)))
	writeAll("foreign") // pg_rewind has outlived the plugin
	must(errors.Join(s.SaveCertificates(c, true), os.RemoveAll(filepath.Join(c.DataDir, "tls"))))
	must(errors.Join(datadir.Rewinding.Clear(c), s.SaveCertificates(c, false), s.RestoreCertificates(c)))
	for _, name := range names {
		if got, err := os.ReadFile(filepath.Join(c.DataDir, name)); string(got) != "own" {
			t.Errorf("%s: %q %v", name, got, err)
		}
	}

	writeAll("renewed")
	must(s.RestoreCertificates(c))
	if got, err := os.ReadFile(filepath.Join(c.DataDir, "server.key")); string(got) != "renewed" {
		t.Errorf("after a renewal: %q %v", got, err)
	}
}
