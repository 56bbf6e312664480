// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

// Ensure the command line that the first release printed for the other hosts still adds a host to a
// cluster of that release.
func TestSecretsOfFirstRelease(t *testing.T) {
	from := t.TempDir()
	for _, name := range []string{"heartbeat.secret", "superuser.password", "replication.password", "api.password"} {
		if err := os.WriteFile(filepath.Join(from, name), []byte("the random content of "+name+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	answers := three()
	answers["secrets"] = from
	i, _ := interview(t, answers)
	if err := i.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	p := i.Plan
	p.PGBin = "/usr/pgsql-17/bin"
	golden.Compare(t, "testdata/first_release.hcl", string(p.HCL()))

	p.Dir = t.TempDir()
	if _, err := place(t, p, from, false, nil); err != nil {
		t.Fatal(err)
	}
	written := tree(t, p.Dir)
	for name, want := range tree(t, from) {
		if written[name] != want {
			t.Errorf("%s: %q, want %q", name, written[name], want)
		}
	}

	if err := os.Remove(filepath.Join(from, replicationFile)); err != nil {
		t.Fatal(err)
	}
	p.Dir = t.TempDir()
	if _, err := place(t, p, from, false, nil); err == nil || !strings.Contains(err.Error(), replicationFile) {
		t.Errorf("a password that cannot be derived is missing: %v", err)
	}
	answers["certificates"] = made
	if i, _ = interview(t, answers); i.Run(t.Context()) == nil {
		t.Error("a host with certificates joins a cluster without")
	}
}
