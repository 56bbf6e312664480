// SPDX-License-Identifier: Apache-2.0

package patroni_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/config"
	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
	"github.com/pgvigil/pgvigil/supervisor/internal/testkit/golden"
)

const socketDir = "/run/postgresql"

// samples returns the configurations in testdata.
func samples(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.yml")
	if err != nil || len(files) == 0 {
		t.Fatal("no samples", err)
	}
	return files
}

func load(t *testing.T, file string, environment ...string) *patroni.Config {
	t.Helper()
	c, err := patroni.Load(file, environment)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestConvert ensures that each sample becomes a valid configuration without secrets.
func TestConvert(t *testing.T) {
	for _, file := range samples(t) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			got := patroni.Convert(load(t, file), nil, socketDir)
			golden.Compare(t, strings.TrimSuffix(file, ".yml")+".hcl", string(got.HCL))
			if strings.Contains(string(got.HCL), "-secret") {
				t.Error("the configuration contains a secret")
			}
			mustBeValid(t, got)
		})
	}
}

// mustBeValid checks a configuration against the schemas of the supervisor and of the plugins.
func mustBeValid(t *testing.T, r patroni.Result) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "pgvigil.hcl")
	if err := os.WriteFile(file, r.HCL, 0o600); err != nil {
		t.Fatal(err)
	}
	c, diags := config.Load(file)
	if c == nil {
		t.Fatal(text(t, diags))
	}
	for _, block := range c.Plugins() {
		if body, _, diags := c.DecodePlugin(block, config.PluginSchema(block.Name)); body == nil {
			t.Error(text(t, diags))
		}
	}
}

func text(t *testing.T, diags *config.Diagnostics) string {
	t.Helper()
	var b strings.Builder
	if err := diags.WriteText(&b, false); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestSecrets(t *testing.T) {
	got := patroni.Convert(load(t, "testdata/guide.yml"), nil, "")
	want := map[string]string{
		"superuser.password": "super-secret\n", "replication.password": `it's "odd" $1\ %p ${x}` + "\n",
	}
	for _, s := range got.Secrets {
		if want[s.Name] != s.Text {
			t.Errorf("%s: %q", s.Name, s.Text)
		}
		delete(want, s.Name)
	}
	if len(want) > 0 {
		t.Errorf("missing: %v", want)
	}
}

// TestUntidyText ensures that comments in the configuration contain neither control characters nor
// a password in a URL.
func TestUntidyText(t *testing.T) {
	for _, server := range []string{"http://root:p#unseen@etcd1:2379", "http://root:p@unseen@etcd1:2379"} {
		file := filepath.Join(t.TempDir(), "patroni.yml")
		yaml := "scope: books\n\"a\\e[31m\": b\netcd3: {url: '" + server + "'}\n"
		if err := os.WriteFile(file, []byte(yaml), 0o600); err != nil {
			t.Fatal(err)
		}
		got := string(patroni.Convert(load(t, file), nil, "").HCL)
		if strings.Contains(got, "unseen") || strings.Contains(got, "\x1b") || !strings.Contains(got, "etcd1:2379") {
			t.Errorf("%s becomes\n%s", server, got)
		}
	}
}

// TestEnvironment ensures that variables overrule the file.
func TestEnvironment(t *testing.T) {
	c := load(t, "testdata/guide.yml",
		"PATRONI_NAME=beta", "PATRONI_RESTAPI_CONNECT_ADDRESS=192.0.2.2:8009", "PATRONI_REPLICATION_PASSWORD=[other-secret",
		"PATRONI_ETCD3_HOSTS='192.0.2.1:2379','192.0.2.2:2379'", "PATRONI_RESTAPI_ALLOWLIST=[192.0.2.1, 192.0.2.2]",
		"PATRONI_POSTGRESQL_BIN_PG_CTL=pg_ctl2", "PATH=/bin")
	got := patroni.Convert(c, nil, "")
	for _, want := range []string{
		`= "beta"`, `= "192.0.2.2:8009"`, `["http://192.0.2.1:2379", "http://192.0.2.2:2379"]`, `["192.0.2.1", "192.0.2.2"]`,
		"postgresql.bin_name: {pg_ctl: pg_ctl2}",
	} {
		if !strings.Contains(string(got.HCL), want) {
			t.Errorf("no %s in\n%s", want, got.HCL)
		}
	}
	if got.Secrets[1].Text != "[other-secret\n" {
		t.Errorf("%+v", got.Secrets)
	}
}

// TestRunning ensures that the running cluster overrules bootstrap.dcs, and that the settings of
// the running PostgreSQL are kept.
func TestRunning(t *testing.T) {
	running, err := patroni.NewRunning([]byte(`{"ttl": 60, "synchronous_mode": "quorum", "postgresql": {
		"use_pg_rewind": true, "parameters": {"max_connections": 200, "work_mem": "8MB"}, "pg_hba": ["local all all md5"]}}`))
	if err != nil {
		t.Fatal(err)
	}
	running.Settings = []patroni.ServerSetting{
		{"max_connections", "100"}, {"port", "5432"}, {"TimeZone", "UTC"}, {"unix_socket_directories", "/tmp, /run/x"},
		{"synchronous_standby_names", "ANY 1 (beta)"},
	}
	running.HBA = "# a comment\n\nlocal  all  all  peer\n@more\n"
	got := patroni.Convert(load(t, "testdata/guide.yml"), running, socketDir)
	golden.Compare(t, "testdata/running.hcl", string(got.HCL))
	if len(got.Lost) > 0 {
		t.Errorf("lost: %+v", got.Lost)
	}
	mustBeValid(t, got)
}

func TestMistakes(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"no YAML":     {"scope: [", "line 1"},
		"no settings": {"scope", `no settings in the form "name: value"`},
		"endless":     {"scope: &a [*a, *a]", "too many values"},
	} {
		file := filepath.Join(t.TempDir(), "patroni.yml")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := patroni.Load(file, nil); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHint(t *testing.T) {
	for _, c := range []struct{ name, where, want string }{
		{"certfile", "api", `Patroni's certfile is "cert_file" in the tls block in the api block.`},
		{"certfile", "tls", `Patroni's certfile is "cert_file" in the api block.`},
		{"member_slots_ttl", "cluster", "pgvigil keeps the slot of a member until you run pgvigil forget MEMBER. " +
			"max_slot_wal_keep_size limits the WAL."},
		{"sync_priority", "tags", "Any of the standbys can acknowledge a commit. Only 0 has a counterpart: nosync."},
		{"safety_margin", "cluster", `"safety_margin" belongs in the watchdog block. -1 becomes half of ttl.`},
		{"certfile", "tags", ""},
		{"colour", "api", ""},
	} {
		if got := patroni.Hint(c.name, c.where); got != c.want {
			t.Errorf("%s in %s: %q", c.name, c.where, got)
		}
	}
}

// TestReach ensures that import reaches the running Patroni and PostgreSQL as Patroni does.
func TestReach(t *testing.T) {
	c := load(t, "testdata/tls.yml", `PATRONI_SUPERUSER_PASSWORD=it's\`, "PATRONI_SUPERUSER_SSLMODE=require",
		"PATRONI_POSTGRESQL_LISTEN=*,192.0.2.1:5433")
	want := patroni.RESTInterface{
		URL: "https://db1.example.com:8008", CAFile: "/etc/ssl/site/ca.pem", CertFile: "/etc/ssl/site/host.pem",
		KeyFile: "/etc/ssl/site/host.pem",
	}
	if got := c.REST(); got != want {
		t.Errorf("%+v", got)
	}
	ways, password := c.Conninfo()
	login := " port=5433 dbname=postgres user='postgres' sslmode='require'"
	if !slices.Equal(ways, []string{"host='localhost'" + login, "host='192.0.2.1'" + login}) || password != `it's\` {
		t.Errorf("%q %q", ways, password)
	}
}
