// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/api"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/authority"
	"github.com/pgvigil/pgvigil/supervisor/internal/host/setup"
)

// Ensure exactly one member may restart in every state that can be reached, and that no member gets
// two phases ahead. Only at the end may all members act, to change the passwords.
func TestTurns(t *testing.T) {
	phases := map[string]Phase{"a": OldOnly, "b": OldOnly, "c": OldOnly, "d": OldOnly}
	for step := 0; ; step++ {
		var may []string
		for name := range phases {
			if checkTurn(name, phases) == nil {
				may = append(may, name)
			}
		}
		values := slices.Collect(maps.Values(phases))
		if slices.Min(values) == NewOnly {
			if len(may) != len(phases) || step != 3*len(phases) {
				t.Errorf("after %d steps, %v may change the passwords", step, may)
			}
			return
		}
		if len(may) != 1 || slices.Max(values)-slices.Min(values) > 1 {
			t.Fatalf("%v may go on in %v", may, phases)
		}
		phases[may[0]]++
	}
}

func TestAnotherNewSecretIsNamed(t *testing.T) {
	all := map[string]api.Secrets{"a": {Fingerprints: []string{"old", "other"}}, "b": {Fingerprints: []string{"old"}}}
	if _, err := Phases(all, "ours"); err == nil || !strings.Contains(err.Error(), "a moves to another new secret") {
		t.Errorf("got %v", err)
	}
}

// Ensure each step can be repeated, and that only derived passwords change.
func TestFiles(t *testing.T) {
	const old, fresh, chosen = "the secret of last year", "the secret of this year", "chosen by the site"
	dir := t.TempDir()
	f := Files{Cluster: "demo", Secret: filepath.Join(dir, "cluster.secret"), UID: os.Getuid(), GID: os.Getgid()}
	derived := func(secret string) string {
		a, err := authority.New("demo", secret)
		if err != nil {
			t.Fatal(err)
		}
		return setup.DerivePassword(a, "replication.password")
	}
	for name, text := range map[string]string{"cluster.secret": old, "replication.password": derived(old), "api.password": chosen} {
		if err := f.write(filepath.Join(dir, name), text); err != nil {
			t.Fatal(err)
		}
	}
	has := func(name, want string) {
		t.Helper()
		if text, _ := os.ReadFile(filepath.Join(dir, name)); string(text) != want+"\n" {
			t.Errorf("%s has %q, want %q", name, text, want)
		}
	}
	for _, wrong := range []string{"short", chosen} {
		if _, err := f.Begin(wrong); err == nil {
			t.Errorf("%q was accepted as the new secret", wrong)
		}
	}
	if kept, err := f.Begin(fresh); err != nil || !slices.Equal(kept, []string{filepath.Join(dir, "api.password")}) {
		t.Fatalf("kept %v: %v", kept, err)
	}
	for i, want := range []string{old + "\n" + fresh, fresh + "\n" + old, fresh} {
		for range 2 {
			if err := f.enter(Phase(i+1), fresh); err != nil {
				t.Fatal(err)
			}
			has("cluster.secret", want)
			has("replication.password", derived(old))
		}
	}
	for range 2 {
		if err := f.replacePasswords(); err != nil {
			t.Fatal(err)
		}
	}
	has("replication.password", derived(fresh))
	has("api.password", chosen)
}
