// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
)

const samples = "../config/patroni/testdata/"

// sample returns a copy of a configuration of Patroni that names files on this machine.
func sample(t *testing.T, name, pgBin, certificates string) string {
	t.Helper()
	text, err := os.ReadFile(samples + name + ".yml")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "patroni.yml")
	local := strings.NewReplacer("/usr/lib/postgresql/15/bin", pgBin, "/etc/ssl/site", certificates)
	if err := os.WriteFile(file, []byte(local.Replace(string(text))), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestImportPatroni ensures that every plugin accepts the converted configurations.
func TestImportPatroni(t *testing.T) {
	built, bin, site := plugins(t), postgresBin(t), certificates(t)
	for name, code := range map[string]int{
		"guide": cli.ExitOK, "role": cli.ExitIncomplete, "tls": cli.ExitIncomplete, "second-site": cli.ExitIncomplete,
		"everything": cli.ExitIncomplete,
	} {
		t.Run(name, func(t *testing.T) {
			dir := place(t, built)
			got := shell{}.run(t, "import", "patroni", sample(t, name, bin, site), "-c", dir)
			if got.code != code || strings.Contains(got.out+got.err, "-secret") {
				t.Errorf("exit %d, %s%s", got.code, got.out, got.err)
			}
			for _, name := range left(t, dir) {
				info, err := os.Stat(filepath.Join(dir, name))
				if err != nil || strings.HasSuffix(name, ".password") && info.Mode().Perm() != 0o600 {
					t.Errorf("%s: %v, %v", name, info, err)
				}
			}
			if got := (shell{}).run(t, "config", "validate", dir); got.code != cli.ExitOK {
				t.Errorf("exit %d: %s%s", got.code, got.out, got.err)
			}
		})
	}
}

// TestImportKeepsFiles ensures that import replaces files only with --force, and keeps the old
// ones.
func TestImportKeepsFiles(t *testing.T) {
	dir, file := t.TempDir(), sample(t, "guide", "/bin", "/etc")
	args := []string{"import", "patroni", file, "--no-plugins", "-c", dir}
	got := shell{}.run(t, append(args, "--dry-run")...)
	if got.code != cli.ExitOK || !strings.Contains(got.out, `cluster "books"`) || len(left(t, dir)) > 0 {
		t.Errorf("exit %d, %s%s, written: %v", got.code, got.out, got.err, left(t, dir))
	}
	if err := os.WriteFile(filepath.Join(dir, "superuser.password"), []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := (shell{}).run(t, args...); got.code != cli.ExitRefused || len(left(t, dir)) != 1 {
		t.Errorf("exit %d, %s, written: %v", got.code, got.err, left(t, dir))
	}
	if got := (shell{}).run(t, append(args, "--force")...); got.code != cli.ExitOK || len(left(t, dir)) != 4 {
		t.Errorf("exit %d, %s, written: %v", got.code, got.err, left(t, dir))
	}
	if old, err := os.ReadFile(filepath.Join(dir, "superuser.password.~1~")); string(old) != "old" {
		t.Errorf("backup: %q, %v", old, err)
	}
}

func TestImportRefuses(t *testing.T) {
	file := sample(t, "guide", "/bin", "/etc")
	for name, c := range map[string]struct {
		args []string
		code int
		want string
	}{
		"no file":           {[]string{filepath.Join(t.TempDir(), "patroni.yml")}, cli.ExitUsage, "no such file"},
		"a file to write":   {[]string{file, "-c", "/etc/x.hcl"}, cli.ExitUsage, "name the directory"},
		"Patroni is absent": {[]string{file, "--running", "-c", t.TempDir()}, cli.ExitError, "without --running"},
	} {
		if got := (shell{}).run(t, append([]string{"import", "patroni"}, c.args...)...); got.code != c.code ||
			!strings.Contains(got.err, c.want) {
			t.Errorf("%s: exit %d, %s", name, got.code, got.err)
		}
	}
}
