// SPDX-License-Identifier: Apache-2.0

package patroni_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pgvigil/pgvigil/supervisor/internal/config/patroni"
)

const plain = `scope: shop
name: db1
restapi:
  listen: 192.0.2.1:8008
etcd3:
  hosts: 192.0.2.1:2379,192.0.2.2:2379
bootstrap:
  dcs:
    ttl: 30
postgresql:
  listen: 192.0.2.1:5432
  connect_address: 192.0.2.1:5432
  data_dir: /srv/shop
  use_pg_rewind: true
  authentication:
    replication: {username: replicator, password: made-up}
  parameters:
    work_mem: 8MB
`

const etcdSection = "etcd3:\n  hosts: 192.0.2.1:2379,192.0.2.2:2379"

func save(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "patroni.yml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func list(findings []patroni.Finding) (text string) {
	for _, f := range findings {
		text += f.Setting + ": " + f.Text + "\n"
	}
	return text
}

// TestMeaningIsKept ensures that each value is converted or named. An empty note or lost means that
// there is none.
func TestMeaningIsKept(t *testing.T) {
	for name, c := range map[string]struct{ old, new, hcl, note, lost string }{
		"one server in hosts":     {",192.0.2.2:2379", "", `["http://192.0.2.1:2379"]`, "asks this server for the others", ""},
		"one proxy in hosts":      {",192.0.2.2:2379", "\n  use_proxies: true", `["http://192.0.2.1:2379"]`, "", ""},
		"port of etcd":            {":2379,192.0.2.2:2379", ",192.0.2.2:2\n  port: 12379", `["http://192.0.2.1:12379", "http://192.0.2.2:2"]`, "", ""},
		"section etcd":            {"etcd3:", "etcd:\n  ttl: 30", "192.0.2.2:2379", "", "etcd.ttl:"},
		"names in raft":           {etcdSection, "raft: {self_addr: 'db1:5010', partner_addrs: ['db2:5010', 'db3:5010']}", `listen_peer = "http://0.0.0.0:2380"`, "raft:", ""},
		"Consul":                  {etcdSection, "consul: {host: '127.0.0.1:8500'}", "members = { }", "", "Write all hosts into members"},
		"space in a parameter":    {"work_mem: 8MB", "log_line_prefix: '%m '", `log_line_prefix = "%m "`, "", ""},
		"hba as text":             {"  parameters:", "  pg_hba: |\n    local all all peer\n    host all all ::1/128 md5\n  parameters:", `hba = ["local all all peer", "host all all ::1/128 md5"]`, "", ""},
		"hba with a map":          {"  parameters:", "  pg_hba:\n  - host all all all ldap x: made-up\n  parameters:", "", "", "pg_hba: This must be a list of texts"},
		"list as a parameter":     {"work_mem: 8MB", "shared_preload_libraries: [a, b]", "", "", "shared_preload_libraries: This must be one value"},
		"list of parameters":      {"work_mem: 8MB", "- work_mem: 8MB", "", "", "postgresql.parameters: This must contain settings"},
		"misspelt flag":           {"rewind: true", "rewind: true\n  remove_data_directory_on_rewind_failure: flase", "remove_data_on_rewind_failure = false", "", "failure: This must be true or false"},
		"unknown mode":            {"ttl: 30", "synchronous_mode: strict", "", "", "synchronous_mode: This must be on, off or quorum"},
		"count in words":          {"ttl: 30", "synchronous_node_count: two", "", "", "synchronous_node_count: This must be a whole number"},
		"level in lower case":     {"name: db1", "name: db1\nlog: {level: info}", `level = "info"`, "", ""},
		"short login":             {"restapi:", "restapi:\n  auth: admin:made-up", `username = "admin" password_file = "api.password"`, "", ""},
		"unknown secret":          {"restapi:", "restapi:\n  pwd: made-up", "", "", "restapi.pwd: This is no setting"},
		"users":                   {"bootstrap:", "bootstrap:\n  users: {admin: {password: made-up}}", "", "bootstrap.users: The roles that exist stay", ""},
		"socket in the data":      {"work_mem: 8MB", "unix_socket_directories: '.'", `socket_dir = "/srv/shop"`, "", ""},
		"relative data directory": {"/srv/shop", "data/shop", `data_dir = "DIR/data/shop"`, "Patroni's working directory", ""},
		"no connect_address":      {"  connect_address: 192.0.2.1:5432\n", "", `connect = "192.0.2.1:5432"`, "", ""},
		"no-break spaces":         {" ", "\u00a0", `work_mem = "8MB"`, "a no-break space (U+00A0)", ""},
		"zero-width space":        {"8MB", "8MB\u200b", "", "an invisible character (U+200B)", ""},
		"saved on Windows":        {"\n", "\r\n", `data_dir = "/srv/shop"`, "", ""},
		"byte order mark":         {"scope:", "\ufeffscope:", `cluster "shop"`, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			file := save(t, strings.ReplaceAll(plain, c.old, c.new))
			got := patroni.Convert(load(t, file), nil, socketDir)
			hcl := strings.Join(strings.Fields(string(got.HCL)), " ")
			if !strings.Contains(hcl, strings.Replace(c.hcl, "DIR", filepath.Dir(file), 1)) || strings.Contains(hcl, "made-up") {
				t.Errorf("no %s, or a password, in\n%s", c.hcl, got.HCL)
			}
			for _, found := range [][2]string{{list(got.Notes), c.note}, {list(got.Lost), c.lost}} {
				if !strings.Contains(found[0], found[1]) || found[1] == "" && found[0] != "" {
					t.Errorf("got %q, want %q", found[0], found[1])
				}
			}
			mustBeValid(t, got)
		})
	}
}

func TestAddressInVariable(t *testing.T) {
	got := patroni.Convert(load(t, save(t, plain), "PATRONI_RESTAPI_LISTEN=[::]:8008"), nil, socketDir)
	if !strings.Contains(string(got.HCL), `listen = "[::]:8008"`) {
		t.Errorf("%s", got.HCL)
	}
}

func TestRefusalNamesTheCause(t *testing.T) {
	aliases := "a0: &a0 " + strings.Repeat("x", 20_000) + "\n"
	for i := range 3 {
		aliases += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 10))
	}
	for file, want := range map[string]string{
		save(t, strings.Replace(plain, "  listen", "\tlisten", 1)): "patroni.yml:4: This line has a tab",
		save(t, aliases): "aliases that stand for more than",
		"/dev/zero":      "larger than 1048576 bytes",
	} {
		if _, err := patroni.Load(file, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
