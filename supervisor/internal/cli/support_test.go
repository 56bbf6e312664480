// SPDX-License-Identifier: Apache-2.0

package cli_test

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/cli"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/status"
)

// planted is a part of every secret in the test, so that one search finds them all.
const planted = "hunter2"

// supportFiles contains a secret in each kind of place where one can be.
var supportFiles = map[string]string{
	"etc/pgvigil.hcl": `
# the old password was hunter2-comment
cluster "demo" {}
state_dir = "DIR/state"
api {
  listen = "127.0.0.1:1"
  auth { username = "dba", password = "hunter2-admin" }
  user "grafana" { role = "viewer", password_file = "DIR/etc/viewer" }
}
heartbeats { secret = "hunter2-heartbeats" }
certificates { secret_file = "DIR/etc/join" }
notify {
  webhook { url = "https://hooks.example.com/T0/hunter2-hook", token_file = "DIR/etc/token", signature_file = "DIR/etc/signature" }
  mail { password_file = "DIR/etc/mail" }
}
dcs "etcd" {
  endpoints = ["http://root:hunter2-userinfo@10.0.0.1:2379"]
  password = "hunter2-dcs"
  plugin { env = { ANYTHING = "hunter2-env" }, args = ["--verbose", "hunter2-argument"] }
}
postgres {
  data_dir = "DIR/data"
  environment = { MY_OPTIONS = "hunter2-environment" }
  archive_command = "AWS_SECRET_ACCESS_KEY=hunter2-aws wal-g wal-push %p"
  restore_command = "curl -H 'X-Key: hunter2-header' https://hunter2-host/%f -o %p"
  hba = ["host all all 10.0.0.0/8 ldap ldapserver=ad ldapbindpasswd=hunter2-ldap"]
  parameters = { "vault.api_token" = "hunter2-parameter", ssl_passphrase_command = "echo hunter2-phrase" }
  replication { password = "hunter2-replication" }
  rewind { username = "r", password_file = "DIR/etc/rewind" }
}
router "pgbouncer" { consoles = ["host=/run/postgresql password=hunter2-console"] }
router "exec" { primary = ["/bin/tell", "hunter2-tell"] }
`,
	"etc/viewer":    "hunter2-viewer\n",
	"etc/join":      "hunter2-join\n",
	"etc/token":     "hunter2-token\n",
	"etc/signature": "hunter2-signature\n",
	"etc/mail":      "hunter2-mail\n",
	"etc/rewind":    "hunter2-rewind\n",
	"state/postgres/pgpass": `*:*:*:replicator:hunter2-of\:pgpass
`,
	"data/postgresql.conf": `
include_if_exists = 'site.conf'  # hunter2-trailing
archive_command = 'PGPASSWORD=''hunter2-quoted'' wal-g wal-push %p'
Restore_Command = 'sshpass -p hunter2-unclosed scp backup:%f %p
`,
	"data/postgresql.auto.conf": `
primary_conninfo = 'user=replicator password=''hunter2 with blanks'' host=10.0.0.1'
primary_conninfo = 'user=replicator password=hunter2-plain host=10.0.0.1'
`,
	"data/pg_hba.conf": "host all all all radius radiusservers=a radiussecrets=hunter2-radius\n",
	"state/postgres/log/postgresql.log": `NOW UTC [7] LOG:  starting
NOW UTC [7] STATEMENT:  alter role dba password 'hunter2-statement'
NOW UTC [7] DETAIL:  The failed archive command was: AWS_SECRET_ACCESS_KEY=hunter2-aws wal-g wal-push pg_wal/000000010000000000000001
NOW UTC [7] LOG:  the session said hunter2-replication, hunter2-rewind, hunter2-of:pgpass, hunter2-join, hunter2-token and hunter2-environment
NOW UTC [7] LOG:  Post "https://hooks.example.com/T0/hunter2-hook": connection refused
NOW UTC [7] LOG:  postgres://dba:hunter2-url@10.0.0.1/
`,
}

// TestSupport collects an archive, and looks for secrets in it. It does so with a valid
// configuration, and with a broken one while no supervisor answers.
func TestSupport(t *testing.T) {
	endpoint := serve(t, published(primaryWith(func(s *status.Snapshot) {
		s.View.Members[1].Value.Message = "connection failed: host=10.0.0.1 password=hunter2-message"
		s.Warnings = []string{"the receiver refuses hunter2-token"}
	})), nil)
	for _, broken := range []bool{false, true} {
		t.Run(fmt.Sprintf("broken=%t", broken), func(t *testing.T) {
			dir := t.TempDir()
			for name, text := range supportFiles {
				text = strings.NewReplacer("DIR", dir, "NOW", time.Now().UTC().Format("2006-01-02 15:04:05.000")).Replace(text)
				if name == "etc/pgvigil.hcl" && broken {
					text = strings.Replace(text, "cluster \"demo\" {}", "cluster \"demo\" {}\nlog { level = \"unclosed }\npassword = hunter2-bare", 1)
				}
				path := filepath.Join(dir, name)
				if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			file := filepath.Join(dir, "archive")
			args := []string{"support", "-o", file, "-c", filepath.Join(dir, "etc")}
			if !broken {
				args = append(args, "--endpoint", endpoint)
			}
			got := shell{}.run(t, args...)
			if got.code != cli.ExitOK {
				t.Fatalf("exit %d: %s", got.code, got.err)
			}
			if strings.Contains(got.out+got.err, planted) {
				t.Errorf("the terminal shows a secret: %s%s", got.out, got.err)
			}
			checkArchive(t, dir, unpack(t, file), broken)
			if again := (shell{}).run(t, args...); again.code != cli.ExitUsage || !strings.Contains(again.err, "exists") {
				t.Errorf("the archive was replaced: %d %s", again.code, again.err)
			}
		})
	}
}

// checkArchive looks for what a helper needs, and for secrets.
func checkArchive(t *testing.T, dir string, files map[string]string, broken bool) {
	t.Helper()
	for name, text := range files {
		for line := range strings.Lines(text) {
			if strings.Contains(line, planted) {
				t.Errorf("%s has a secret: %s", name, line)
			}
		}
	}
	wanted := map[string]string{
		"README.txt":                               "host/system.txt",
		"version.txt":                              "pgvigil 0.1.0",
		"doctor.json":                              `"severity": "error"`,
		"host/system.txt":                          "Linux",
		"host/memory.txt":                          "MemTotal",
		"host/disks.txt":                           "Filesystem",
		"postgresql/files.txt":                     "postgresql.auto.conf",
		"logs/postgresql.log":                      "The failed archive command was: AWS_SECRET_ACCESS_KEY=*** wal-g wal-push %p",
		"postgresql/postgresql.auto.conf":          "user=replicator password=*** host=10.0.0.1",
		"configuration" + dir + "/etc/pgvigil.hcl": `data_dir = "` + dir + `/data"`,
	}
	if broken {
		wanted["README.txt"] = "refuses connections"
	} else {
		wanted["cluster/mdw/status.json"] = "password=***"
		wanted["cluster/mdw/why.json"] = "H-090"
		wanted["cluster/mdw/history.json"] = `"history"`
	}
	for name, part := range wanted {
		if !strings.Contains(files[name], part) {
			t.Errorf("%s lacks %q:\n%s", name, part, files[name])
		}
	}
}

// unpack returns the files of an archive that only its owner can read.
func unpack(t *testing.T, file string) map[string]string {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	packed, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for r := tar.NewReader(packed); ; {
		header, err := r.Next()
		if err == io.EOF {
			return files
		}
		text, bad := io.ReadAll(r)
		if err != nil || bad != nil {
			t.Fatal(err, bad)
		}
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = string(text)
	}
}
